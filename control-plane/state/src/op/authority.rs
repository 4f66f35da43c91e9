//! Cluster keys: CAs and manifest signing keys. Private parts are opaque here.

use crate::{
    AuthorityRecord, EnvironmentId, ResourceKind, SigningKeyRecord, code, key, query,
    rejection::{OpError, check_id, reject},
    txn_overlay::TxnOverlay,
};

/// Maximum CAs retained. The certificates of older ones expired long ago.
const AUTHORITIES_MAX: usize = 8;
/// Signing keys kept.
const SIGNING_KEYS_MAX: usize = 64;
/// Largest certificate, and largest private part, in bytes.
const PART_BYTES_MAX: usize = 8 * 1024;

/// Adds the next CA, which becomes the issuer. The previous one is trusted for a limited time.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct PutAuthority {
    /// The authority, with the number after the highest.
    #[prost(message, required, tag = "1")]
    pub record: AuthorityRecord,
    /// When the previous CA stops being trusted, in milliseconds since the Unix epoch. Ignored for
    /// the first CA.
    #[prost(uint64, tag = "2")]
    pub predecessor_until_ms: u64,
}

/// Stores a new signing key. It is used once a keyset lists it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct PutSigningKey {
    /// The key.
    #[prost(message, required, tag = "1")]
    pub record: SigningKeyRecord,
    /// IDs of keys that no keyset needs any more; unknown ones are ignored.
    #[prost(string, repeated, tag = "2")]
    pub removed_ids: Vec<String>,
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutAuthority) -> Result<(), OpError> {
    let record = &op.record;
    let existing = query::authorities(overlay.state())?;
    let newest = existing.last();
    if record.number != newest.map_or(1, |newest| newest.number.saturating_add(1)) {
        let message = "expected the number after the highest one";
        return Err(reject(code::OUT_OF_SEQUENCE, "record.number", message));
    }
    check_part("record.certificate", &record.certificate)?;
    check_part("record.key", &record.key)?;
    if newest.is_some() {
        check_part("record.cross_certificate", &record.cross_certificate)?;
    }
    if record.trusted_until_ms.is_some() {
        let message = "the newest authority is trusted without end";
        return Err(reject(code::INVALID, "record.trusted_until_ms", message));
    }
    if let Some(newest) = newest {
        let replaced = AuthorityRecord {
            // The key is never needed again, and an erased key cannot be stolen.
            key: bytes::Bytes::new(),
            trusted_until_ms: Some(op.predecessor_until_ms),
            ..newest.clone()
        };
        overlay.put_record(
            EnvironmentId::NONE,
            &key::authority_id(newest.number),
            &replaced,
        )?;
    }
    let surplus = (existing.len() + 1).saturating_sub(AUTHORITIES_MAX);
    for old in existing.iter().take(surplus) {
        overlay.delete_record(
            ResourceKind::Authority,
            EnvironmentId::NONE,
            &key::authority_id(old.number),
        );
    }
    let id = key::authority_id(record.number);
    overlay.put_record(EnvironmentId::NONE, &id, record)?;
    overlay.changed(ResourceKind::Authority, EnvironmentId::NONE, &id, "", false);
    Ok(())
}

pub(super) fn put_signing_key(
    overlay: &mut TxnOverlay<'_>,
    op: &PutSigningKey,
) -> Result<(), OpError> {
    let record = &op.record;
    check_id("record.id", &record.id)?;
    check_part("record.key", &record.key)?;
    for id in op.removed_ids.iter().filter(|id| **id != record.id) {
        overlay.delete_record(ResourceKind::SigningKey, EnvironmentId::NONE, id);
    }
    let existing = query::resources::<SigningKeyRecord>(
        overlay.state(),
        EnvironmentId::NONE,
        None,
        query::PAGE_MAX,
    )?;
    match existing.items.iter().find(|key| key.value.id == record.id) {
        Some(same) if same.value == *record => return Ok(()),
        Some(_) => {
            let message = "another private key has the id";
            return Err(reject(code::IMMUTABLE, "record.key", message));
        }
        None if existing.items.len() >= SIGNING_KEYS_MAX => {
            let message = format!("more than {SIGNING_KEYS_MAX} signing keys");
            return Err(reject(code::LIMIT, "record", message));
        }
        None => {}
    }
    overlay.put_record(EnvironmentId::NONE, &record.id, record)?;
    overlay.changed(
        ResourceKind::SigningKey,
        EnvironmentId::NONE,
        &record.id,
        "",
        false,
    );
    Ok(())
}

fn check_part(field: &str, bytes: &[u8]) -> Result<(), OpError> {
    if bytes.is_empty() || bytes.len() > PART_BYTES_MAX {
        let message = format!("expected 1 to {PART_BYTES_MAX} bytes");
        return Err(reject(code::INVALID, field, message));
    }
    Ok(())
}
