//! How a resource of a collection is written and deleted, with its indexes and its event.

use super::{Collection, NamedRecord};
use crate::{
    EnvironmentId, ReadError, code,
    query::Record as _,
    rejection::{NAME_BYTES_MAX, OpError, check_id, check_text, reject},
    txn_overlay::TxnOverlay,
};

/// The replicated rules that are particular to a collection.
///
/// Rejections are stored for retries, so their messages are part of the state that replicas compare.
pub(crate) trait Rules: Collection {
    /// Field of the operation that holds the secondary keys.
    const KEY_FIELD: &'static str;
    /// Rejection code for a secondary key that another resource has.
    const KEY_TAKEN: &'static str = code::NAME_TAKEN;

    fn name_taken(self, name: &str, holder: &str) -> String {
        format!(
            "the {} \"{holder}\" has the name \"{name}\"",
            self.kind_name()
        )
    }

    fn key_taken(self, key: &str, holder: &str) -> String {
        format!(
            "the {} \"{holder}\" is called \"{key}\" too",
            self.kind_name()
        )
    }

    fn not_found(self, id: &str) -> String {
        format!("the {} \"{id}\" does not exist", self.kind_name())
    }

    /// Returns the record to store when `record` replaces `before`, or rejects it.
    fn on_put(
        self,
        _draft: &TxnOverlay<'_>,
        _environment: &EnvironmentId,
        _before: Option<&Self::Record>,
        record: &Self::Record,
    ) -> Result<Self::Record, OpError> {
        Ok(record.clone())
    }

    /// Removes what depends on a resource that is about to be deleted, or rejects the deletion.
    fn on_delete(
        self,
        _draft: &mut TxnOverlay<'_>,
        _environment: &EnvironmentId,
        _record: &Self::Record,
    ) -> Result<(), OpError> {
        Ok(())
    }
}

/// Creates or replaces a resource.
pub(crate) fn put<C: Rules>(
    overlay: &mut TxnOverlay<'_>,
    collection: C,
    environment: &EnvironmentId,
    record: &C::Record,
) -> Result<(), OpError> {
    let (id, name) = (record.id(), record.name());
    check_id("record.id", id)?;
    check_text("record.name", name, NAME_BYTES_MAX)?;
    let value = collection.qualify(name);
    overlay.require_free(C::Record::NAME_INDEX, environment, &value, id, |holder| {
        let message = collection.name_taken(name, holder);
        reject(code::NAME_TAKEN, "record.name", message)
    })?;
    for key in record.keys().iter().filter(|key| !key.is_empty()) {
        check_text(C::KEY_FIELD, key, NAME_BYTES_MAX)?;
        let value = collection.qualify(key);
        overlay.require_free(C::Record::KEY_INDEX, environment, &value, id, |holder| {
            let message = collection.key_taken(key, holder);
            reject(C::KEY_TAKEN, C::KEY_FIELD, message)
        })?;
    }
    let before = collection.get(overlay.state(), environment, id)?;
    let before = before.map(|before| before.value);
    let record = collection.on_put(overlay, environment, before.as_ref(), record)?;
    let before = before.unwrap_or_default();
    reindex(overlay, collection, environment, id, &before, &record);
    Ok(store(overlay, collection, environment, &record)?)
}

/// Deletes a resource, which must exist.
pub(crate) fn delete<C: Rules>(
    overlay: &mut TxnOverlay<'_>,
    collection: C,
    environment: &EnvironmentId,
    id: &str,
) -> Result<(), OpError> {
    let record = require(overlay, collection, environment, id)?;
    collection.on_delete(overlay, environment, &record)?;
    let none = C::Record::default();
    reindex(overlay, collection, environment, id, &record, &none);
    let id = collection.qualify(id);
    overlay.delete_record(C::Record::KIND, environment, &id);
    overlay.changed(C::Record::KIND, environment, &id, record.name(), true);
    Ok(())
}

/// Reads a resource, and rejects the operation if it does not exist.
pub(crate) fn require<C: Rules>(
    overlay: &TxnOverlay<'_>,
    collection: C,
    environment: &EnvironmentId,
    id: &str,
) -> Result<C::Record, OpError> {
    match collection.get(overlay.state(), environment, id)? {
        Some(found) => Ok(found.value),
        None => Err(reject(code::NOT_FOUND, "id", collection.not_found(id))),
    }
}

/// Stores a record whose name and keys are already indexed, and records the event.
pub(crate) fn store<C: Collection>(
    draft: &mut TxnOverlay<'_>,
    collection: C,
    environment: &EnvironmentId,
    record: &C::Record,
) -> Result<(), ReadError> {
    let id = collection.qualify(record.id());
    draft.put_record(environment, &id, record)?;
    draft.changed(C::Record::KIND, environment, &id, record.name(), false);
    Ok(())
}

fn reindex<C: Collection>(
    draft: &mut TxnOverlay<'_>,
    collection: C,
    environment: &EnvironmentId,
    id: &str,
    before: &C::Record,
    after: &C::Record,
) {
    let entry = |text: &str| (!text.is_empty()).then(|| collection.qualify(text));
    let (old, new) = (entry(before.name()), entry(after.name()));
    draft.reindex(C::Record::NAME_INDEX, environment, id, &old, &new);
    let [old, new]: [Vec<String>; 2] =
        [before, after].map(|record| record.keys().iter().filter_map(|key| entry(key)).collect());
    draft.reindex(C::Record::KEY_INDEX, environment, id, &old, &new);
}
