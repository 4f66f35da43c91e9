//! Fetched values of dynamic dictionaries and API properties.
//!
//! One node fetches and proposes the result, so that all edges agree and a restart loses nothing. A
//! failure is recorded alongside the last values, which are retained.

use bytes::Bytes;

use crate::{
    DynamicValuesRecord, EnvironmentId, LiveRecord, ReadError, ResourceKind, Table, code,
    key::{self, Index},
    op::live,
    query,
    rejection::{OpError, check_id, reject},
    txn_overlay::TxnOverlay,
};

/// Longest error, in bytes.
const ERROR_BYTES_MAX: usize = 1024;

/// Records the outcome of a fetch, and makes the values live if there are new ones.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct PutDynamicValues {
    /// Environment of the owner.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// Object kind of the fetched values: `dictionary` or `properties`.
    #[prost(string, tag = "2")]
    pub kind: String,
    /// ID of the dictionary or API.
    #[prost(string, tag = "3")]
    pub id: String,
    /// The outcome; its `object_hash` is ignored.
    #[prost(message, required, tag = "4")]
    pub record: DynamicValuesRecord,
    /// The object with the values as edges receive it; empty keeps the one there is.
    #[prost(bytes = "bytes", tag = "5")]
    pub object: Bytes,
}

/// Object kind of the fetched properties of an API.
pub(super) const PROPERTIES: &str = "properties";
/// Object kind of a dictionary.
pub(super) const DICTIONARY: &str = "dictionary";

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutDynamicValues) -> Result<(), OpError> {
    let PutDynamicValues {
        environment,
        kind,
        id,
        record,
        object,
    } = op;
    if kind != PROPERTIES && kind != DICTIONARY {
        let message = format!("expected {DICTIONARY} or {PROPERTIES}");
        return Err(reject(code::INVALID, "kind", message));
    }
    check_id("id", id)?;
    if record.error.len() > ERROR_BYTES_MAX {
        let message = format!("expected at most {ERROR_BYTES_MAX} bytes");
        return Err(reject(code::INVALID, "record.error", message));
    }
    // The fetching node may not know yet that the owner changed, stopped or was removed.
    let name = name_of(kind, id);
    let listed = key::index(Index::Feed, environment, &name);
    if overlay.state().get(Table::Index, &listed)?.is_none() {
        let message = format!("the {kind} of \"{id}\" are not fetched from anywhere");
        return Err(reject(code::NOT_FOUND, "id", message));
    }
    let before = overlay.record::<DynamicValuesRecord>(environment, &name)?;
    let mut hash = before.map(|before| before.value.object_hash);
    if !object.is_empty() {
        let scope = view_scope(overlay, environment, kind, id)?;
        let new = overlay.retain_bytes(object)?;
        let record = LiveRecord {
            object_hash: Bytes::copy_from_slice(&new),
            object_len: live::length(object),
            ..scope
        };
        live::set(overlay, environment, kind, id, &record)?;
        release(overlay, hash.as_ref())?;
        hash = Some(record.object_hash);
    }
    let stored = DynamicValuesRecord {
        object_hash: hash.unwrap_or_default(),
        ..record.clone()
    };
    overlay.put_record(environment, &name, &stored)?;
    overlay.changed(ResourceKind::Feed, environment, &name, "", false);
    Ok(())
}

/// Sets whether an owner is listed in the feed index.
pub(super) fn set_listed(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
    has_dynamic_values: bool,
) -> Result<(), ReadError> {
    let key = key::index(Index::Feed, environment, &name_of(kind, id));
    let is_listed = overlay.state().get(Table::Index, &key)?.is_some();
    if is_listed != has_dynamic_values {
        overlay.write(Table::Index, key, has_dynamic_values.then(Bytes::new));
    }
    Ok(())
}

/// Removes an owner's fetched values. The caller clears its live object.
pub(super) fn remove(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
) -> Result<(), ReadError> {
    set_listed(overlay, environment, kind, id, false)?;
    let name = name_of(kind, id);
    let Some(record) = overlay.record::<DynamicValuesRecord>(environment, &name)? else {
        return Ok(());
    };
    release(overlay, Some(&record.value.object_hash))?;
    overlay.delete_record(ResourceKind::Feed, environment, &name);
    overlay.changed(ResourceKind::Feed, environment, &name, "", true);
    Ok(())
}

/// Updates the feed for a new API deployment: its fetched properties continue under the new tags,
/// or are removed.
pub(super) fn follow_api(
    overlay: &mut TxnOverlay<'_>,
    environment: &EnvironmentId,
    api: &LiveRecord,
    has_dynamic_values: bool,
) -> Result<(), ReadError> {
    let id = api.api_id.as_str();
    if !has_dynamic_values {
        live::clear(overlay, environment, PROPERTIES, id)?;
        return remove(overlay, environment, PROPERTIES, id);
    }
    set_listed(overlay, environment, PROPERTIES, id, true)
}

/// Returns the data that decides which views contain the object.
fn view_scope(
    overlay: &TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
) -> Result<LiveRecord, OpError> {
    if kind == DICTIONARY {
        return Ok(LiveRecord {
            is_everywhere: true,
            ..LiveRecord::default()
        });
    }
    match overlay.record::<LiveRecord>(environment, &format!("{}/{id}", live::API))? {
        Some(api) => Ok(api.value),
        None => {
            let message = format!("API \"{id}\" is not deployed");
            Err(reject(code::NOT_FOUND, "id", message))
        }
    }
}

fn release(overlay: &mut TxnOverlay<'_>, hash: Option<&Bytes>) -> Result<(), ReadError> {
    match hash.filter(|hash| !hash.is_empty()) {
        Some(hash) => {
            let hash = query::stored_hash(Table::Resource, hash)?;
            overlay.release(&hash)
        }
        None => Ok(()),
    }
}

fn name_of(kind: &str, id: &str) -> String {
    format!("{kind}/{id}")
}
