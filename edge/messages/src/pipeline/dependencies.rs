//! Tells a step that fails because something it needs is unavailable from one that fails on its message.
//!
//! Policies give both the same status. Watching their services covers every policy, and the calls of scripts too.

use std::{
    cell::Cell,
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use bytes::Bytes;
use http::{Response, StatusCode};
use tidegate_policy::{
    BoxFuture, CallError, Compute, Failure, HttpClient, Job, JobOwner, OutboundCall, Overloaded,
    Services, budget::Resource,
};

/// The services of one subscription's steps.
pub(super) struct Dependencies {
    pub(super) services: Services,
    was_unavailable: Arc<AtomicBool>,
    /// [`Self::shed_jobs`] before the current message.
    shed_before: Cell<u64>,
}

#[derive(Debug)]
struct Watched<T> {
    inner: T,
    was_unavailable: Arc<AtomicBool>,
}

impl Dependencies {
    pub(super) fn watch(services: &Services) -> Self {
        let flag = Arc::<AtomicBool>::default();
        let threads = |inner: &Arc<dyn Compute>| {
            Arc::new(Watched {
                inner: Arc::clone(inner),
                was_unavailable: Arc::clone(&flag),
            })
        };
        let services = Services {
            http: Rc::new(Watched {
                inner: Rc::clone(&services.http),
                was_unavailable: Arc::clone(&flag),
            }),
            compute: threads(&services.compute),
            scripts: threads(&services.scripts),
            slow_scripts: threads(&services.slow_scripts),
            ..services.clone()
        };
        Self {
            services,
            was_unavailable: flag,
            shed_before: Cell::default(),
        }
    }

    /// Call before the steps of each message.
    pub(super) fn begin(&self) {
        self.shed_before.set(self.shed_jobs());
    }

    /// Returns how many jobs of the API were shed. They reach no service that is watched.
    fn shed_jobs(&self) -> u64 {
        let shares = &self.services.shares;
        shares.shed_count(Resource::ComputeJobs) + shares.shed_count(Resource::SlowSteps)
    }

    /// Call after the steps of each message. Marks their failure, if any, as temporary if they may pass the same message later.
    pub(super) fn classify(&self, failure: Option<&mut Failure>) {
        let was_unavailable = self.was_unavailable.swap(false, Relaxed);
        if let Some(failure) = failure {
            failure.is_temporary |= was_unavailable
                || self.shed_jobs() != self.shed_before.get()
                || matches!(failure.status.as_u16(), 429 | 502..=504);
        }
    }
}

/// Whether a status says nothing about the request. Rejected credentials are an outage until they are renewed.
fn is_outage(status: StatusCode) -> bool {
    status.is_server_error() || matches!(status.as_u16(), 401 | 403 | 408 | 425 | 429)
}

impl HttpClient for Watched<Rc<dyn HttpClient>> {
    fn send(&self, call: OutboundCall) -> BoxFuture<'_, Result<Response<Bytes>, CallError>> {
        Box::pin(async move {
            let response = self.inner.send(call).await;
            self.was_unavailable.fetch_or(
                response
                    .as_ref()
                    .map_or(true, |response| is_outage(response.status())),
                Relaxed,
            );
            response
        })
    }
}

impl Compute for Watched<Arc<dyn Compute>> {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        self.inner
            .run(job)
            .inspect_err(|_| self.was_unavailable.store(true, Relaxed))
    }

    fn run_for(&self, owner: JobOwner, job: Job) -> Result<(), Overloaded> {
        self.inner
            .run_for(owner, job)
            .inspect_err(|_| self.was_unavailable.store(true, Relaxed))
    }
}
