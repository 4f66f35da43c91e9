//! APIs, assets and their deployments as JSON values.

use serde::Serialize;
use serde_json::{Map, Value, json};
use tidegate_proto::admin::v1 as pb;

use super::resources::{sorted, strip_enum_prefix, text};
use crate::timestamp;

/// The name of a kind of asset.
pub(crate) fn asset_kind(kind: pb::AssetKind) -> &'static str {
    match kind {
        pb::AssetKind::Unspecified => "",
        pb::AssetKind::SharedPolicyGroup => "shared-policy-group",
        pb::AssetKind::Dictionary => "dictionary",
        pb::AssetKind::Organization => "organization",
    }
}

/// Returns the asset kind for a manifest's `kind`.
pub(crate) fn kind_of_manifest(kind: &str) -> Option<pb::AssetKind> {
    match kind {
        "SharedPolicyGroup" => Some(pb::AssetKind::SharedPolicyGroup),
        "Dictionary" => Some(pb::AssetKind::Dictionary),
        "Organization" => Some(pb::AssetKind::Organization),
        _ => None,
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Asset<'a> {
    kind: &'a str,
    id: &'a str,
    name: &'a str,
    alias: &'a str,
    deployment_state: &'a str,
    deployment_number: u64,
    used_by: &'a [String],
    etag: &'a str,
    created_at: Option<String>,
    updated_at: Option<String>,
    #[serde(flatten)]
    feed: Option<FetchStatus<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    document: Option<Value>,
}

/// An asset; its document and entries only if the message has them.
pub(crate) fn asset(asset: &pb::Asset) -> Value {
    let state = match (asset.deployed, asset.in_sync) {
        (false, _) => "UNDEPLOYED",
        (true, true) => "DEPLOYED",
        (true, false) => "NEED_REDEPLOY",
    };
    json!(Asset {
        kind: asset_kind(asset.kind()),
        id: &asset.id,
        name: &asset.name,
        alias: &asset.alias,
        deployment_state: state,
        deployment_number: asset.deployment_number,
        used_by: &asset.used_by,
        etag: &asset.etag,
        created_at: timestamp::to_text(asset.created_ms),
        updated_at: timestamp::to_text(asset.updated_ms),
        feed: asset.feed.as_ref().map(fetch_status),
        document: (!asset.document.is_empty())
            .then(|| serde_json::from_slice(&asset.document).unwrap_or_default())
    })
}

/// The fetched entries and the last fetch error.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct FetchStatus<'a> {
    fetched_at: Option<String>,
    error: &'a str,
    failing_since: Option<String>,
    #[serde(skip_serializing_if = "Map::is_empty")]
    entries: Map<String, Value>,
}

fn fetch_status(feed: &pb::Feed) -> FetchStatus<'_> {
    FetchStatus {
        fetched_at: timestamp::to_text(feed.fetched_ms),
        error: &feed.error,
        failing_since: timestamp::to_text(feed.failing_since_ms),
        entries: sorted(&feed.entries, |value| json!(value)),
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Api<'a> {
    id: &'a str,
    name: &'a str,
    version: &'a str,
    r#type: &'a str,
    state: &'a str,
    deployment_state: &'a str,
    deployment_number: u64,
    tags: &'a [String],
    entrypoints: &'a [String],
    /// The deployed addresses, or the draft's if the node reports no deployment.
    effective_entrypoints: &'a [String],
    plans: Vec<Value>,
    etag: &'a str,
    created_at: Option<String>,
    updated_at: Option<String>,
    primary_owner: Option<String>,
    groups: &'a [String],
    review_state: Option<&'a str>,
    categories: &'a [String],
    #[serde(skip_serializing_if = "Option::is_none")]
    dynamic_properties: Option<FetchStatus<'a>>,
}

pub(crate) fn api(api: &pb::Api) -> Value {
    let deployed = api.deployed_listeners.as_ref();
    json!(Api {
        id: &api.id,
        name: &api.name,
        version: &api.version,
        r#type: &api.r#type,
        state: strip_enum_prefix(api.state().as_str_name(), "API_STATE_"),
        deployment_state: strip_enum_prefix(
            api.deployment_state().as_str_name(),
            "DEPLOYMENT_STATE_"
        ),
        deployment_number: api.deployment_number,
        tags: &api.tags,
        entrypoints: &api.entrypoints,
        effective_entrypoints: deployed
            .map_or(&api.entrypoints, |version| &version.entrypoints)
            .as_slice(),
        plans: api.plans.iter().map(plan).collect(),
        etag: &api.etag,
        created_at: timestamp::to_text(api.created_ms),
        updated_at: timestamp::to_text(api.updated_ms),
        primary_owner: api.primary_owner.as_ref().map(super::access::member),
        groups: &api.groups,
        review_state: text(&api.review_state),
        categories: &api.categories,
        dynamic_properties: api.feed.as_ref().map(fetch_status)
    })
}

pub(crate) fn plan(plan: &pb::Plan) -> Value {
    json!({
        "id": plan.id,
        "name": plan.name,
        "security": plan.security,
        "status": plan.status,
        "apiId": plan.api_id,
    })
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Deployment<'a> {
    number: u64,
    label: &'a str,
    message: &'a str,
    author: &'a str,
    created_at: Option<String>,
    revision: u64,
    rollback_of: Option<u64>,
    current: bool,
    rejected_by: Vec<&'a String>,
    rejections: Vec<Value>,
    rolling_out: bool,
    withdrawn_reason: Option<&'a str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    notices: Vec<Value>,
}

pub(crate) fn deployment(deployment: &pb::Deployment) -> Value {
    json!(Deployment {
        number: deployment.number,
        label: &deployment.label,
        message: &deployment.message,
        author: &deployment.author,
        created_at: timestamp::to_text(deployment.created_ms),
        revision: deployment.revision,
        rollback_of: (deployment.rollback_of != 0).then_some(deployment.rollback_of),
        current: deployment.current,
        rejected_by: deployment
            .refusals
            .iter()
            .map(|rejection| &rejection.edge_id)
            .collect(),
        rejections: deployment.refusals.iter().map(rejection).collect(),
        rolling_out: deployment.rolling_out,
        withdrawn_reason: text(&deployment.withdrawn_reason),
        notices: deployment
            .notices
            .iter()
            .map(super::notices::value)
            .collect()
    })
}

fn rejection(rejection: &pb::EdgeRefusal) -> Value {
    json!({
        "edge": rejection.edge_id,
        "code": rejection.code,
        "path": rejection.path,
        "message": rejection.message,
        "time": timestamp::to_text(rejection.time_ms),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{output::table, render::API_COLUMNS};

    #[test]
    fn the_table_prefers_the_deployed_address() {
        let mut shop = pb::Api {
            entrypoints: vec!["/planned/".to_owned()],
            ..pb::Api::default()
        };
        assert!(table(API_COLUMNS, &[api(&shop)], false).contains("/planned/"));
        shop.deployed_listeners = Some(pb::DeployedListeners {
            entrypoints: vec!["/running/".to_owned()],
        });
        assert!(table(API_COLUMNS, &[api(&shop)], false).contains("/running/"));
        assert_eq!(api(&shop).get("entrypoints"), Some(&json!(["/planned/"])));
    }
}
