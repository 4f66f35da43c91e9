//! The pages of an API and of the portal.

use axum::response::{IntoResponse, Response};
use http::{Method, StatusCode, header};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use tidegate_proto::portal::v1::{self as proto, GetPageRequest, ListPagesRequest};
use tidegate_wire::problem::Problem;

use super::list::{List, Operations, PageQuery, constant};
use crate::{
    caller::Caller,
    input::{Input, RequestPart},
    operation::Operation,
    response::{ApiResponse, Entity, Found},
};

pub(super) fn operations() -> Operations {
    let mut operations = Vec::new();
    for [all, one, text] in [
        ["/pages", "/pages/{pageId}", "/pages/{pageId}/content"],
        [
            "/apis/{apiId}/pages",
            "/apis/{apiId}/pages/{pageId}",
            "/apis/{apiId}/pages/{pageId}/content",
        ],
    ] {
        operations.extend([
            Operation::new("getPages", (Method::GET, all), "Lists pages", list)?,
            Operation::new("getPage", (Method::GET, one), "Shows a page", show)?,
            Operation::new("getContent", (Method::GET, text), "Shows its text", content)?,
        ]);
    }
    Ok(operations)
}

#[derive(Debug, Serialize, JsonSchema)]
struct Page {
    id: String,
    name: String,
    r#type: String,
    /// Its position in a list.
    order: usize,
    #[serde(skip_serializing_if = "String::is_empty")]
    parent: String,
    /// Markdown is rendered as HTML.
    #[serde(skip_serializing_if = "String::is_empty")]
    content: String,
    #[serde(rename = "contentRevisionId")]
    content_revision_id: PageRevision,
}

impl Entity for Page {}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct PageRevision {
    pub page_id: String,
    pub revision: u64,
}

fn render((order, page): (usize, proto::Page)) -> Page {
    Page {
        content_revision_id: PageRevision {
            page_id: page.id.clone(),
            revision: page.revision,
        },
        id: page.id,
        name: page.title,
        r#type: constant(&page.r#type.replace("openapi", "swagger")),
        order,
        parent: page.parent_id,
        content: page.content,
    }
}

/// 200 with the content of a page, which a browser must not interpret.
struct Text(String);

impl ApiResponse for Text {
    const STATUS: StatusCode = StatusCode::OK;

    fn content(_: &mut SchemaGenerator) -> Option<(&'static str, Schema)> {
        Some(("text/plain", json_schema!({"type": "string"})))
    }

    fn into_response(self) -> Result<Response, Problem> {
        let headers = [(header::X_CONTENT_TYPE_OPTIONS, "nosniff")];
        Ok(IntoResponse::into_response((headers, self.0)))
    }
}

/// Without an API, the pages are those of the portal.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, rename_all = "camelCase")]
struct OfPage {
    api_id: String,
    page_id: String,
}

impl RequestPart for OfPage {}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default)]
struct Filter {
    #[serde(flatten)]
    page: PageQuery,
    #[schemars(with = "bool")]
    homepage: Option<bool>,
    parent: Option<String>,
}

impl RequestPart for Filter {}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default)]
struct Include {
    include: Vec<String>,
}

impl RequestPart for Include {}

async fn list(caller: Caller, input: Input<OfPage, Filter>) -> Result<Found<List<Page>>, Problem> {
    let request = ListPagesRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        language: String::new(),
    };
    let pages = caller.catalogue().list_pages(request).await?.into_inner();
    let filter = input.query;
    let pages = pages.pages.into_iter().enumerate().filter(|(_, page)| {
        filter.homepage.is_none_or(|wanted| wanted == page.homepage)
            && filter
                .parent
                .as_ref()
                .is_none_or(|id| *id == page.parent_id)
    });
    Ok(filter.page.of(pages.map(render)))
}

async fn find(caller: &Caller, path: OfPage) -> Result<proto::Page, Problem> {
    let request = GetPageRequest {
        environment: caller.environment.clone(),
        api: path.api_id,
        page: path.page_id,
        language: String::new(),
    };
    Ok(caller.catalogue().get_page(request).await?.into_inner())
}

async fn show(caller: Caller, input: Input<OfPage, Include>) -> Result<Found<Page>, Problem> {
    let mut page = find(&caller, input.path).await?;
    if !input.query.include.iter().any(|part| part == "content") {
        page.content.clear();
    }
    Ok(Found(render((0, page))))
}

async fn content(caller: Caller, input: Input<OfPage>) -> Result<Text, Problem> {
    Ok(Text(find(&caller, input.path).await?.content))
}
