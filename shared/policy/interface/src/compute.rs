//! Long work, which must not block the thread of a worker.
//!
//! What only computes goes to the threads of [`Compute`]. A step that also waits, such as for an answer over HTTP, goes to a
//! [`SlowLane`], which has services of its own: those of the worker cannot leave its thread.

use std::fmt;
use std::pin::pin;
use std::rc::Rc;

use futures::channel::oneshot;
use futures::future::{Either, select};
use http::StatusCode;
use tidegate_expression::{Evaluation, Needs};

use crate::kind::BoxFuture;
use crate::outcome::Failure;
use crate::services::{Overloaded, Services};

/// Longest text that a worker processes itself, in bytes.
const SMALL_BYTES_MAX: usize = 64 * 1024;

/// Work for another thread.
pub type Job = Box<dyn FnOnce() + Send>;

/// Runs work on threads of its own. Implementations bound how much of it waits.
pub trait Compute: fmt::Debug + Send + Sync {
    /// Runs `job` as soon as a thread is free.
    ///
    /// # Errors
    /// Refuses the job when too many are waiting.
    fn run(&self, job: Job) -> Result<(), Overloaded>;
}

/// A task for a slow lane. It gets the services of that lane.
pub type LaneTask = Box<dyn FnOnce(Rc<Services>) -> BoxFuture<'static, ()> + Send>;

/// Runs steps that wait and may also compute for long, on a thread beside the worker's. They delay only each other.
pub trait SlowLane: fmt::Debug {
    /// Runs `task` concurrently with others.
    ///
    /// # Errors
    /// Refuses the task when too many are running.
    fn run(&self, task: LaneTask) -> Result<(), Overloaded>;
}

/// How much work something is, as far as that is known beforehand.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effort {
    /// So little that a worker does it itself.
    Small,
    /// More than that, or unknown.
    Large,
}

impl Effort {
    /// The effort of work that is linear in a text of so many bytes.
    #[must_use]
    pub fn on(bytes: usize) -> Self {
        if bytes <= SMALL_BYTES_MAX {
            Self::Small
        } else {
            Self::Large
        }
    }

    /// The effort of evaluating expressions that read so many bytes.
    #[must_use]
    pub fn of(needs: Needs, bytes: usize) -> Self {
        match needs.evaluation {
            Evaluation::Instant | Evaluation::Linear => Self::on(bytes),
            Evaluation::Searching => Self::Large,
        }
    }
}

/// Why work has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unfinished {
    /// It was not started.
    #[error("too much work is waiting")]
    Overloaded,
    /// It panicked.
    #[error("the work failed")]
    Failed,
}

impl From<Overloaded> for Unfinished {
    fn from(_refused: Overloaded) -> Self {
        Self::Overloaded
    }
}

/// An internal error: the client did nothing wrong.
impl From<Unfinished> for Box<Failure> {
    fn from(unfinished: Unfinished) -> Self {
        let failure = Failure::new(StatusCode::INTERNAL_SERVER_ERROR);
        let failure = failure.with_message("Internal Server Error");
        Self::new(failure.with_cause(unfinished))
    }
}

impl Services {
    /// Does small work at once and large work on another thread, as [`Services::compute`] does.
    ///
    /// `shared` is what all threads use, such as a schema in an `Arc`. It is cloned only for another thread, because workers
    /// contend for its reference count.
    ///
    /// # Errors
    /// [`Unfinished`] if there is no result.
    pub async fn work<S: Clone + Send + 'static, T: Send + 'static>(
        &self,
        effort: Effort,
        shared: &S,
        work: impl FnOnce(&S) -> T + Send + 'static,
    ) -> Result<T, Unfinished> {
        if effort == Effort::Small {
            return Ok(work(shared));
        }
        let shared = shared.clone();
        self.compute(move || work(&shared)).await
    }

    /// Computes a value on another thread. Dropping the future cancels work that has not started; work that has started
    /// runs to its end, so it has to bound itself.
    ///
    /// # Errors
    /// [`Unfinished`] if there is no result.
    pub async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Unfinished> {
        value_of(&*self.compute, work).await
    }

    /// As [`Services::compute`], for scripts of users.
    ///
    /// # Errors
    /// [`Unfinished`] if there is no result.
    pub async fn run_script<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Unfinished> {
        value_of(&*self.scripts, work).await
    }
}

async fn value_of<T: Send + 'static>(
    threads: &dyn Compute,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Unfinished> {
    let (sender, value) = oneshot::channel();
    threads.run(Box::new(move || {
        if !sender.is_canceled() {
            // The receiver may be gone by now.
            let _ = sender.send(work());
        }
    }))?;
    value.await.map_err(|_dropped| Unfinished::Failed)
}

/// Runs something in a slow lane. Dropping the future cancels it.
pub(crate) async fn run_in<T: Send + 'static, F: Future<Output = T> + 'static>(
    lane: &dyn SlowLane,
    work: impl FnOnce(Rc<Services>) -> F + Send + 'static,
) -> Result<T, Unfinished> {
    let (mut sender, value) = oneshot::channel();
    lane.run(Box::new(move |services| {
        Box::pin(async move {
            let working = pin!(work(services));
            let value = match select(working, sender.cancellation()).await {
                Either::Left((value, _)) => value,
                Either::Right(_) => return,
            };
            // The receiver may be gone by now.
            let _ = sender.send(value);
        })
    }))?;
    value.await.map_err(|_dropped| Unfinished::Failed)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::executor::block_on;

    use super::*;
    use crate::testing::{Busy, services};

    #[test]
    fn small_work_is_done_at_once_and_counts_no_references() {
        let mut services = services();
        services.compute = Arc::new(Busy);
        let shared = Arc::new(());
        let work = |bytes| {
            let working = services.work(Effort::on(bytes), &shared, Arc::strong_count);
            block_on(working)
        };
        assert_eq!(work(SMALL_BYTES_MAX), Ok(1));
        assert_eq!(work(SMALL_BYTES_MAX + 1), Err(Unfinished::Overloaded));
    }
}
