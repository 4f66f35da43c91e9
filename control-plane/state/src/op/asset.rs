//! Assets: resources shared by the APIs of an environment. Draft and deployment are separate, as
//! with APIs.

use bytes::Bytes;

use super::{
    ownership,
    rollout::{self, History},
};
use crate::{
    ApiId, AssetKind, AssetRecord, Collection as _, DeploymentRecord, EnvironmentId, LiveRecord,
    ReadError, ResourceKind, Table, code,
    collection::write::{self, Rules},
    key::{self, Index},
    op::{deployment, fallback, feed, live},
    query,
    record::RolloutSubject,
    rejection::{OpError, reject},
    txn_overlay::TxnOverlay,
};

/// Maximum assets per environment. Every edge of the environment holds the deployed ones.
const ASSETS_PER_ENVIRONMENT_MAX: usize = 10_000;

/// Writes the draft of an asset. Name and alias are unique among those of its kind.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct PutAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// The draft. Its deployment fields are ignored.
    #[prost(message, required, tag = "2")]
    pub record: AssetRecord,
}

/// Removes an asset with its history. Rejected while an API uses it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct DeleteAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// Kind of the asset.
    #[prost(enumeration = "AssetKind", tag = "2")]
    pub kind: i32,
    /// ID of the asset.
    #[prost(string, tag = "3")]
    pub id: String,
}

/// Publishes an asset under a new number to every view of its environment.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct DeployAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// Kind of the asset.
    #[prost(enumeration = "AssetKind", tag = "2")]
    pub kind: i32,
    /// ID of the asset.
    #[prost(string, tag = "3")]
    pub id: String,
    /// Must be the asset's last number plus one; it is also embedded in `object`.
    #[prost(uint64, tag = "4")]
    pub number: u64,
    /// Short label, may be empty.
    #[prost(string, tag = "5")]
    pub label: String,
    /// Longer message, may be empty.
    #[prost(string, tag = "6")]
    pub message: String,
    /// The published object as edges receive it.
    #[prost(bytes = "bytes", tag = "7")]
    pub object: Bytes,
    /// Whether its entries are fetched from elsewhere.
    #[prost(bool, tag = "8")]
    pub has_dynamic_values: bool,
    /// Whether it starts a rollout: the live object stays.
    #[prost(bool, tag = "9")]
    pub is_candidate: bool,
}

/// Removes an asset from all views. Rejected while a deployed API uses it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct WithdrawAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// Kind of the asset.
    #[prost(enumeration = "AssetKind", tag = "2")]
    pub kind: i32,
    /// ID of the asset.
    #[prost(string, tag = "3")]
    pub id: String,
}

impl Rules for AssetKind {
    const KEY_FIELD: &'static str = "record.alias";

    fn on_put(
        self,
        overlay: &TxnOverlay<'_>,
        environment: &EnvironmentId,
        before: Option<&AssetRecord>,
        record: &AssetRecord,
    ) -> Result<AssetRecord, OpError> {
        if before.is_none() && is_full(overlay, environment)? {
            let message = format!("the environment has {ASSETS_PER_ENVIRONMENT_MAX} assets");
            return Err(reject(code::LIMIT, "record.id", message));
        }
        let before = before.cloned().unwrap_or_default();
        Ok(AssetRecord {
            deployed_number: before.deployed_number,
            is_deployed: before.is_deployed,
            has_dynamic_values: before.has_dynamic_values,
            ..record.clone()
        })
    }

    fn on_delete(
        self,
        overlay: &mut TxnOverlay<'_>,
        environment: &EnvironmentId,
        record: &AssetRecord,
    ) -> Result<(), OpError> {
        reject_if_used(overlay, environment, self, record, Index::AssetUse)?;
        reject_if_used(overlay, environment, self, record, Index::AssetLiveUse)?;
        rollout::finish(
            overlay,
            &History::of_asset(environment, record),
            "it was deleted",
        )?;
        live::clear(overlay, environment, self.name(), &record.id)?;
        fallback::clear(overlay, environment, self.name(), &record.id)?;
        feed::remove(overlay, environment, self.name(), &record.id)?;
        deployment::remove_all(overlay, environment, &self.owner(&record.id))?;
        ownership::delete_owned(overlay, &self.resource_key(environment, &record.id))
    }
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutAsset) -> Result<(), OpError> {
    overlay.require_environment(&op.environment)?;
    write::put(
        overlay,
        kind_of(op.record.kind)?,
        &op.environment,
        &op.record,
    )
}

pub(super) fn delete(overlay: &mut TxnOverlay<'_>, op: &DeleteAsset) -> Result<(), OpError> {
    write::delete(overlay, kind_of(op.kind)?, &op.environment, &op.id)
}

pub(super) fn deploy(overlay: &mut TxnOverlay<'_>, op: &DeployAsset) -> Result<(), OpError> {
    let (environment, kind) = (&op.environment, kind_of(op.kind)?);
    let record = write::require(overlay, kind, environment, &op.id)?;
    deployment::check_new(
        op.number,
        record.deployed_number,
        &op.object,
        &op.label,
        &op.message,
    )?;
    if !op.is_candidate {
        rollout::finish(
            overlay,
            &History::of_asset(environment, &record),
            "a later deployment has replaced it",
        )?;
    }
    let owner = kind.owner(&op.id);
    let object_hash = overlay.retain_bytes(&op.object)?;
    let document_hash = overlay.retain_bytes(&record.document)?;
    let deployment = DeploymentRecord {
        api_id: owner.clone(),
        number: op.number,
        label: op.label.clone(),
        message: op.message.clone(),
        author: overlay.actor.to_owned(),
        created_ms: overlay.time_ms,
        revision: overlay.index,
        object_hash: Bytes::copy_from_slice(&object_hash),
        document_hash: Bytes::copy_from_slice(&document_hash),
        is_candidate: op.is_candidate,
        ..DeploymentRecord::default()
    };
    overlay.put_record(environment, &format!("{owner}/{}", op.number), &deployment)?;
    let live = LiveRecord {
        object_hash: deployment.object_hash,
        object_len: live::length(&op.object),
        is_everywhere: true,
        ..LiveRecord::default()
    };
    if op.is_candidate {
        rollout::start(
            overlay,
            environment,
            &RolloutSubject::new(kind, &op.id),
            &live,
        )?;
    } else {
        live::set(overlay, environment, kind.name(), &op.id, &live)?;
        fallback::clear(overlay, environment, kind.name(), &op.id)?;
    }
    if op.has_dynamic_values {
        feed::set_listed(overlay, environment, kind.name(), &op.id, true)?;
    } else {
        feed::remove(overlay, environment, kind.name(), &op.id)?;
    }
    let stored = AssetRecord {
        deployed_number: op.number,
        is_deployed: true,
        has_dynamic_values: op.has_dynamic_values,
        ..record
    };
    write::store(overlay, kind, environment, &stored)?;
    overlay.numbers.push(op.number);
    deployment::prune_oldest(overlay, environment, &owner, op.number)?;
    Ok(())
}

pub(super) fn withdraw(overlay: &mut TxnOverlay<'_>, op: &WithdrawAsset) -> Result<(), OpError> {
    let (environment, kind) = (&op.environment, kind_of(op.kind)?);
    let record = write::require(overlay, kind, environment, &op.id)?;
    reject_if_used(overlay, environment, kind, &record, Index::AssetLiveUse)?;
    rollout::finish(
        overlay,
        &History::of_asset(environment, &record),
        "it was undeployed",
    )?;
    live::clear(overlay, environment, kind.name(), &op.id)?;
    fallback::clear(overlay, environment, kind.name(), &op.id)?;
    // The fetched values are retained for the next deployment.
    feed::set_listed(overlay, environment, kind.name(), &op.id, false)?;
    let stored = AssetRecord {
        is_deployed: false,
        ..record
    };
    write::store(overlay, kind, environment, &stored)?;
    Ok(())
}

/// Requires that every group an API is deployed with is itself deployed.
pub(super) fn require_groups(
    overlay: &TxnOverlay<'_>,
    environment: &EnvironmentId,
    groups: &[String],
) -> Result<(), OpError> {
    for (position, id) in groups.iter().enumerate() {
        let group = AssetKind::SharedPolicyGroup.get(overlay.state(), environment, id)?;
        if !group.is_some_and(|group| group.value.is_deployed) {
            let message = format!("the shared-policy-group \"{id}\" is not deployed");
            let field = format!("groups[{position}]");
            return Err(reject(code::NOT_FOUND, field, message));
        }
    }
    Ok(())
}

/// Updates an API's entries in the group usage index.
pub(super) fn reindex_uses(
    overlay: &mut TxnOverlay<'_>,
    index: Index,
    environment: &EnvironmentId,
    api_id: &ApiId,
    before: &[String],
    after: &[String],
) {
    for id in before.iter().filter(|id| !after.contains(id)) {
        let key = key::index_member(index, environment, id, api_id);
        overlay.write(Table::Index, key, None);
    }
    for id in after.iter().filter(|id| !before.contains(id)) {
        let key = key::index_member(index, environment, id, api_id);
        overlay.write(Table::Index, key, Some(Bytes::new()));
    }
}

fn kind_of(number: i32) -> Result<AssetKind, OpError> {
    match AssetKind::try_from(number) {
        Ok(kind) if kind != AssetKind::Unspecified => Ok(kind),
        Ok(_) | Err(_) => Err(reject(code::INVALID, "kind", "expected a kind of asset")),
    }
}

/// Rejects the operation if the usage index lists an API.
fn reject_if_used(
    overlay: &TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: AssetKind,
    record: &AssetRecord,
    uses: Index,
) -> Result<(), OpError> {
    if kind != AssetKind::SharedPolicyGroup {
        return Ok(());
    }
    let users = query::users_of_asset(overlay.state(), uses, environment, &record.id, 1)?;
    let Some(api_id) = users.first() else {
        return Ok(());
    };
    let how = match uses {
        Index::AssetLiveUse => "is deployed with it",
        _ => "has it in its draft",
    };
    let message = format!("API \"{api_id}\" {how}");
    Err(reject(code::ASSET_IN_USE, "id", message))
}

fn is_full(overlay: &TxnOverlay<'_>, environment: &EnvironmentId) -> Result<bool, ReadError> {
    let prefix = key::resource_prefix(ResourceKind::Asset, environment);
    let found = overlay
        .state()
        .scan(Table::Resource, &prefix, None, ASSETS_PER_ENVIRONMENT_MAX)?;
    Ok(found.len() >= ASSETS_PER_ENVIRONMENT_MAX)
}
