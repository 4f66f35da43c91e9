//! Appends to the audit log, and prunes it.

use bytes::Bytes;
use prost::Message as _;

use crate::{
    ReadError, Table,
    audit::{
        AuditEntry, AuditRecord, Head, StoredRecord, actor_bytes, actor_key, chain, index_keys,
        record_key,
    },
    bounds::PRUNE_BATCH,
    txn_overlay::TxnOverlay,
};

/// Adds one record per entry, with the time, actor and revision of the transaction. Then deletes
/// some of the oldest records that are beyond the retention.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct AppendAudit {
    /// What the transaction changes.
    #[prost(message, repeated, tag = "1")]
    pub entries: Vec<AuditEntry>,
    /// Whether the actor is a user.
    #[prost(bool, tag = "2")]
    pub is_user: bool,
    /// The actor's token.
    #[prost(string, tag = "3")]
    pub token_id: String,
    /// Age at which records are deleted, in milliseconds.
    #[prost(uint64, tag = "4")]
    pub retention_ms: u64,
    /// Total size of the records above which the oldest are deleted.
    #[prost(uint64, tag = "5")]
    pub bytes_max: u64,
    /// Whether the size of these records counts for their actor instead of for `bytes_max`, so that they push out no
    /// others.
    #[prost(bool, tag = "6")]
    pub is_charged_to_actor: bool,
}

pub(super) fn append(overlay: &mut TxnOverlay<'_>, op: &AppendAudit) -> Result<(), ReadError> {
    let mut head = Head::read(overlay.state())?;
    let earlier = head.last;
    for entry in &op.entries {
        let record = AuditRecord {
            revision: overlay.index,
            time_ms: overlay.time_ms,
            actor: overlay.actor.to_owned(),
            is_user: op.is_user,
            token_id: op.token_id.clone(),
            entry: entry.clone(),
            is_charged_to_actor: op.is_charged_to_actor,
        };
        head.last += 1;
        let content = record.encode_to_vec();
        head.last_hash = Bytes::copy_from_slice(&chain(&head.last_hash, head.last, &content));
        account(overlay, &mut head, &record, |bytes| bytes + size(&content))?;
        let value = [&head.last_hash[..], &content].concat();
        overlay.write(Table::Meta, record_key(head.last), Some(value.into()));
        for key in index_keys(entry, head.last) {
            overlay.write(Table::Index, key, Some(Bytes::new()));
        }
    }
    // The records of this transaction stay, whatever the limits.
    let prunable = earlier.min(head.pruned + (head.last - earlier) + PRUNE_BATCH);
    let expired_before = overlay.time_ms.saturating_sub(op.retention_ms);
    while head.pruned < prunable && (head.bytes > op.bytes_max || head.oldest_ms < expired_before) {
        // A record that was tampered with stays, for verification to report it.
        let Ok(oldest) = StoredRecord::read(overlay.state(), head.pruned + 1)? else {
            break;
        };
        head.oldest_ms = oldest.record.time_ms;
        if head.bytes <= op.bytes_max && head.oldest_ms >= expired_before {
            break;
        }
        overlay.write(Table::Meta, record_key(oldest.sequence), None);
        for key in index_keys(&oldest.record.entry, oldest.sequence) {
            overlay.write(Table::Index, key, None);
        }
        account(overlay, &mut head, &oldest.record, |bytes| {
            bytes.saturating_sub(size(&oldest.content))
        })?;
        (head.pruned, head.pruned_hash) = (oldest.sequence, oldest.hash);
    }
    overlay.write(
        Table::Meta,
        Bytes::from_static(Head::KEY),
        Some(head.encode_to_vec().into()),
    );
    Ok(())
}

/// Changes the total that the size of `record` counts for.
fn account(
    overlay: &mut TxnOverlay<'_>,
    head: &mut Head,
    record: &AuditRecord,
    change: impl FnOnce(u64) -> u64,
) -> Result<(), ReadError> {
    if record.is_charged_to_actor {
        let bytes = change(actor_bytes(overlay.state(), &record.actor)?);
        let value = (bytes > 0).then(|| Bytes::copy_from_slice(&bytes.to_be_bytes()));
        overlay.write(Table::Meta, actor_key(&record.actor), value);
    } else {
        head.bytes = change(head.bytes);
    }
    Ok(())
}

fn size(content: &[u8]) -> u64 {
    u64::try_from(content.len()).unwrap_or(u64::MAX)
}
