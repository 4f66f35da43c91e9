//! Deduplication: results of recent transactions by idempotency key.

use bytes::Bytes;
use prost::Message as _;

use crate::{
    ReadError, Reply, StateReader, Table, Txn, bounded_log::BoundedLog, code, key, stored_message,
    txn_overlay::TxnOverlay,
};

/// Longest idempotency key, in bytes.
const KEY_BYTES_MAX: usize = 256;

/// The record stored for one key.
#[derive(Clone, PartialEq, Eq, prost::Message)]
struct IdempotencyRecord {
    #[prost(bytes = "bytes", tag = "1")]
    body_digest: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    reply: Bytes,
}

/// Returns the reply for a transaction that must not run: a duplicate, or a key reused for another
/// request.
///
/// With a request digest the operations of `txn` are ignored, so a proposer can check before it
/// builds them.
///
/// # Errors
/// When the state is unreadable.
pub fn recall(reader: &dyn StateReader, txn: &Txn) -> Result<Option<Reply>, ReadError> {
    if txn.idempotency_key.is_empty() {
        return Ok(None);
    }
    if txn.idempotency_key.len() > KEY_BYTES_MAX {
        return Ok(Some(rejected(code::INVALID, "longer than 256 bytes")));
    }
    let key = key::idempotency_record(&txn.idempotency_key);
    let Some(bytes) = reader.get(Table::Idempotency, &key)? else {
        return Ok(None);
    };
    let corrupt =
        |error: &dyn std::error::Error| ReadError::corrupt(Table::Idempotency, error.to_string());
    let record = IdempotencyRecord::decode(bytes).map_err(|error| corrupt(&error))?;
    if record.body_digest != txn.body_digest().as_slice() {
        let message = stored_message::IDEMPOTENCY_KEY_REUSED;
        return Ok(Some(rejected(code::IDEMPOTENCY_KEY_REUSED, message)));
    }
    let reply = Reply::decode(&record.reply).map_err(|error| corrupt(&error))?;
    Ok(Some(match reply {
        Reply::Done {
            revision,
            numbers,
            response,
            ..
        } => Reply::Done {
            revision,
            numbers,
            duplicate: true,
            response,
        },
        other @ (Reply::Conflict { .. } | Reply::Rejected { .. }) => other,
    }))
}

/// Stores the reply under the transaction's key and prunes the oldest records beyond the limit.
pub(crate) fn store(
    overlay: &mut TxnOverlay<'_>,
    txn: &Txn,
    reply: &Reply,
) -> Result<(), ReadError> {
    if txn.idempotency_key.is_empty() {
        return Ok(());
    }
    let record = IdempotencyRecord {
        body_digest: Bytes::copy_from_slice(&txn.body_digest()),
        reply: reply.encode().into(),
    };
    let key = key::idempotency_record(&txn.idempotency_key);
    overlay.write(Table::Idempotency, key, Some(record.encode_to_vec().into()));
    let log = BoundedLog {
        name: "idempotency",
        table: Table::Idempotency,
        prefix: key::IDEMPOTENCY_ORDER_PREFIX,
        keep: overlay.bounds.idempotency_records,
    };
    let order = key::idempotency_order(overlay.index);
    let pruned = log.append(overlay, vec![(order, txn.idempotency_key.clone().into())])?;
    for (_, idempotency_key) in pruned {
        let idempotency_key = String::from_utf8_lossy(&idempotency_key);
        overlay.write(
            Table::Idempotency,
            key::idempotency_record(&idempotency_key),
            None,
        );
    }
    Ok(())
}

fn rejected(code: &str, message: &str) -> Reply {
    Reply::Rejected {
        code: code.to_owned(),
        message: message.to_owned(),
        path: "idempotency_key".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MemoryState, apply, op::PutEnvironment};

    #[test]
    fn recalls_reply_by_request_digest() {
        let mut state = MemoryState::new();
        let txn_with_key = |key: &str, digest: &'static [u8]| Txn {
            idempotency_key: key.to_owned(),
            request_digest: Bytes::from_static(digest),
            actor: "somebody".to_owned(),
            ..Txn::default()
        };
        assert_eq!(recall(&state, &txn_with_key("k", b"d")).unwrap(), None);
        let put = PutEnvironment {
            id: "DEFAULT".into(),
            api_key_pepper: Bytes::from_static(&[7; 32]),
        };
        let decided = Txn {
            ops: vec![put.into()],
            response: Bytes::from_static(b"made"),
            ..txn_with_key("k", b"d")
        };
        state.commit(apply(&state, 9, &decided).unwrap().writes);

        let again = recall(&state, &txn_with_key("k", b"d")).unwrap();
        let first = Reply::Done {
            revision: 9,
            numbers: Vec::new(),
            duplicate: true,
            response: Bytes::from_static(b"made"),
        };
        assert_eq!(again, Some(first));
        let other = recall(&state, &txn_with_key("k", b"other")).unwrap();
        assert!(matches!(other, Some(Reply::Rejected { .. })), "{other:?}");
        assert_eq!(recall(&state, &txn_with_key("l", b"d")).unwrap(), None);
    }
}
