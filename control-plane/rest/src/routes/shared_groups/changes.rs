//! Reads, changes and deploys one shared policy group.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tidegate_model::{AssetKind, ExportInfo, Kind, document::export_manifest};
use tidegate_proto::admin::v1::{
    ApplyRequest, DeleteAssetRequest, DeployAssetRequest, UndeployAssetRequest,
};
use tidegate_wire::problem::Problem;
use uuid::Uuid;

use super::group::{KIND, OfGroup, SharedPolicyGroup, find};
use crate::{
    automation::check_deletion,
    caller::Caller,
    input::{Input, Nothing, RequestPart, parse_document, reject_unknown},
    operation::{Operation, Operations},
    response::{Accepted, Created, Found, NoContent, internal},
    routes::apis::apply_documents,
};

pub(super) fn operations() -> Operations {
    const ONE: &str = "/shared-policy-groups/{sharedPolicyGroupId}";
    const DEPLOY: &str = "/shared-policy-groups/{sharedPolicyGroupId}/_deploy";
    const UNDEPLOY: &str = "/shared-policy-groups/{sharedPolicyGroupId}/_undeploy";
    Ok(vec![
        Operation::new(
            "createSharedPolicyGroup",
            (Method::POST, "/shared-policy-groups"),
            "Creates a shared policy group, without deploying it",
            create,
        )?,
        Operation::new(
            "getSharedPolicyGroup",
            (Method::GET, ONE),
            "Shows the draft of a shared policy group",
            get,
        )?,
        Operation::new(
            "updateSharedPolicyGroup",
            (Method::PUT, ONE),
            "Changes the draft of a shared policy group",
            update,
        )?
        .conditional(),
        Operation::new(
            "deleteSharedPolicyGroup",
            (Method::DELETE, ONE),
            "Deletes a shared policy group that no API uses",
            delete,
        )?,
        Operation::new(
            "deploySharedPolicyGroup",
            (Method::POST, DEPLOY),
            "Sends the draft of a shared policy group to the edges",
            deploy,
        )?
        .conditional(),
        Operation::new(
            "undeploySharedPolicyGroup",
            (Method::POST, UNDEPLOY),
            "Removes a shared policy group that no deployed API uses from the edges",
            undeploy,
        )?,
    ])
}

/// The editable fields of a group. A new one needs `name`, `apiType` and `phase`. An update keeps the fields that are absent.
/// An unknown field is rejected.
#[serde_with::skip_serializing_none]
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct SharedPolicyGroupDefinition {
    name: Option<String>,
    cross_id: Option<String>,
    description: Option<String>,
    prerequisite_message: Option<String>,
    /// Such as `PROXY`. It cannot change.
    api_type: Option<String>,
    /// Such as `REQUEST`. It cannot change.
    phase: Option<String>,
    steps: Option<Vec<Map<String, Value>>>,
    #[serde(flatten)]
    other: Map<String, Value>,
}

/// The fields of a response, here or in Gravitee, that a client may send back.
const READ_ONLY: &[&str] = &[
    "id",
    "version",
    "lifecycleState",
    "deployedAt",
    "createdAt",
    "updatedAt",
    "originContext",
];

impl RequestPart for SharedPolicyGroupDefinition {}

async fn create(
    caller: Caller,
    input: Input<Nothing, Nothing, SharedPolicyGroupDefinition>,
) -> Result<Created<SharedPolicyGroup>, Problem> {
    // Without an ID, the document would replace a group with the same name. A retry must send the same ID.
    let id = match caller.idempotency_key.as_str() {
        "" => Uuid::new_v4(),
        key => Uuid::new_v3(
            &Uuid::NAMESPACE_OID,
            json!([key, input.body.name]).to_string().as_bytes(),
        ),
    };
    let cross_id = Uuid::new_v3(&id, b"crossId");
    let document = json!({"id": id.to_string(), "crossId": cross_id.to_string(), "steps": []});
    store(caller, document, &input.body).await.map(Created)
}

async fn get(caller: Caller, input: Input<OfGroup>) -> Result<Found<SharedPolicyGroup>, Problem> {
    SharedPolicyGroup::read(&caller, input.path.id)
        .await
        .map(Found)
}

async fn update(
    caller: Caller,
    input: Input<OfGroup, Nothing, SharedPolicyGroupDefinition>,
) -> Result<Found<SharedPolicyGroup>, Problem> {
    let document = parse_document(&find(&caller, input.path.id).await?.document)?;
    store(caller, document, &input.body).await.map(Found)
}

async fn store(
    mut caller: Caller,
    mut document: Value,
    changes: &SharedPolicyGroupDefinition,
) -> Result<SharedPolicyGroup, Problem> {
    reject_unknown("", &changes.other, READ_ONLY)?;
    if let (Value::Object(fields), Value::Object(mut changes)) = (&mut document, json!(changes)) {
        changes.retain(|name, _| !READ_ONLY.contains(&name.as_str()));
        fields.extend(changes);
    }
    // The etag of an `ApplyRequest` is for APIs only.
    let etag = Some(std::mem::take(&mut caller.if_match)).filter(|etag| !etag.is_empty());
    let info = ExportInfo {
        etag,
        ..ExportInfo::default()
    };
    let manifest = export_manifest(
        AssetKind::SharedPolicyGroup.manifest_kind(),
        &document,
        &info,
    );
    let manifest = manifest.ok_or_else(|| internal(&"a document is no object"))?;
    let id = apply_documents(&caller, vec![manifest], ApplyRequest::default()).await?;
    SharedPolicyGroup::read(&caller, id).await
}

async fn delete(caller: Caller, input: Input<OfGroup>) -> Result<NoContent, Problem> {
    check_deletion(&caller, Kind::SharedPolicyGroup, &input.path.id).await?;
    let request = DeleteAssetRequest {
        environment: caller.environment.clone(),
        kind: KIND.into(),
        asset: input.path.id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.assets().delete_asset(request).await?;
    Ok(NoContent)
}

async fn deploy(
    caller: Caller,
    input: Input<OfGroup>,
) -> Result<Accepted<SharedPolicyGroup>, Problem> {
    let request = DeployAssetRequest {
        environment: caller.environment.clone(),
        kind: KIND.into(),
        asset: input.path.id.clone(),
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
        ..DeployAssetRequest::default()
    };
    caller.assets().deploy_asset(request).await?;
    SharedPolicyGroup::read(&caller, input.path.id)
        .await
        .map(Accepted)
}

async fn undeploy(
    caller: Caller,
    input: Input<OfGroup>,
) -> Result<Accepted<SharedPolicyGroup>, Problem> {
    let request = UndeployAssetRequest {
        environment: caller.environment.clone(),
        kind: KIND.into(),
        asset: input.path.id.clone(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.assets().undeploy_asset(request).await?;
    SharedPolicyGroup::read(&caller, input.path.id)
        .await
        .map(Accepted)
}
