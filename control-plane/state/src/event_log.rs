//! The stored history of changes, from which watchers resume.

use bytes::Bytes;

use crate::{
    ReadError, ResourceKind, StateReader, Table, bounded_log::BoundedLog, key,
    txn_overlay::TxnOverlay,
};

/// Stores the events of the transaction and drops the oldest beyond the bound.
pub(crate) fn record(overlay: &mut TxnOverlay<'_>) -> Result<(), ReadError> {
    let log = log(overlay.bounds.events);
    let index = overlay.index;
    let entries: Vec<_> = (0_u32..)
        // Live objects are derived from other changes and are not resources to a watcher.
        .zip(
            overlay
                .events
                .iter()
                .filter(|event| event.kind != ResourceKind::Live),
        )
        .map(|(position, event)| (key::event(index, position), event.encode()))
        .collect();
    if !entries.is_empty() {
        log.append(overlay, entries)?;
    }
    Ok(())
}

/// Returns the key of the last pruned event.
pub(crate) fn pruned_key(reader: &dyn StateReader) -> Result<Option<Bytes>, ReadError> {
    // The bound plays no part in reading.
    log(0).pruned(reader)
}

const fn log(keep: u64) -> BoundedLog {
    BoundedLog {
        name: "events",
        table: Table::Event,
        prefix: &[],
        keep,
    }
}
