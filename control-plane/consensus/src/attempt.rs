//! One attempt of a proposal, and the time that it has.

use std::{future::Future, time::Duration};

use bytes::Bytes;
use tokio::time::{Instant, sleep_until, timeout_at};

/// Delay before looking for the leader again.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Outcome of one attempt on one node.
#[derive(Debug)]
pub(crate) enum Attempt {
    /// Committed and applied; the encoded reply.
    Done(Bytes),
    /// This node is not the leader; carries a leader hint.
    NotLeader(Option<u64>),
    /// May or may not have happened; a retry with the same idempotency key is safe.
    Unknown(String),
    /// The leader rejects this transaction permanently.
    Rejected(String),
    /// The leader's disk is nearly full.
    DiskFull(String),
    /// The node is stopping.
    Stopped,
}

/// The output of `future`, or `None` once the deadline has passed.
pub(crate) async fn with_deadline<F: Future>(deadline: Instant, future: F) -> Option<F::Output> {
    timeout_at(deadline, future).await.ok()
}

/// Sleeps for the retry delay, but not past the deadline.
pub(crate) async fn retry_delay(deadline: Instant) {
    sleep_until(deadline.min(Instant::now() + RETRY_DELAY)).await;
}
