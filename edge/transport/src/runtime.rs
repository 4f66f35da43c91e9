//! The single-threaded runtime on which a worker serves its connections.

use std::{future::Future, io};

/// Runs hyper's stream tasks on the worker's own thread.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LocalExecutor;

impl<F: Future<Output: 'static> + 'static> hyper::rt::Executor<F> for LocalExecutor {
    fn execute(&self, future: F) {
        tokio::task::spawn_local(future);
    }
}

/// Maximum threads per worker for DNS lookups, the only blocking calls. A lookup that gets no
/// response holds its thread for half a minute and must not delay other lookups. Threads are
/// created on demand.
pub const BLOCKING_THREADS_MAX: usize = 64;

/// Builds the runtime of a worker thread.
///
/// # Errors
/// The operating system cannot allocate the runtime's resources.
pub fn runtime() -> io::Result<tokio::runtime::LocalRuntime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(BLOCKING_THREADS_MAX)
        .build_local(tokio::runtime::LocalOptions::default())
}
