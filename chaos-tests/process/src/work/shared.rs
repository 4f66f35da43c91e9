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

use super::{deployments, kept};
use crate::{
    access::{Access, is_open},
    story::Story,
};

/// Clients that hurry.
pub(super) const HURRIED: u64 = 64;
/// Pause of a client between two calls: leaves the processors to the programs under test.
const PAUSE: Duration = Duration::from_millis(15);

/// What all clients of a run share.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) access: Access,
    pub(super) story: Arc<Story>,
    pub(super) history: History,
    /// Values written to registers so far: each is written once.
    pub(super) values: AtomicU64,
    pub(super) kept: kept::Kept,
    pub(super) deployments: deployments::Deployments,
    pub(super) is_writing: AtomicBool,
    pub(super) is_over: AtomicBool,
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

impl Shared {
    /// True while clients of the control plane work.
    pub(super) fn is_writing(&self) -> bool {
        self.is_writing.load(Ordering::Relaxed)
    }

    /// True once clients of edges end.
    pub(super) fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }

    pub(super) fn next_value(&self) -> u64 {
        self.values.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(super) async fn pause(&self) {
        tokio::time::sleep(PAUSE).await;
    }

    pub(super) fn operation(&self) {
        self.operations.fetch_add(1, Ordering::Relaxed);
    }

    /// A write was acknowledged.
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

    /// Judges an error that ended a call: faults explain some, and clients that meet explain others.
    pub(super) fn gave_up(&self, what: &str, status: &Status) {
        if !is_open(status) && status.code() != Code::Aborted {
            self.violated(format!("{what} was refused: {status}"));
        }
    }

    pub(super) fn violated(&self, what: String) {
        self.story.violated(what);
    }

    /// A request through an edge failed.
    pub(super) fn failed(&self, what: &str) {
        self.requests_failed.fetch_add(1, Ordering::Relaxed);
        self.violated(format!("a request failed at {what}"));
    }
}
