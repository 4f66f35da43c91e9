//! Hook through which a simulation runs several processes on one thread.
//!
//! Code that spawns its tasks with [`crate::tasks`] runs unchanged on tokio in production and in a
//! seed-determined order in a simulation.

use std::{cell::RefCell, mem::DropGuard, sync::Arc};

use futures::future::BoxFuture;

/// A simulated process, which owns its tasks and its random number generator.
pub trait Process: Send + Sync {
    /// Spawns a task in this process.
    fn spawn(&self, task: BoxFuture<'static, ()>);

    /// The next random number.
    fn random(&self) -> u64;
}

thread_local! {
    static CURRENT: RefCell<Option<Arc<dyn Process>>> = const { RefCell::new(None) };
}

/// The simulated process that runs on this thread now; none outside of simulations.
#[must_use]
pub fn current() -> Option<Arc<dyn Process>> {
    CURRENT.with_borrow(Clone::clone)
}

/// Runs `run` as a part of `process`.
pub fn within<T>(process: &Arc<dyn Process>, run: impl FnOnce() -> T) -> T {
    let previous = CURRENT.replace(Some(Arc::clone(process)));
    let _restore = DropGuard::new(previous, |previous| CURRENT.set(previous));
    run()
}
