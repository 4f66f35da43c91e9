//! Idempotency keys of write requests.

/// Returns a new idempotency key, so that a retried write is applied once.
pub(super) fn idempotency_key() -> String {
    uuid::Uuid::new_v4().to_string()
}
