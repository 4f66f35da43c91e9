//! Assets: what the APIs of an environment share. Draft and deployment are separate, as with APIs.

use bytes::Bytes;

use crate::{
    AssetKind, AssetRecord, Collection as _, DeploymentRecord, LiveRecord, ReadError, ResourceKind,
    Table, code,
    collection::write::{self, Rules},
    draft::Draft,
    key::{self, Index},
    op::{deployment, fallback, feed, live},
    query,
    rejection::{OpError, reject},
};

/// Most assets of one environment: every edge of the environment holds those that are deployed.
const ASSETS_PER_ENVIRONMENT_MAX: usize = 10_000;

/// Writes the draft of an asset. Name and alias are unique among those of its kind.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct PutAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: String,
    /// The draft; what it says about deployments is ignored.
    #[prost(message, required, tag = "2")]
    pub record: AssetRecord,
}

/// Removes an asset with its history. Refused while an API uses it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DeleteAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: String,
    /// What it is.
    #[prost(enumeration = "AssetKind", tag = "2")]
    pub kind: i32,
    /// Id of the asset.
    #[prost(string, tag = "3")]
    pub id: String,
}

/// Publishes an asset under a new number to every view of its environment.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DeployAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: String,
    /// What it is.
    #[prost(enumeration = "AssetKind", tag = "2")]
    pub kind: i32,
    /// Id of the asset.
    #[prost(string, tag = "3")]
    pub id: String,
    /// Must be the last number of the asset plus one: it stands inside `object` too.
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
    pub has_feed: bool,
}

/// Takes an asset out of all views. Refused while a deployed API uses it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct WithdrawAsset {
    /// Environment of the asset.
    #[prost(string, tag = "1")]
    pub environment: String,
    /// What it is.
    #[prost(enumeration = "AssetKind", tag = "2")]
    pub kind: i32,
    /// Id of the asset.
    #[prost(string, tag = "3")]
    pub id: String,
}

impl Rules for AssetKind {
    const KEY_FIELD: &'static str = "record.alias";

    fn on_put(
        self,
        draft: &Draft<'_>,
        environment: &str,
        before: Option<&AssetRecord>,
        record: &AssetRecord,
    ) -> Result<AssetRecord, OpError> {
        if before.is_none() && is_full(draft, environment)? {
            let message = format!("the environment has {ASSETS_PER_ENVIRONMENT_MAX} assets");
            return Err(reject(code::LIMIT, "record.id", message));
        }
        let before = before.cloned().unwrap_or_default();
        Ok(AssetRecord {
            deployed_number: before.deployed_number,
            is_deployed: before.is_deployed,
            has_feed: before.has_feed,
            ..record.clone()
        })
    }

    fn on_delete(
        self,
        draft: &mut Draft<'_>,
        environment: &str,
        record: &AssetRecord,
    ) -> Result<(), OpError> {
        refuse_used(draft, environment, self, record, Index::AssetUse)?;
        refuse_used(draft, environment, self, record, Index::AssetLiveUse)?;
        live::clear(draft, environment, self.name(), &record.id)?;
        fallback::clear(draft, environment, self.name(), &record.id)?;
        feed::remove(draft, environment, self.name(), &record.id)?;
        deployment::remove_all(draft, environment, &self.owner(&record.id))?;
        Ok(())
    }
}

pub(super) fn put(draft: &mut Draft<'_>, op: &PutAsset) -> Result<(), OpError> {
    draft.require_environment(&op.environment)?;
    write::put(draft, kind_of(op.record.kind)?, &op.environment, &op.record)
}

pub(super) fn delete(draft: &mut Draft<'_>, op: &DeleteAsset) -> Result<(), OpError> {
    write::delete(draft, kind_of(op.kind)?, &op.environment, &op.id)
}

pub(super) fn deploy(draft: &mut Draft<'_>, op: &DeployAsset) -> Result<(), OpError> {
    let (environment, kind) = (&op.environment, kind_of(op.kind)?);
    let record = write::require(draft, kind, environment, &op.id)?;
    deployment::check_new(
        op.number,
        record.deployed_number,
        &op.object,
        &op.label,
        &op.message,
    )?;
    let owner = kind.owner(&op.id);
    let object_hash = draft.retain_bytes(&op.object)?;
    let document_hash = draft.retain_bytes(&record.document)?;
    let deployment = DeploymentRecord {
        api_id: owner.clone(),
        number: op.number,
        label: op.label.clone(),
        message: op.message.clone(),
        author: draft.actor.to_owned(),
        created_ms: draft.time_ms,
        revision: draft.index,
        object_hash: Bytes::copy_from_slice(&object_hash),
        document_hash: Bytes::copy_from_slice(&document_hash),
        ..DeploymentRecord::default()
    };
    draft.put_record(environment, &format!("{owner}/{}", op.number), &deployment)?;
    let live = LiveRecord {
        object_hash: deployment.object_hash,
        object_len: live::length(&op.object),
        is_everywhere: true,
        ..LiveRecord::default()
    };
    live::set(draft, environment, kind.name(), &op.id, &live)?;
    fallback::clear(draft, environment, kind.name(), &op.id)?;
    if op.has_feed {
        feed::mark(draft, environment, kind.name(), &op.id, true)?;
    } else {
        feed::remove(draft, environment, kind.name(), &op.id)?;
    }
    let stored = AssetRecord {
        deployed_number: op.number,
        is_deployed: true,
        has_feed: op.has_feed,
        ..record
    };
    write::store(draft, kind, environment, &stored)?;
    draft.numbers.push(op.number);
    deployment::forget_oldest(draft, environment, &owner, op.number)?;
    Ok(())
}

pub(super) fn withdraw(draft: &mut Draft<'_>, op: &WithdrawAsset) -> Result<(), OpError> {
    let (environment, kind) = (&op.environment, kind_of(op.kind)?);
    let record = write::require(draft, kind, environment, &op.id)?;
    refuse_used(draft, environment, kind, &record, Index::AssetLiveUse)?;
    live::clear(draft, environment, kind.name(), &op.id)?;
    fallback::clear(draft, environment, kind.name(), &op.id)?;
    // What was fetched stays, for the next start.
    feed::mark(draft, environment, kind.name(), &op.id, false)?;
    let stored = AssetRecord {
        is_deployed: false,
        ..record
    };
    write::store(draft, kind, environment, &stored)?;
    Ok(())
}

/// Demands that every group an API is deployed with is deployed itself.
pub(super) fn require_groups(
    draft: &Draft<'_>,
    environment: &str,
    groups: &[String],
) -> Result<(), OpError> {
    for (position, id) in groups.iter().enumerate() {
        let group = AssetKind::SharedPolicyGroup.get(draft.state(), environment, id)?;
        if !group.is_some_and(|group| group.value.is_deployed) {
            let message = format!("the shared-policy-group \"{id}\" is not deployed");
            let field = format!("groups[{position}]");
            return Err(reject(code::NOT_FOUND, field, message));
        }
    }
    Ok(())
}

/// Moves the entries of one API among the users of groups.
pub(super) fn reindex_uses(
    draft: &mut Draft<'_>,
    index: Index,
    environment: &str,
    api_id: &str,
    before: &[String],
    after: &[String],
) {
    for id in before.iter().filter(|id| !after.contains(id)) {
        let key = key::index_member(index, environment, id, api_id);
        draft.write(Table::Index, key, None);
    }
    for id in after.iter().filter(|id| !before.contains(id)) {
        let key = key::index_member(index, environment, id, api_id);
        draft.write(Table::Index, key, Some(Bytes::new()));
    }
}

fn kind_of(number: i32) -> Result<AssetKind, OpError> {
    match AssetKind::try_from(number) {
        Ok(kind) if kind != AssetKind::Unspecified => Ok(kind),
        Ok(_) | Err(_) => Err(reject(code::INVALID, "kind", "expected a kind of asset")),
    }
}

/// Refuses while an API stands in a list of users.
fn refuse_used(
    draft: &Draft<'_>,
    environment: &str,
    kind: AssetKind,
    record: &AssetRecord,
    uses: Index,
) -> Result<(), OpError> {
    if kind != AssetKind::SharedPolicyGroup {
        return Ok(());
    }
    let users = query::users_of_asset(draft.state(), uses, environment, &record.id, 1)?;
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

fn is_full(draft: &Draft<'_>, environment: &str) -> Result<bool, ReadError> {
    let prefix = key::resource_prefix(ResourceKind::Asset, environment);
    let found = draft
        .state()
        .scan(Table::Resource, &prefix, None, ASSETS_PER_ENVIRONMENT_MAX)?;
    Ok(found.len() >= ASSETS_PER_ENVIRONMENT_MAX)
}
