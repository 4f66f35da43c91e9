//! The state that the client threads of a workload share.

use std::{
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use tidegate_sim::check::history::History;
use tonic::{Code, Status};

use super::{deployments, durability};
use crate::{
    access::{Access, is_indeterminate},
    timeline::Timeline,
};

/// Number of concurrent clients in a burst.
pub(super) const BURST_CLIENTS: u64 = 64;
/// Delay between a client's calls, which leaves CPU for the processes under test.
const CALL_INTERVAL: Duration = Duration::from_millis(15);

/// State shared by all clients of a run.
#[derive(Debug)]
pub(super) struct WorkloadState {
    pub(super) access: Access,
    pub(super) timeline: Arc<Timeline>,
    pub(super) history: History,
    /// Last value written to a register. Each value is written once.
    pub(super) values: AtomicU64,
    pub(super) durability: durability::Acknowledged,
    pub(super) deployments: deployments::Deployments,
    pub(super) is_writing: AtomicBool,
    pub(super) is_done: AtomicBool,
    pub(super) operations: AtomicU64,
    pub(super) requests: AtomicU64,
    pub(super) requests_failed: AtomicU64,
    pub(super) writes: Mutex<Writes>,
}

/// When writes were acknowledged.
#[derive(Debug)]
pub(super) struct Writes {
    pub(super) count: u64,
    pub(super) newest: Instant,
    pub(super) longest_pause: Duration,
}

impl WorkloadState {
    /// Returns true while control-plane clients should run.
    pub(super) fn is_writing(&self) -> bool {
        self.is_writing.load(Ordering::Relaxed)
    }

    /// Returns true once edge clients should stop.
    pub(super) fn is_done(&self) -> bool {
        self.is_done.load(Ordering::Relaxed)
    }

    pub(super) fn next_value(&self) -> u64 {
        self.values.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(super) async fn pause(&self) {
        tokio::time::sleep(CALL_INTERVAL).await;
    }

    pub(super) fn operation(&self) {
        self.operations.fetch_add(1, Ordering::Relaxed);
    }

    /// Records an acknowledged write.
    pub(super) fn acknowledged(&self) {
        self.operation();
        let mut writes = self.writes();
        writes.count += 1;
        writes.longest_pause = writes.longest_pause.max(writes.newest.elapsed());
        writes.newest = Instant::now();
    }

    pub(super) fn written(&self) -> u64 {
        self.writes().count
    }

    pub(super) fn writes(&self) -> MutexGuard<'_, Writes> {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a violation unless the error is explained by a fault or by a conflict between
    /// clients.
    pub(super) fn check_error(&self, what: &str, status: &Status) {
        if !is_indeterminate(status) && status.code() != Code::Aborted {
            self.violated(format!("{what} was rejected: {status}"));
        }
    }

    pub(super) fn violated(&self, what: String) {
        self.timeline.violation(what);
    }

    /// Records a failed request through an edge.
    pub(super) fn failed(&self, what: &str) {
        self.requests_failed.fetch_add(1, Ordering::Relaxed);
        self.violated(format!("a request failed at {what}"));
    }
}
