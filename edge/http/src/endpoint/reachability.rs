//! Remembers that an endpoint accepts no connection, so that few requests wait for it and its API's health reports it.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use tidegate_edge_core::clock::now_ms;
use tidegate_edge_transport::upstream::UpstreamError;

/// The time between two requests that wait for an endpoint although others exist.
const SKIP_MS: u64 = 10_000;

/// How long a failure is reported if no further request tries the endpoint.
const REPORT_MS: u64 = 300_000;

/// The result of the last attempt to connect. Both times are 0 after a success.
#[derive(Debug, Default)]
pub(crate) struct Reachability {
    failed_ms: AtomicU64,
    /// Only a timeout sets it, because a refused connection costs no time.
    skipped_until_ms: AtomicU64,
}

impl Reachability {
    /// Whether a request should prefer another endpoint. After `false`, it must try this one and [record](Self::record) the result.
    #[inline]
    pub(crate) fn is_skipped(&self) -> bool {
        let until_ms = self.skipped_until_ms.load(Relaxed);
        until_ms != 0 && self.is_skipped_at(until_ms, now_ms())
    }

    fn is_skipped_at(&self, until_ms: u64, now_ms: u64) -> bool {
        now_ms < until_ms
            || self
                .skipped_until_ms
                .compare_exchange(until_ms, now_ms + SKIP_MS, Relaxed, Relaxed)
                .is_err()
    }

    /// Whether the last attempt is recent, and got no connection.
    pub(crate) fn has_failed(&self) -> bool {
        now_ms().saturating_sub(self.failed_ms.load(Relaxed)) < REPORT_MS
    }

    /// Takes the error of a call, if it had one.
    #[inline]
    pub(crate) fn record(&self, error: Option<&UpstreamError>) {
        let (failed_ms, skipped_until_ms) = match error {
            Some(UpstreamError::Shed(_)) => return,
            Some(error) if error.is_connect_failure() => (
                now_ms(),
                if error.is_timeout() {
                    now_ms() + SKIP_MS
                } else {
                    0
                },
            ),
            // Workers share these, so the usual case must not write.
            _ if self.failed_ms.load(Relaxed) == 0 => return,
            _ => (0, 0),
        };
        self.failed_ms.store(failed_ms, Relaxed);
        self.skipped_until_ms.store(skipped_until_ms, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_request_tries_again_and_its_success_ends_the_failure() {
        let endpoint = Reachability::default();
        assert!(!endpoint.has_failed());
        endpoint.record(Some(&UpstreamError::Connect(
            std::io::ErrorKind::ConnectionRefused.into(),
        )));
        assert!(endpoint.has_failed() && !endpoint.is_skipped());
        endpoint.skipped_until_ms.store(100, Relaxed);
        let is_skipped_at =
            |now_ms| endpoint.is_skipped_at(endpoint.skipped_until_ms.load(Relaxed), now_ms);
        assert_eq!([99, 100, 101].map(is_skipped_at), [true, false, true]);
        endpoint.record(None);
        assert!(!endpoint.has_failed() && !endpoint.is_skipped());
    }
}
