//! Idempotency keys of write requests.

/// A key under which a retried write happens once.
pub(super) fn idempotency_key() -> String {
    uuid::Uuid::new_v4().to_string()
}
