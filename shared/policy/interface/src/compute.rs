//! Offloading of long-running work, which must not block a worker thread.
//!
//! Pure computation goes to the [`Compute`] threads. A step that also waits, for example for an
//! HTTP response, goes to a [`SlowLane`], which has its own services because the worker's cannot
//! leave its thread.

use std::{fmt, pin::pin, rc::Rc, sync::Arc};

use futures::{
    channel::oneshot,
    future::{Either, select},
};
use http::StatusCode;
use tidegate_expression::{EvalCost, Requirements};

use crate::{
    budget::{ApiShares, Resource, Shed},
    future::BoxFuture,
    outcome::Failure,
    services::Services,
};

/// Maximum size of input that a worker processes inline, in bytes.
const SMALL_BYTES_MAX: usize = 64 * 1024;

/// Work for another thread.
pub type Job = Box<dyn FnOnce() + Send>;

/// The script that a job belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub struct ScriptId(pub u64);

/// Whose job it is.
#[derive(Clone, Debug, Default)]
pub struct JobOwner {
    /// The ID of the API.
    pub api: Arc<str>,
    /// The script, if the job runs one.
    pub script: Option<ScriptId>,
    /// Whether the owner has already waited for this work.
    pub admission: Admission,
}

/// How a job enters the queue of a thread pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Admission {
    /// It goes last, and is shed at a limit.
    #[default]
    New,
    /// It replaces an admitted job whose work a batch took and did not finish. It goes first among the jobs of its script, and
    /// no limit sheds it.
    Requeued,
}

/// A thread pool. Implementations bound their queue.
pub trait Compute: fmt::Debug + Send + Sync {
    /// Runs `job` as soon as a thread is free.
    ///
    /// # Errors
    /// Rejects the job if the queue is full.
    fn run(&self, job: Job) -> Result<(), Overloaded>;

    /// Runs a job of an API. APIs take turns, as do the scripts of one API, so that the many jobs of one neither delay nor
    /// displace those of another.
    ///
    /// # Errors
    /// Rejects the job if the queue is full.
    fn run_for(&self, _owner: JobOwner, job: Job) -> Result<(), Overloaded> {
        self.run(job)
    }
}

/// A task for a slow lane. It gets the services of that lane.
pub type LaneTask = Box<dyn FnOnce(Rc<Services>) -> BoxFuture<'static, ()> + Send>;

/// Runs steps that both wait and compute for a long time, on a separate thread, where they delay
/// only each other.
pub trait SlowLane: fmt::Debug {
    /// Runs `task` concurrently with others.
    ///
    /// # Errors
    /// The lane cannot be started.
    fn run(&self, task: LaneTask) -> Result<(), Overloaded>;
}

/// Estimated cost of a piece of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CostEstimate {
    /// Small enough to run inline on the worker.
    Small,
    /// Large or unknown, so it is offloaded.
    Large,
}

impl CostEstimate {
    /// Estimates work that is linear in `bytes`.
    #[must_use]
    pub fn for_bytes(bytes: usize) -> Self {
        if bytes <= SMALL_BYTES_MAX {
            Self::Small
        } else {
            Self::Large
        }
    }

    /// Estimates the evaluation of expressions that read `bytes` bytes.
    #[must_use]
    pub fn for_expressions(needs: Requirements, bytes: usize) -> Self {
        match needs.cost {
            EvalCost::Negligible | EvalCost::Linear => Self::for_bytes(bytes),
            EvalCost::Superlinear => Self::Large,
        }
    }
}

/// Why offloaded work produced no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OffloadError {
    /// It was shed, so it never started.
    #[error(transparent)]
    Overloaded(#[from] Shed),
    /// It panicked.
    #[error("offloaded work panicked")]
    Failed,
}

/// The client did nothing wrong.
impl From<OffloadError> for Box<Failure> {
    fn from(error: OffloadError) -> Self {
        if let OffloadError::Overloaded(shed) = error {
            return shed.into();
        }
        let failure = Failure::new(StatusCode::INTERNAL_SERVER_ERROR);
        let failure = failure.with_message("Internal Server Error");
        Self::new(failure.with_cause(error))
    }
}

impl Services {
    /// Runs small work inline and offloads large work with [`Services::compute`].
    ///
    /// `shared` is data used by all threads, such as a schema in an `Arc`. It is cloned only when
    /// offloading, because workers contend for its reference count.
    ///
    /// # Errors
    /// Returns [`OffloadError`] if the work was rejected or panicked.
    pub async fn run_or_offload<S: Clone + Send + 'static, T: Send + 'static>(
        &self,
        effort: CostEstimate,
        shared: &S,
        work: impl FnOnce(&S) -> T + Send + 'static,
    ) -> Result<T, OffloadError> {
        if effort == CostEstimate::Small {
            return Ok(work(shared));
        }
        let shared = shared.clone();
        self.compute(move || work(&shared)).await
    }

    /// Computes a value on another thread. Dropping the future cancels work that has not started.
    /// Started work runs to completion, so it must bound itself.
    ///
    /// # Errors
    /// Returns [`OffloadError`] if the work was rejected or panicked.
    pub async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, OffloadError> {
        self.offload(&*self.compute, None, Admission::New, work)
            .await
    }

    /// Like [`Services::compute`], but on the threads for user scripts of this cost.
    ///
    /// # Errors
    /// Returns [`OffloadError`] if the work was rejected or panicked.
    pub async fn run_script<T: Send + 'static>(
        &self,
        script: ScriptId,
        effort: CostEstimate,
        admission: Admission,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, OffloadError> {
        let threads = match effort {
            CostEstimate::Small => &self.scripts,
            CostEstimate::Large => &self.slow_scripts,
        };
        self.offload(&**threads, Some(script), admission, work)
            .await
    }

    fn offload<T: Send + 'static>(
        &self,
        threads: &dyn Compute,
        script: Option<ScriptId>,
        admission: Admission,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, OffloadError>> {
        let (sender, value) = oneshot::channel();
        let submitted = (admission == Admission::New)
            .then(|| self.shares.acquire(Resource::ComputeJobs, 1))
            .transpose()
            .and_then(|permit| {
                let job = Box::new(move || {
                    if !sender.is_canceled() {
                        // The receiver may be gone by now.
                        let _ = sender.send(work());
                    }
                    drop(permit);
                });
                let api = Arc::clone(self.shares.api());
                let owner = JobOwner {
                    api,
                    script,
                    admission,
                };
                let queued = threads.run_for(owner, job);
                queued.map_err(|Overloaded| self.shares.shed(Resource::ComputeJobs))
            });
        async move {
            submitted?;
            value.await.map_err(|_dropped| OffloadError::Failed)
        }
    }
}

/// Runs a future in a slow lane. Dropping the returned future cancels it.
pub(crate) async fn run_in_lane<T: Send + 'static, F: Future<Output = T> + 'static>(
    lane: &dyn SlowLane,
    shares: &ApiShares,
    work: impl FnOnce(Services) -> F + Send + 'static,
) -> Result<T, OffloadError> {
    let (mut sender, value) = oneshot::channel();
    let permit = shares.acquire(Resource::SlowSteps, 1)?;
    lane.run(Box::new(move |services| {
        Box::pin(async move {
            let working = pin!(work(services.for_api(permit.shares().api())));
            let value = match select(working, sender.cancellation()).await {
                Either::Left((value, _)) => value,
                Either::Right(_) => return,
            };
            // The receiver may be gone by now.
            let _ = sender.send(value);
        })
    }))
    .map_err(|Overloaded| shares.shed(Resource::SlowSteps))?;
    value.await.map_err(|_dropped| OffloadError::Failed)
}

/// Too much background work is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("too many background tasks")]
pub struct Overloaded;

#[cfg(test)]
mod tests {

    use futures::executor::block_on;

    use super::*;
    use crate::testing::{Busy, services};

    #[test]
    fn small_work_runs_inline_without_cloning() {
        let mut services = services();
        services.compute = Arc::new(Busy);
        let shared = Arc::new(());
        let work = |bytes| {
            let working =
                services.run_or_offload(CostEstimate::for_bytes(bytes), &shared, Arc::strong_count);
            block_on(working)
        };
        assert_eq!(work(SMALL_BYTES_MAX), Ok(1));
        assert_eq!(
            work(SMALL_BYTES_MAX + 1),
            Err(Shed(Resource::ComputeJobs).into())
        );
    }
}
