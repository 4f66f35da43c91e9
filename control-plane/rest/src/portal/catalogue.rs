//! APIs, their plans, and categories.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::portal::v1::{
    self as proto, GetApiRequest, ListCategoriesRequest, SearchApisRequest,
};
use tidegate_wire::problem::Problem;

use super::list::{List, Operations, PageQuery, constant};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    response::{Entity, Found},
};

pub(super) fn operations() -> Operations {
    let get = |path| (Method::GET, path);
    Ok(vec![
        Operation::new("getApis", get("/apis"), "Lists APIs", search)?,
        Operation::new(
            "searchApis",
            (Method::POST, "/apis/_search"),
            "Searches APIs",
            search,
        )?,
        Operation::new("getApi", get("/apis/{apiId}"), "Shows an API", show)?,
        Operation::new("getPlans", get("/apis/{apiId}/plans"), "Lists plans", plans)?,
        Operation::new(
            "getCategories",
            get("/categories"),
            "Lists categories",
            categories,
        )?,
    ])
}

#[derive(Debug, Serialize, JsonSchema)]
struct Api {
    id: String,
    name: String,
    version: String,
    description: String,
    #[serde(rename = "definitionVersion")]
    definition_version: &'static str,
    r#type: String,
    labels: Vec<String>,
    categories: Vec<String>,
    /// Empty in lists.
    entrypoints: Vec<String>,
}

impl Entity for Api {}

impl From<proto::Api> for Api {
    fn from(api: proto::Api) -> Self {
        Self {
            id: api.id,
            name: api.name,
            version: api.version,
            description: api.description,
            definition_version: "V4",
            r#type: constant(&api.r#type),
            labels: api.labels,
            categories: api.categories,
            entrypoints: api.urls,
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
struct Plan {
    id: String,
    name: String,
    description: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    security: String,
    mode: &'static str,
    validation: &'static str,
    order: usize,
    characteristics: Vec<String>,
    comment_required: bool,
    #[serde(skip_serializing_if = "String::is_empty")]
    general_conditions: String,
}

#[derive(Debug, Serialize, JsonSchema)]
struct Category {
    /// Its key.
    id: String,
    name: String,
    description: String,
    order: usize,
    total_apis: u32,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct Search {
    #[serde(flatten)]
    page: PageQuery,
    #[serde(default)]
    q: String,
    #[serde(default)]
    category: String,
}

impl RequestPart for Search {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfApi {
    api_id: String,
}

impl RequestPart for OfApi {}

async fn search(
    caller: Caller,
    input: Input<Nothing, Search>,
) -> Result<Found<List<Api>>, Problem> {
    let Search { page, q, category } = input.query;
    let request = SearchApisRequest {
        environment: caller.environment.clone(),
        query: q,
        category,
        skip: page.paging().skip(),
        page_size: page.paging().size(),
    };
    let found = caller.catalogue().search_apis(request).await?.into_inner();
    let apis = found.apis.into_iter().map(Api::from).collect();
    Ok(page.list(apis, found.total_size))
}

async fn find(caller: &Caller, path: OfApi) -> Result<proto::Api, Problem> {
    let request = GetApiRequest {
        environment: caller.environment.clone(),
        api: path.api_id,
    };
    Ok(caller.catalogue().get_api(request).await?.into_inner())
}

async fn show(caller: Caller, input: Input<OfApi>) -> Result<Found<Api>, Problem> {
    Ok(Found(find(&caller, input.path).await?.into()))
}

async fn plans(
    caller: Caller,
    input: Input<OfApi, PageQuery>,
) -> Result<Found<List<Plan>>, Problem> {
    let plans = find(&caller, input.path).await?.plans.into_iter();
    Ok(input.query.of(plans.enumerate().map(|(order, plan)| Plan {
        id: plan.id,
        name: plan.name,
        description: plan.description,
        security: constant(&plan.security),
        mode: if plan.push { "PUSH" } else { "STANDARD" },
        validation: if plan.manual_validation {
            "MANUAL"
        } else {
            "AUTO"
        },
        order,
        characteristics: plan.characteristics,
        comment_required: false,
        general_conditions: plan.terms_page_id,
    })))
}

async fn categories(
    caller: Caller,
    input: Input<Nothing, PageQuery>,
) -> Result<Found<List<Category>>, Problem> {
    let environment = caller.environment.clone();
    let request = ListCategoriesRequest { environment };
    let listed = caller.catalogue().list_categories(request).await?;
    let categories = listed.into_inner().categories.into_iter().enumerate();
    Ok(input.query.of(categories.map(|(order, category)| Category {
        id: category.key,
        name: category.name,
        description: category.description,
        order,
        total_apis: category.api_count,
    })))
}
