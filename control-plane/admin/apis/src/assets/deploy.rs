//! Prepares the writes that deploy assets. Nothing is proposed here.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    asset_kinds::stored_kind,
    document_text::to_bytes,
    resource::{DeploymentAnnotation, ResourceType as _, require_revision},
};
use tidegate_model::{
    Asset, AssetKind, DictionaryObject, ErrorCode, OrganizationObject, SharedPolicyGroupObject,
    Violation,
    asset::{Dictionary, DictionarySource, DynamicValueSource},
    lenient::Lenient as _,
    outline::DeployedObject,
};
use tidegate_proto::admin::v1::DeployAssetRequest;
use tidegate_state::{
    AssetRecord, EnvironmentId, Op, Resource, RolloutSubject, StateReader,
    op::{DeployAsset, PutAsset},
    query,
};

use super::{
    Assets,
    safe_defaults::Running,
    stored::{document_of, newest_object, object, parse_definition},
};
use crate::deployments::{self, StrategyChoice};

/// Management fields, which edges do not need.
const MANAGEMENT_FIELDS: &[&str] = &["description", "prerequisiteMessage", "x-tidegate-metadata"];

/// Prepares the deployment of the stored draft.
pub(super) fn deploy_draft(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    stored: &Resource<AssetRecord>,
    request: &DeployAssetRequest,
    strategy: &StrategyChoice,
) -> Result<PreparedWrite, AdminError> {
    let record = &stored.value;
    let annotation = &DeploymentAnnotation::parse(&request.label, &request.message)?;
    Assets(kind).check_etag(record, &request.if_match)?;
    let mut write = PreparedWrite::default();
    require_revision(&mut write, environment, Assets(kind), stored);
    let mut document = document_of(record)?;
    let running = Running::of(state, environment, kind, &record.id)?;
    if let Some(completed) = running.completed(state, &document)? {
        document = completed;
        let put = PutAsset {
            environment: environment.to_owned(),
            record: AssetRecord {
                document: to_bytes(&document)?,
                ..record.clone()
            },
        };
        write.ops.push(put.into());
    }
    let asset = parse_definition(kind, &document)?;
    let violations = blockers(state, environment, &record.id, &asset, &document)?;
    if !violations.is_empty() {
        return Err(undeployable(kind, violations));
    }
    let op = deployment(state, environment, record, &asset, &document, annotation)?;
    write.ops.extend(stage(state, op, request.force, strategy)?);
    Ok(write)
}

/// Lists what prevents the deployment of an asset. One that only replaces credentials may keep the blockers that run.
pub(super) fn blockers(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &str,
    asset: &Asset,
    document: &Value,
) -> Result<Vec<Violation>, AdminError> {
    let blockers = tidegate_check::undeployable_asset(document, asset);
    let kind = asset.kind();
    let subject = RolloutSubject::new(stored_kind(kind), id);
    if !blockers.is_empty()
        && let Some(object) = newest_object(state, environment, &subject)?
        && let running = DeployedObject::of(&object).definition
        && deployments::only_changes_access(kind.kind(), running, &deployed_part(document))
    {
        let known = tidegate_check::undeployable_asset(running, &parse_definition(kind, running)?);
        return Ok(deployments::without_known(blockers, known));
    }
    Ok(blockers)
}

/// Returns the operations of a deployment, unless it would bypass or undo what the gates of a rollout decide.
pub(super) fn stage(
    state: &dyn StateReader,
    op: DeployAsset,
    is_forced: bool,
    strategy: &StrategyChoice,
) -> Result<Vec<Op>, AdminError> {
    if !is_forced {
        deployments::require_not_withdrawn(
            state,
            &op.environment,
            RolloutSubject::new(op.kind(), &op.id),
            op.number,
            &op.object,
        )?;
    }
    deployments::stage_asset(state, op, strategy)
}

pub(super) fn undeployable(kind: AssetKind, violations: Vec<Violation>) -> AdminError {
    let subject = format!("the {kind} cannot be deployed");
    AdminError::precondition_with(ErrorCode::AssetNotDeployable, subject, violations)
}

/// Returns the operation that deploys an asset under its next number.
pub(super) fn deployment(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    record: &AssetRecord,
    asset: &Asset,
    document: &Value,
    annotation: &DeploymentAnnotation,
) -> Result<DeployAsset, AdminError> {
    let id = record.id.as_str();
    let number = record.deployed_number + 1;
    let object = match asset {
        Asset::SharedPolicyGroup(_) => serialised(&SharedPolicyGroupObject {
            id: id.to_owned(),
            definition: deployed_part(document),
            deployment_number: number,
        })?,
        Asset::Organization(_) => serialised(&OrganizationObject {
            id: id.to_owned(),
            definition: deployed_part(document),
            deployment_number: number,
        })?,
        Asset::Dictionary(dictionary) => {
            let entries = entries(state, environment, id, dictionary)?;
            serialised(&dictionary_object(id, dictionary, entries))?
        }
    };
    Ok(DeployAsset {
        environment: environment.to_owned(),
        kind: stored_kind(asset.kind()).into(),
        id: id.to_owned(),
        number,
        label: annotation.label.clone(),
        message: annotation.message.clone(),
        object,
        has_dynamic_values: dynamic_source_of(asset).is_some(),
        is_candidate: false,
    })
}

/// Returns whether the stored draft differs from what edges run.
pub fn awaits_deployment(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    record: &AssetRecord,
) -> Result<bool, AdminError> {
    let document = document_of(record)?;
    let asset = parse_definition(kind, &document)?;
    Ok(!is_live(state, environment, record, &asset, &document)?)
}

/// Returns whether the deployed object equals what deploying `document` would produce.
pub(super) fn is_live(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    record: &AssetRecord,
    asset: &Asset,
    document: &Value,
) -> Result<bool, AdminError> {
    if !record.is_deployed {
        return Ok(false);
    }
    let kind = asset.kind();
    let subject = RolloutSubject::new(stored_kind(kind), &record.id);
    let Some(live) = newest_object(state, environment, &subject)? else {
        return Ok(false);
    };
    if let Asset::Dictionary(dictionary) = asset {
        // A dynamic dictionary's entries change without a deployment, so compare its source
        // instead.
        let newest = newest_document(state, environment, kind, record)?;
        let is_same =
            newest.is_some_and(|newest| deployed_part(&newest) == deployed_part(document));
        return Ok(match &dictionary.source {
            DictionarySource::Dynamic(_) => is_same,
            DictionarySource::Manual(entries) => {
                let object = dictionary_object(&record.id, dictionary, entries.clone());
                serde_json::to_value(object).is_ok_and(|object| object == live)
            }
        });
    }
    Ok(*DeployedObject::of(&live).definition == deployed_part(document))
}

/// Returns the most recently deployed draft.
fn newest_document(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    record: &AssetRecord,
) -> Result<Option<Value>, AdminError> {
    let owner = stored_kind(kind).owner(&record.id);
    match query::deployment(state, environment, &owner, record.deployed_number)? {
        Some(deployment) => object(state, &deployment.document_hash).map(Some),
        None => Ok(None),
    }
}

/// Returns the part of a document that is sent to edges.
pub fn deployed_part(document: &Value) -> Value {
    let mut part = document.clone();
    if let Value::Object(fields) = &mut part {
        fields.retain(|name, _| !MANAGEMENT_FIELDS.contains(&name.as_str()));
    }
    part
}

fn dictionary_object(
    id: &str,
    dictionary: &Dictionary,
    entries: BTreeMap<String, String>,
) -> DictionaryObject {
    let key = match dictionary.key.as_str() {
        "" => id,
        key => key,
    };
    DictionaryObject {
        id: id.to_owned(),
        key: key.to_owned(),
        entries,
    }
}

/// Returns the entries to deploy. A dynamic dictionary starts with the last fetched ones.
fn entries(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &str,
    dictionary: &Dictionary,
) -> Result<BTreeMap<String, String>, AdminError> {
    match &dictionary.source {
        DictionarySource::Manual(entries) => Ok(entries.clone()),
        DictionarySource::Dynamic(_) => {
            let kind = AssetKind::Dictionary.as_str();
            let feed = super::render::fetched(state, environment, kind, id)?;
            let entries = feed.map(|feed| feed.entries).unwrap_or_default();
            Ok(entries.into_iter().collect())
        }
    }
}

/// Returns the source of an asset's dynamic entries.
pub(super) fn dynamic_source_of(asset: &Asset) -> Option<&DynamicValueSource> {
    match asset {
        Asset::Dictionary(Dictionary {
            source: DictionarySource::Dynamic(feed),
            ..
        }) => Some(feed),
        Asset::Dictionary(_) | Asset::SharedPolicyGroup(_) | Asset::Organization(_) => None,
    }
}

fn serialised<T: serde::Serialize>(object: &T) -> Result<Bytes, AdminError> {
    serde_json::to_value(object)
        .map_err(|error| AdminError::Internal(format!("cannot serialise an object: {error}")))
        .and_then(|value| to_bytes(&value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_control_admin_core::testing::{Cluster, ENV};

    use super::*;

    #[test]
    fn only_a_change_of_access_passes_the_running_blocker_of_an_asset() {
        let kind = AssetKind::SharedPolicyGroup;
        let group = |allowed: &[&str], delay: u32| {
            json!({"name": "office", "apiType": "proxy", "phase": "request", "steps": [
                {"policy": "ip-filtering", "configuration": {"whitelistIps": allowed}},
                {"policy": "latency", "configuration": {"time": delay}},
                {"policy": "unheard-of"},
            ]})
        };
        let running = group(&["10.0.0.1", "10.0.0.2"], 1);
        let record = AssetRecord {
            kind: stored_kind(kind).into(),
            id: "office".to_owned(),
            name: "office".to_owned(),
            document: to_bytes(&running).unwrap(),
            ..AssetRecord::default()
        };
        let mut cluster = Cluster::default();
        cluster.write(PutAsset {
            environment: ENV.to_owned(),
            record: record.clone(),
        });
        let count = |cluster: &Cluster, document: &Value| {
            let asset = parse_definition(kind, document).unwrap();
            let found = blockers(&cluster.state, ENV, "office", &asset, document);
            found.unwrap().len()
        };
        assert_eq!(count(&cluster, &group(&["10.0.0.1"], 1)), 1);

        let asset = parse_definition(kind, &running).unwrap();
        let annotation = DeploymentAnnotation::default();
        let op = deployment(&cluster.state, ENV, &record, &asset, &running, &annotation);
        cluster.write(op.unwrap());
        assert_eq!(count(&cluster, &group(&["10.0.0.1"], 1)), 0);
        assert_eq!(count(&cluster, &group(&["10.0.0.1"], 2)), 1);
    }
}
