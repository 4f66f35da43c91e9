//! APIs: drafts, their state and exports.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_model::Kind;
use tidegate_proto::admin::v1::{
    self as proto, ApiOrder, ApplyMode, ApplyRequest, DeleteApiRequest, ExportApiRequest,
    GetApiRequest, SearchApisRequest, SourceDocument, Spelling, StartApiRequest, StopApiRequest,
};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations};
use crate::{
    automation::check_deletion,
    caller::Caller,
    definition::{ApiDefinition, NewApiDefinition},
    input::{Input, Nothing, RequestPart, parse_document},
    operation::Operation,
    ownership::{reset_derived_fields, shown_fields},
    paging::{Page, Paging},
    response::{Created, Entity, Export, Found, Manifest, NoContent, internal},
    timestamp::Timestamp,
};

/// Source name of a request's document in violations.
const SOURCE: &str = "request body";

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "listApis",
            (Method::GET, "/apis"),
            "Lists APIs by name",
            list,
        )?,
        Operation::new(
            "createApi",
            (Method::POST, "/apis"),
            "Creates a stopped API without plans",
            create,
        )?,
        Operation::new(
            "searchApis",
            (Method::POST, "/apis/_search"),
            "Searches APIs by name, path or tag",
            search,
        )?,
        Operation::new(
            "getApi",
            (Method::GET, "/apis/{apiId}"),
            "Shows an API",
            get,
        )?,
        Operation::new(
            "updateApi",
            (Method::PUT, "/apis/{apiId}"),
            "Replaces the definition of an API and keeps its plans",
            update,
        )?
        .conditional(),
        Operation::new(
            "deleteApi",
            (Method::DELETE, "/apis/{apiId}"),
            "Deletes an API that is stopped and has no open plan",
            delete,
        )?
        .conditional(),
        Operation::new(
            "startApi",
            (Method::POST, "/apis/{apiId}/_start"),
            "Starts an API, deploying it first if it was never deployed",
            start,
        )?,
        Operation::new(
            "stopApi",
            (Method::POST, "/apis/{apiId}/_stop"),
            "Stops an API",
            stop,
        )?,
        Operation::new(
            "exportApiDefinition",
            (Method::GET, "/apis/{apiId}/_export/definition"),
            "Exports an API with its plans, pages and media, to be imported elsewhere",
            export,
        )?,
        Operation::new(
            "exportApiCRD",
            (Method::GET, "/apis/{apiId}/_export/crd"),
            "Exports an API as a manifest of the Kubernetes operator",
            export_manifest,
        )?,
    ])
}

/// The draft of an API.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Api {
    #[serde(flatten)]
    definition: ApiDefinition,
    state: State,
    deployment_state: DeploymentState,
    /// Number of the latest deployment; 0 if never deployed.
    deployment_number: u64,
    created_at: Timestamp,
    updated_at: Timestamp,
    /// What may not work as intended. Only the response to a write has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<Warning>,
    #[serde(skip)]
    etag: String,
}

/// A setting that was stored, but may not work as intended.
#[derive(Debug, Serialize, JsonSchema)]
struct Warning {
    /// The kind of warning, as the manual lists it.
    code: String,
    /// The field; empty for the whole API.
    path: String,
    message: String,
    /// What to do about it.
    remedy: String,
}

impl From<&proto::Notice> for Warning {
    fn from(notice: &proto::Notice) -> Self {
        Self {
            code: notice.code.clone(),
            path: notice.path.clone(),
            message: notice.message.clone(),
            remedy: notice.remedy.clone(),
        }
    }
}

#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
enum State {
    Started,
    Stopped,
}

/// Whether the deployed definition matches the draft.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum DeploymentState {
    Deployed,
    NeedRedeploy,
}

impl Entity for Api {
    const HAS_ETAG: bool = true;

    fn etag(&self) -> Option<&str> {
        Some(&self.etag)
    }
}

impl Api {
    fn of(api: proto::Api) -> Result<Self, Problem> {
        let state = match api.state() {
            proto::ApiState::Started => State::Started,
            proto::ApiState::Stopped | proto::ApiState::Unspecified => State::Stopped,
        };
        let deployment_state = match api.deployment_state() {
            proto::DeploymentState::Deployed => DeploymentState::Deployed,
            proto::DeploymentState::NeedRedeploy | proto::DeploymentState::Unspecified => {
                DeploymentState::NeedRedeploy
            }
        };
        Ok(Self {
            definition: ApiDefinition(shown_fields(&api)?),
            state,
            deployment_state,
            deployment_number: api.deployment_number,
            created_at: Timestamp(api.created_ms),
            updated_at: Timestamp(api.updated_ms),
            warnings: Vec::new(),
            etag: api.etag,
        })
    }
}

/// Reads an API by ID or name.
pub(super) async fn find(caller: &Caller, api: &str) -> Result<proto::Api, Problem> {
    let request = GetApiRequest {
        environment: caller.environment.clone(),
        api: api.to_owned(),
    };
    Ok(caller.apis().get_api(request).await?.into_inner())
}

async fn list(caller: Caller, input: Input<Nothing, Paging>) -> Result<Found<Page<Api>>, Problem> {
    page(&caller, input.query, SearchApisRequest::default()).await
}

/// Search criteria.
#[derive(Debug, Default, Deserialize, JsonSchema)]
struct ApiSearch {
    /// Case-insensitive substring of the name, a path or a tag.
    #[serde(default)]
    query: Option<String>,
    /// Only these APIs.
    #[serde(default)]
    #[schemars(length(max = 500))]
    ids: Option<Vec<String>>,
    /// Only the APIs in the category with this key, name or ID.
    #[serde(default)]
    category: Option<String>,
}

impl RequestPart for ApiSearch {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Order {
    #[serde(flatten)]
    paging: Paging,
    /// Sort key; a leading minus reverses the order.
    #[serde(default)]
    sort_by: SortBy,
}

impl RequestPart for Order {}

#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[schemars(inline)]
enum SortBy {
    #[default]
    #[serde(rename = "name")]
    Name,
    #[serde(rename = "-name")]
    NameDescending,
    #[serde(rename = "paths")]
    Paths,
    #[serde(rename = "-paths")]
    PathsDescending,
}

async fn search(
    caller: Caller,
    input: Input<Nothing, Order, ApiSearch>,
) -> Result<Found<Page<Api>>, Problem> {
    let (order, descending) = match input.query.sort_by {
        SortBy::Name => (ApiOrder::Name, false),
        SortBy::NameDescending => (ApiOrder::Name, true),
        SortBy::Paths => (ApiOrder::Path, false),
        SortBy::PathsDescending => (ApiOrder::Path, true),
    };
    let request = SearchApisRequest {
        query: input.body.query.unwrap_or_default(),
        ids: input.body.ids.unwrap_or_default(),
        category: input.body.category.unwrap_or_default(),
        order: order.into(),
        descending,
        ..SearchApisRequest::default()
    };
    page(&caller, input.query.paging, request).await
}

async fn page(
    caller: &Caller,
    paging: Paging,
    request: SearchApisRequest,
) -> Result<Found<Page<Api>>, Problem> {
    let request = SearchApisRequest {
        environment: caller.environment.clone(),
        skip: paging.skip(),
        page_size: paging.size(),
        ..request
    };
    let found = caller.apis().search_apis(request).await?.into_inner();
    let apis = found
        .apis
        .into_iter()
        .map(Api::of)
        .collect::<Result<Vec<_>, _>>()?;
    Ok(Found(Page::new(caller, paging, apis, found.total_size)))
}

async fn get(caller: Caller, input: Input<OfApi>) -> Result<Found<Api>, Problem> {
    Ok(Found(Api::of(find(&caller, &input.path.api_id).await?)?))
}

async fn create(
    caller: Caller,
    input: Input<Nothing, Nothing, NewApiDefinition>,
) -> Result<Created<Api>, Problem> {
    let document = json!({"api": input.body.into_fields()});
    Ok(Created(apply(&caller, &document, create_request()).await?))
}

async fn update(
    caller: Caller,
    input: Input<OfApi, Nothing, NewApiDefinition>,
) -> Result<Found<Api>, Problem> {
    let mut fields = input.body.into_fields();
    let stored = find(&caller, &input.path.api_id).await?;
    reset_derived_fields(&mut fields, &stored)?;
    fields.insert("id".to_owned(), Value::String(stored.id));
    let document = json!({"api": fields});
    let request = ApplyRequest {
        mode: ApplyMode::Update.into(),
        ..ApplyRequest::default()
    };
    Ok(Found(apply(&caller, &document, request).await?))
}

/// Returns a request that creates a new API.
pub(super) fn create_request() -> ApplyRequest {
    ApplyRequest {
        mode: ApplyMode::Create.into(),
        ..ApplyRequest::default()
    }
}

/// Applies an API document with the options in `request`.
pub(super) async fn apply(
    caller: &Caller,
    document: &Value,
    request: ApplyRequest,
) -> Result<Api, Problem> {
    Ok(apply_with(caller, vec![document.to_string()], request)
        .await?
        .0)
}

/// Applies an API document and the documents that follow it. Returns the API and its notices.
pub(super) async fn apply_with(
    caller: &Caller,
    documents: Vec<String>,
    request: ApplyRequest,
) -> Result<(Api, Vec<proto::Notice>), Problem> {
    let result = first_result(caller, documents, request).await?;
    let api = Api {
        warnings: result.notices.iter().map(Warning::from).collect(),
        ..Api::of(find(caller, &result.id).await?)?
    };
    Ok((api, result.notices))
}

/// Applies documents of any kind, and returns the ID of the first.
pub(super) async fn apply_documents(
    caller: &Caller,
    documents: Vec<String>,
    request: ApplyRequest,
) -> Result<String, Problem> {
    Ok(first_result(caller, documents, request).await?.id)
}

async fn first_result(
    caller: &Caller,
    documents: Vec<String>,
    request: ApplyRequest,
) -> Result<proto::ApplyResult, Problem> {
    let source = |text: String| SourceDocument {
        name: SOURCE.to_owned(),
        content: text.into(),
    };
    let request = ApplyRequest {
        environment: caller.environment.clone(),
        documents: documents.into_iter().map(source).collect(),
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
        ..request
    };
    let applied = caller.apis().apply(request).await?.into_inner();
    let first = applied.results.into_iter().next();
    first.ok_or_else(|| internal(&"a document was applied without a result"))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Deletion {
    /// Closes plans and subscriptions and stops the API instead of failing.
    #[serde(default)]
    close_plans: bool,
}

impl RequestPart for Deletion {}

async fn delete(caller: Caller, input: Input<OfApi, Deletion>) -> Result<NoContent, Problem> {
    check_deletion(&caller, Kind::Api, &input.path.api_id).await?;
    let request = DeleteApiRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        close_plans: input.query.close_plans,
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.apis().delete_api(request).await?;
    Ok(NoContent)
}

async fn start(caller: Caller, input: Input<OfApi>) -> Result<NoContent, Problem> {
    let request = StartApiRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.apis().start_api(request).await?;
    Ok(NoContent)
}

async fn stop(caller: Caller, input: Input<OfApi>) -> Result<NoContent, Problem> {
    let request = StopApiRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.apis().stop_api(request).await?;
    Ok(NoContent)
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Exclusion {
    /// Parts to exclude.
    #[serde(default)]
    exclude_additional_data: Vec<ExportPart>,
}

impl RequestPart for Exclusion {}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub(super) enum ExportPart {
    Groups,
    Media,
    Members,
    Metadata,
    Pages,
    Plans,
}

impl ExportPart {
    const fn name(self) -> &'static str {
        match self {
            Self::Groups => "groups",
            Self::Media => "media",
            Self::Members => "members",
            Self::Metadata => "metadata",
            Self::Pages => "pages",
            Self::Plans => "plans",
        }
    }
}

async fn export(caller: Caller, input: Input<OfApi, Exclusion>) -> Result<Export, Problem> {
    let parts = &input.query.exclude_additional_data;
    let exported = exported(&caller, input.path.api_id, 0, Spelling::Gravitee, parts).await?;
    Ok(Export {
        file_name: exported.file_name,
        content: parse_document(&exported.content)?,
    })
}

async fn export_manifest(
    caller: Caller,
    input: Input<OfApi, Exclusion>,
) -> Result<Manifest, Problem> {
    let parts = &input.query.exclude_additional_data;
    let exported = exported(&caller, input.path.api_id, 0, Spelling::Gko, parts).await?;
    Ok(Manifest {
        file_name: exported.file_name,
        content: exported.content.into(),
    })
}

/// Exports deployment `number` of an API, or its draft if `number` is 0.
pub(super) async fn exported(
    caller: &Caller,
    api: String,
    number: u64,
    spelling: Spelling,
    excluded: &[ExportPart],
) -> Result<proto::ExportApiResponse, Problem> {
    let request = ExportApiRequest {
        environment: caller.environment.clone(),
        api,
        spelling: spelling.into(),
        number,
        exclude: excluded.iter().map(|part| part.name().to_owned()).collect(),
    };
    Ok(caller.apis().export_api(request).await?.into_inner())
}
