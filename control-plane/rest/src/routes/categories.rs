//! Categories, and the APIs in them.

use std::collections::HashMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_model::category::{self, CATEGORY};
use tidegate_proto::admin::v1::{
    ApplyMode, ApplyRequest, ListApisRequest, Resource, SearchApisRequest,
};
use tidegate_wire::problem::Problem;

use super::{Operations, apis::apply_documents, documents, media};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart, invalid_field, parse_document},
    operation::Operation,
    paging::{Page, Paging},
    response::{Entity, Found},
    upload::Upload,
};

/// The largest page.
const PAGE_SIZE: u32 = 500;

pub(super) fn operations() -> Operations {
    let (all, one) = (
        "/configuration/categories",
        "/configuration/categories/{categoryIdOrKey}",
    );
    let of_v1 = [
        Operation::new(
            "getCategories",
            (Method::GET, all),
            "Lists the categories in their order",
            list,
        )?,
        Operation::new(
            "createCategory",
            (Method::POST, all),
            "Creates a category",
            create,
        )?,
        Operation::new(
            "updateCategories",
            (Method::PUT, all),
            "Changes several categories at once, and returns all",
            update_many,
        )?,
        Operation::new(
            "getCategory",
            (Method::GET, one),
            "Shows a category",
            |caller, input: Input<OfCategory>| async move {
                let found = documents::find(&caller, &CATEGORY, input.path.name).await?;
                Ok(Found(Category::of(&caller, &found)?))
            },
        )?,
        Operation::new(
            "updateCategory",
            (Method::PUT, one),
            "Changes a category",
            update,
        )?,
        Operation::new(
            "deleteCategory",
            (Method::DELETE, one),
            "Deletes a category, and leaves its APIs as they are",
            |caller, input: Input<OfCategory>| {
                documents::delete(caller, &CATEGORY, input.path.name)
            },
        )?,
    ];
    let apis = Operation::new(
        "getCategoryApisPage",
        (Method::GET, "/categories/{categoryIdOrKey}/apis"),
        "Lists the APIs of a category by name",
        apis,
    )?;
    Ok(of_v1
        .map(Operation::also_v1)
        .into_iter()
        .chain([apis])
        .collect())
}

#[derive(Debug, Deserialize, JsonSchema)]
struct OfCategory {
    /// ID, key or name of the category.
    #[serde(rename = "categoryIdOrKey")]
    name: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct Included {
    /// `total-apis` counts the APIs of each category that the caller may read.
    #[serde(default)]
    include: Vec<String>,
}

/// Absent fields keep their values.
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(example = json!({"name": "Finance", "description": "Payments and invoices"}))]
struct CategoryChange {
    /// Selects the category in a list of changes, and is ignored otherwise.
    #[serde(skip_serializing)]
    id: Option<String>,
    /// Required for a new category.
    name: Option<String>,
    /// Made from the first name by default.
    key: Option<String>,
    description: Option<String>,
    order: Option<u32>,
    hidden: Option<bool>,
    /// The hash of an uploaded image, or a `data:` URL in Base64; empty for none.
    picture: Option<String>,
}

impl RequestPart for OfCategory {}
impl RequestPart for Included {}
impl RequestPart for CategoryChange {}
impl RequestPart for Vec<CategoryChange> {}

/// A category. Its times are milliseconds since 1970, as in Gravitee's management API v1.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Category {
    id: String,
    key: String,
    name: String,
    description: String,
    order: u32,
    hidden: bool,
    /// The hash of an image.
    #[serde(skip_serializing_if = "Option::is_none")]
    picture: Option<String>,
    #[serde(rename = "picture_url", skip_serializing_if = "Option::is_none")]
    picture_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    total_apis: Option<u32>,
    created_at: u64,
    updated_at: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct CategoryApi {
    id: String,
    name: String,
    description: String,
    api_version: String,
    definition_version: &'static str,
    /// Its position in the list, from 0.
    order: u32,
    access_paths: Vec<String>,
}

impl Entity for Category {}
impl Entity for Vec<Category> {}

impl Category {
    fn of(caller: &Caller, resource: &Resource) -> Result<Self, Problem> {
        let stored = category::Category::of(&parse_document(resource.document.as_bytes())?);
        let url = |hash: &str| tidegate_model::media::path(&caller.environment, hash);
        Ok(Self {
            id: stored.id,
            key: stored.key,
            name: stored.name,
            description: stored.description,
            order: stored.order,
            hidden: stored.hidden,
            picture_url: stored.picture.as_deref().map(url),
            picture: stored.picture,
            total_apis: None,
            created_at: resource.created_ms,
            updated_at: resource.updated_ms,
        })
    }
}

impl CategoryChange {
    /// Returns `document` with this change. An embedded picture is stored as a file.
    async fn onto(mut self, caller: &Caller, mut document: Value) -> Result<Value, Problem> {
        if let Some(url) = self.picture.take_if(|picture| picture.starts_with("data:")) {
            let content = url.split_once(";base64,");
            let content = content.and_then(|(_, encoded)| STANDARD.decode(encoded).ok());
            let content = content.ok_or_else(|| invalid_field("picture", "expected Base64"))?;
            let file = Upload {
                name: "category-picture".to_owned(),
                content: content.into(),
            };
            // A request may have several pictures but only one key, and an upload can be repeated anyway.
            let mut caller = caller.clone();
            caller.idempotency_key.clear();
            self.picture = Some(media::store(&caller, String::new(), file).await?.hash);
        }
        for (field, value) in json!(self).as_object().into_iter().flatten() {
            if !value.is_null() {
                document[field] = value.clone();
            }
        }
        Ok(document)
    }
}

async fn all(caller: &Caller) -> Result<Vec<Category>, Problem> {
    let found = documents::list(caller, &CATEGORY).await?;
    let all = found.iter().map(|one| Category::of(caller, one));
    let mut all = all.collect::<Result<Vec<_>, _>>()?;
    all.sort_by_cached_key(|category| (category.order, category.name.to_lowercase()));
    Ok(all)
}

async fn list(
    caller: Caller,
    input: Input<Nothing, Included>,
) -> Result<Found<Vec<Category>>, Problem> {
    let mut all = all(&caller).await?;
    if input.query.include.iter().any(|part| part == "total-apis") {
        let counts = count_apis(&caller).await?;
        for category in &mut all {
            category.total_apis = Some(counts.get(&category.key).copied().unwrap_or_default());
        }
    }
    Ok(Found(all))
}

/// Counts the APIs by the keys of their categories, in one pass.
async fn count_apis(caller: &Caller) -> Result<HashMap<String, u32>, Problem> {
    let (mut counts, mut page_token) = (HashMap::new(), String::new());
    loop {
        let request = ListApisRequest {
            environment: caller.environment.clone(),
            page_size: PAGE_SIZE,
            page_token,
        };
        let page = caller.apis().list_apis(request).await?.into_inner();
        for key in page.apis.into_iter().flat_map(|api| api.categories) {
            *counts.entry(key).or_default() += 1;
        }
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return Ok(counts);
        }
    }
}

async fn create(
    caller: Caller,
    input: Input<Nothing, Nothing, CategoryChange>,
) -> Result<Found<Category>, Problem> {
    let document = input.body.onto(&caller, json!({})).await?;
    let stored = documents::store(&caller, &CATEGORY, &document, None, ApplyMode::Create).await?;
    Ok(Found(Category::of(&caller, &stored)?))
}

/// Returns the manifest that makes a change, unless the category has been changed since it was read.
async fn changed(caller: &Caller, name: String, change: CategoryChange) -> Result<String, Problem> {
    let stored = documents::find(caller, &CATEGORY, name).await?;
    let document = parse_document(stored.document.as_bytes())?;
    let document = change.onto(caller, document).await?;
    documents::manifest(&CATEGORY, &document, Some(stored.etag))
}

async fn update(
    caller: Caller,
    input: Input<OfCategory, Nothing, CategoryChange>,
) -> Result<Found<Category>, Problem> {
    let manifests = vec![changed(&caller, input.path.name, input.body).await?];
    let id = apply_documents(&caller, manifests, ApplyRequest::default()).await?;
    let stored = documents::find(&caller, &CATEGORY, id).await?;
    Ok(Found(Category::of(&caller, &stored)?))
}

async fn update_many(
    caller: Caller,
    input: Input<Nothing, Nothing, Vec<CategoryChange>>,
) -> Result<Found<Vec<Category>>, Problem> {
    if input.body.len() > category::CATEGORIES_MAX {
        let expected = format!("expected at most {} changes", category::CATEGORIES_MAX);
        return Err(invalid_field("", &expected));
    }
    let mut manifests = Vec::new();
    for (index, mut change) in input.body.into_iter().enumerate() {
        let missing = || invalid_field(&format!("[{index}].id"), "expected the ID of a category");
        let id = change.id.take().ok_or_else(missing)?;
        manifests.push(changed(&caller, id, change).await?);
    }
    if !manifests.is_empty() {
        apply_documents(&caller, manifests, ApplyRequest::default()).await?;
    }
    Ok(Found(all(&caller).await?))
}

async fn apis(
    caller: Caller,
    Input { path, query, .. }: Input<OfCategory, Paging>,
) -> Result<Found<Page<CategoryApi>>, Problem> {
    let category = documents::find(&caller, &CATEGORY, path.name).await?;
    let request = SearchApisRequest {
        environment: caller.environment.clone(),
        category: Category::of(&caller, &category)?.key,
        skip: query.skip(),
        page_size: query.size(),
        ..SearchApisRequest::default()
    };
    let found = caller.apis().search_apis(request).await?.into_inner();
    let mut apis = Vec::new();
    for (api, order) in found.apis.into_iter().zip(query.skip()..) {
        let document = parse_document(&api.document)?;
        apis.push(CategoryApi {
            id: api.id,
            name: api.name,
            description: document["description"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
            api_version: api.version,
            definition_version: "V4",
            order,
            access_paths: api.entrypoints,
        });
    }
    Ok(Found(Page::new(&caller, query, apis, found.total_size)))
}
