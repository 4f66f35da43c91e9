//! Timers and background tasks of a worker.

use std::time::Duration;

use tidegate_policy::{BoxFuture, Overloaded, Tasks};

/// Runs tasks on the worker's runtime; they are cancelled when it shuts down.
#[derive(Debug)]
pub(super) struct BackgroundTasks;

impl Tasks for BackgroundTasks {
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) -> Result<(), Overloaded> {
        tokio::task::spawn_local(task);
        Ok(())
    }
}
