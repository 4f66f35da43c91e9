//! APIs: drafts, their state and exports.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_proto::admin::v1::{
    self as proto, ApiOrder, ApplyMode, ApplyRequest, DeleteApiRequest, ExportApiRequest,
    GetApiRequest, SearchApisRequest, SourceDocument, Spelling, StartApiRequest, StopApiRequest,
};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations};
use crate::{
    answer::{Created, Done, Entity, Export, Found, Manifest, internal},
    caller::Caller,
    definition::{ApiDefinition, Managed, NewApiDefinition},
    input::{Given, Nothing, Part, stored},
    moment::Moment,
    operation::Operation,
    page::{Page, Paging},
};

/// What a violation calls the document of a request.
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
            "Creates an API, stopped and without plans",
            create,
        )?,
        Operation::new(
            "searchApis",
            (Method::POST, "/apis/_search"),
            "Finds APIs by a part of their name, path or tag",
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
            "Replaces the definition of an API; its plans stay",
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
            "Starts an API; one that was never deployed is deployed",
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
            "Exports an API with its plans, to be imported elsewhere",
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

/// An API as its draft is.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Api {
    #[serde(flatten)]
    definition: ApiDefinition,
    state: State,
    deployment_state: DeploymentState,
    /// Number of the newest deployment; 0 before the first.
    deployment_number: u64,
    created_at: Moment,
    updated_at: Moment,
    #[serde(skip)]
    etag: String,
}

#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
enum State {
    Started,
    Stopped,
}

/// Whether edges have what the draft says.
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
            definition: ApiDefinition(Managed::of(&api.document)?.api),
            state,
            deployment_state,
            deployment_number: api.deployment_number,
            created_at: Moment(api.created_ms),
            updated_at: Moment(api.updated_ms),
            etag: api.etag,
        })
    }
}

/// Reads an API by id or name.
pub(super) async fn find(caller: &Caller, api: &str) -> Result<proto::Api, Problem> {
    let request = GetApiRequest {
        environment: caller.environment.clone(),
        api: api.to_owned(),
    };
    Ok(caller.apis().get_api(request).await?.into_inner())
}

async fn list(caller: Caller, given: Given<Nothing, Paging>) -> Result<Found<Page<Api>>, Problem> {
    page(&caller, given.query, SearchApisRequest::default()).await
}

/// What is looked for.
#[derive(Debug, Default, Deserialize, JsonSchema)]
struct ApiSearch {
    /// A part of the name, of a path or of a tag, in any case.
    #[serde(default)]
    query: Option<String>,
    /// Only these APIs.
    #[serde(default)]
    #[schemars(length(max = 500))]
    ids: Option<Vec<String>>,
}

impl Part for ApiSearch {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Order {
    #[serde(flatten)]
    paging: Paging,
    /// What the list is sorted by; a minus reverses it.
    #[serde(default)]
    sort_by: SortBy,
}

impl Part for Order {}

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
    given: Given<Nothing, Order, ApiSearch>,
) -> Result<Found<Page<Api>>, Problem> {
    let (order, descending) = match given.query.sort_by {
        SortBy::Name => (ApiOrder::Name, false),
        SortBy::NameDescending => (ApiOrder::Name, true),
        SortBy::Paths => (ApiOrder::Path, false),
        SortBy::PathsDescending => (ApiOrder::Path, true),
    };
    let request = SearchApisRequest {
        query: given.body.query.unwrap_or_default(),
        ids: given.body.ids.unwrap_or_default(),
        order: order.into(),
        descending,
        ..SearchApisRequest::default()
    };
    page(&caller, given.query.paging, request).await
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

async fn get(caller: Caller, given: Given<OfApi>) -> Result<Found<Api>, Problem> {
    Ok(Found(Api::of(find(&caller, &given.path.api_id).await?)?))
}

async fn create(
    caller: Caller,
    given: Given<Nothing, Nothing, NewApiDefinition>,
) -> Result<Created<Api>, Problem> {
    let document = json!({"api": given.body.into_members()});
    Ok(Created(apply(&caller, &document, creation()).await?))
}

async fn update(
    caller: Caller,
    given: Given<OfApi, Nothing, NewApiDefinition>,
) -> Result<Found<Api>, Problem> {
    let mut members = given.body.into_members();
    let id = find(&caller, &given.path.api_id).await?.id;
    members.insert("id".to_owned(), Value::String(id));
    let document = json!({"api": members});
    let request = ApplyRequest {
        mode: ApplyMode::Update.into(),
        ..ApplyRequest::default()
    };
    Ok(Found(apply(&caller, &document, request).await?))
}

/// A request for an API that does not exist yet.
pub(super) fn creation() -> ApplyRequest {
    ApplyRequest {
        mode: ApplyMode::Create.into(),
        ..ApplyRequest::default()
    }
}

/// Stores the document of an API; `request` says what else is asked for.
pub(super) async fn apply(
    caller: &Caller,
    document: &Value,
    request: ApplyRequest,
) -> Result<Api, Problem> {
    let request = ApplyRequest {
        environment: caller.environment.clone(),
        documents: vec![SourceDocument {
            name: SOURCE.to_owned(),
            content: document.to_string().into_bytes().into(),
        }],
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
        ..request
    };
    let applied = caller.apis().apply(request).await?.into_inner();
    let applied = applied.results.first();
    let id = applied.map(|result| result.id.as_str());
    let id = id.ok_or_else(|| internal(&"a document was applied without a result"))?;
    Api::of(find(caller, id).await?)
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Deletion {
    /// Closes plans and subscriptions, and stops the API, instead of refusing.
    #[serde(default)]
    close_plans: bool,
}

impl Part for Deletion {}

async fn delete(caller: Caller, given: Given<OfApi, Deletion>) -> Result<Done, Problem> {
    let request = DeleteApiRequest {
        environment: caller.environment.clone(),
        api: given.path.api_id,
        close_plans: given.query.close_plans,
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.apis().delete_api(request).await?;
    Ok(Done)
}

async fn start(caller: Caller, given: Given<OfApi>) -> Result<Done, Problem> {
    let request = StartApiRequest {
        environment: caller.environment.clone(),
        api: given.path.api_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.apis().start_api(request).await?;
    Ok(Done)
}

async fn stop(caller: Caller, given: Given<OfApi>) -> Result<Done, Problem> {
    let request = StopApiRequest {
        environment: caller.environment.clone(),
        api: given.path.api_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.apis().stop_api(request).await?;
    Ok(Done)
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Exclusion {
    /// Parts that are left out.
    #[serde(default)]
    exclude_additional_data: Vec<ExportPart>,
}

impl Part for Exclusion {}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub(super) enum ExportPart {
    Groups,
    Members,
    Metadata,
    Pages,
    Plans,
}

async fn export(caller: Caller, given: Given<OfApi, Exclusion>) -> Result<Export, Problem> {
    let exported = exported(&caller, given.path.api_id, 0, Spelling::Gravitee).await?;
    let mut content = stored(&exported.content)?;
    for part in given.query.exclude_additional_data {
        leave_out(&mut content, part);
    }
    Ok(Export {
        file_name: exported.file_name,
        content,
    })
}

/// Takes a part out of an export.
pub(super) fn leave_out(export: &mut Value, part: ExportPart) {
    let (at, name) = match part {
        ExportPart::Groups => (export.get_mut("api"), "groups"),
        ExportPart::Members => (Some(export), "members"),
        ExportPart::Metadata => (Some(export), "metadata"),
        ExportPart::Pages => (Some(export), "pages"),
        ExportPart::Plans => (Some(export), "plans"),
    };
    if let Some(members) = at.and_then(Value::as_object_mut) {
        members.shift_remove(name);
    }
}

async fn export_manifest(caller: Caller, given: Given<OfApi>) -> Result<Manifest, Problem> {
    let exported = exported(&caller, given.path.api_id, 0, Spelling::Gko).await?;
    Ok(Manifest {
        file_name: exported.file_name,
        content: exported.content.into(),
    })
}

/// The draft of an API in a spelling, or what deployment `number` made of it.
pub(super) async fn exported(
    caller: &Caller,
    api: String,
    number: u64,
    spelling: Spelling,
) -> Result<proto::ExportApiResponse, Problem> {
    let request = ExportApiRequest {
        environment: caller.environment.clone(),
        api,
        spelling: spelling.into(),
        number,
    };
    Ok(caller.apis().export_api(request).await?.into_inner())
}
