//! Timers and bounded background tasks of a worker.

use std::{cell::Cell, rc::Rc, time::Duration};

use tidegate_policy::{BoxFuture, Overloaded, Tasks};

/// Maximum concurrent tasks per worker. Bounds how far shadowed traffic and fire-and-forget
/// callouts pile up when their receiver is slow.
pub(super) const TASKS_MAX: usize = 1024;

/// Runs tasks on the worker's runtime; they are cancelled when it shuts down.
#[derive(Debug, Default)]
pub(super) struct BackgroundTasks {
    running: Rc<Cell<usize>>,
}

/// Counts a task as running until dropped.
struct RunningGuard(Rc<Cell<usize>>);

impl Drop for RunningGuard {
    fn drop(&mut self) {
        self.0.set(self.0.get() - 1);
    }
}

impl Tasks for BackgroundTasks {
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep(duration))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) -> Result<(), Overloaded> {
        if self.running.get() >= TASKS_MAX {
            return Err(Overloaded);
        }
        self.running.set(self.running.get() + 1);
        let counted = RunningGuard(Rc::clone(&self.running));
        tokio::task::spawn_local(async move {
            task.await;
            drop(counted);
        });
        Ok(())
    }
}
