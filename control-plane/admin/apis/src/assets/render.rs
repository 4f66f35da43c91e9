//! Converts stored assets to API messages.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError,
    asset_kinds::{proto_kind, stored_kind},
    document_text, masks,
    resource::{ResourceRef, ResourceType as _},
};
use tidegate_control_rights::Principal;
use tidegate_model::{AssetKind, access::Permission};
use tidegate_proto::admin::v1::{Asset, Deployment, Feed};
use tidegate_state::{AssetRecord, EnvironmentId, Resource, StateReader, key::Index, query};

use super::{
    deploy,
    kind::Assets,
    rights::may_edit,
    stored::{document_of, object},
};
use crate::deployments;

/// Maximum number of dependent APIs listed.
const USERS_MAX: usize = 100;

/// Renders an asset with its document and entries.
pub(super) fn asset(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    named: &ResourceRef<Assets>,
) -> Result<Asset, AdminError> {
    let (environment, kind, stored) = (&named.environment, named.kind.0, &named.find(state)?);
    let record = &stored.value;
    let visible = principal.visible_apis(environment, Permission::Definition)?;
    let mut used_by = users(state, environment, kind, &record.id)?;
    used_by.retain(|api| visible.contains(api));
    let document = if may_edit(state, principal, environment, record) {
        record.document.clone()
    } else {
        let mut document = document_of(record)?;
        masks::mask(kind.kind(), &mut document);
        document_text::to_bytes(&document)?
    };
    Ok(Asset {
        document_text: document_text::of(&document),
        document,
        used_by,
        feed: fetched(state, environment, kind.as_str(), &record.id)?,
        ..summary(state, environment, kind, stored)?
    })
}

/// Renders an asset for a list.
pub(super) fn summary(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    stored: &Resource<AssetRecord>,
) -> Result<Asset, AdminError> {
    let record = &stored.value;
    let feed = fetched(state, environment, kind.as_str(), &record.id)?;
    Ok(Asset {
        kind: proto_kind(kind).into(),
        id: record.id.clone(),
        name: record.name.clone(),
        alias: record.alias.clone(),
        etag: Assets(kind).etag(record),
        created_ms: stored.created_ms,
        updated_ms: stored.updated_ms,
        deployment_number: record.deployed_number,
        deployed: record.is_deployed,
        in_sync: !deploy::awaits_deployment(state, environment, kind, record)?,
        document: bytes::Bytes::new(),
        document_text: String::new(),
        used_by: Vec::new(),
        notices: Vec::new(),
        impact: None,
        feed: feed.map(|feed| Feed {
            entries: Default::default(),
            ..feed
        }),
    })
}

/// Renders one deployment of an asset.
pub(super) fn deployment(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    record: &AssetRecord,
    number: u64,
) -> Result<Deployment, AdminError> {
    let owner = stored_kind(kind).owner(&record.id);
    let found = query::deployment(state, environment, &owner, number)?;
    let found = found
        .ok_or_else(|| AdminError::not_found("deployment", &format!("{}/{number}", record.name)))?;
    let live = if record.is_deployed {
        record.deployed_number
    } else {
        0
    };
    Ok(Deployment {
        api_id: record.id.clone(),
        ..deployments::deployment(&found, live)
    })
}

/// Returns the fetched values of a dictionary (kind `dictionary`) or an API (kind `properties`).
pub(crate) fn fetched(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
) -> Result<Option<Feed>, AdminError> {
    let Some(stored) = query::feed(state, environment, kind, id)? else {
        return Ok(None);
    };
    let record = stored.value;
    let entries = if record.object_hash.is_empty() {
        BTreeMap::new()
    } else {
        let mut object = object(state, &record.object_hash)?;
        let entries = object.get_mut("entries").map(Value::take);
        serde_json::from_value(entries.unwrap_or_default())
            .map_err(|error| AdminError::Internal(format!("fetched entries: {error}")))?
    };
    Ok(Some(Feed {
        entries: entries.into_iter().collect(),
        fetched_ms: record.fetched_ms,
        error: record.error,
        failing_since_ms: record.failing_since_ms,
    }))
}

fn users(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    id: &str,
) -> Result<Vec<String>, AdminError> {
    if kind != AssetKind::SharedPolicyGroup {
        return Ok(Vec::new());
    }
    let mut users = BTreeSet::new();
    for uses in [Index::AssetUse, Index::AssetLiveUse] {
        users.extend(query::users_of_asset(
            state,
            uses,
            environment,
            id,
            USERS_MAX,
        )?);
    }
    Ok(users.into_iter().take(USERS_MAX).collect())
}
