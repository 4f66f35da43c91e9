//! The HTTP client of one worker, with a connection pool for each target.

use std::{
    cell::{Cell, RefCell},
    collections::HashMap,
    rc::{Rc, Weak},
    sync::Arc,
    time::Duration,
};

use http::header::UPGRADE;

use super::{
    error::UpstreamError,
    http1, http2,
    limit::{self, ConnectionLimit},
    metrics::PoolMetrics,
    pool::Pool,
    reply::UpstreamReply,
    resolve::Resolver,
    target::{TargetOptions, UpstreamTarget, UpstreamVersion},
};
use crate::{
    body::Body,
    message::{Request, RequestParts},
};

/// How often idle connections are looked through.
const SWEEP_EVERY: Duration = Duration::from_secs(1);

/// The same while exchanges of other workers wait for a connection.
const MAKE_ROOM_EVERY: Duration = Duration::from_millis(20);

/// The connections of one worker to all upstreams. Cheap to clone; not for other threads.
#[derive(Clone)]
pub struct UpstreamPools {
    shared: Rc<Shared>,
}

struct Shared {
    pools: RefCell<HashMap<u64, Rc<Pool>, ahash::RandomState>>,
    resolver: Rc<Resolver>,
    workers: usize,
    /// Index of this worker among them.
    worker: usize,
    /// Whether connections count apart from those of the workers.
    is_apart: bool,
    metrics: Arc<PoolMetrics>,
    is_swept: Cell<bool>,
}

impl std::fmt::Debug for UpstreamPools {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let targets = self.shared.pools.borrow().len();
        f.debug_struct("UpstreamPools")
            .field("targets", &targets)
            .finish_non_exhaustive()
    }
}

impl UpstreamPools {
    /// Makes the pools of one of `workers` workers, which share the connections that a target allows.
    pub fn new(workers: usize) -> UpstreamPools {
        Self::counted(workers, 0, Arc::default())
    }

    /// Makes the pools of the worker with index `worker`, and counts their connections in `metrics`.
    pub fn counted(workers: usize, worker: usize, metrics: Arc<PoolMetrics>) -> UpstreamPools {
        Self::make(workers, worker, false, metrics)
    }

    /// Makes pools whose connections count apart from those of the workers: a check must get through to an endpoint that
    /// is busy.
    pub fn apart() -> UpstreamPools {
        Self::make(1, 0, true, Arc::default())
    }

    fn make(
        workers: usize,
        worker: usize,
        is_apart: bool,
        metrics: Arc<PoolMetrics>,
    ) -> UpstreamPools {
        let shared = Shared {
            pools: RefCell::default(),
            resolver: Rc::default(),
            workers: workers.max(1),
            worker,
            is_apart,
            metrics,
            is_swept: Cell::new(false),
        };
        UpstreamPools {
            shared: Rc::new(shared),
        }
    }

    /// Finds the addresses of names for this worker.
    pub fn resolver(&self) -> &Rc<Resolver> {
        &self.shared.resolver
    }

    /// Sends a request and returns the response as soon as its head is there; both bodies go on streaming.
    ///
    /// `request` has the origin form as its target; `Host` is taken from its fields, or from the target. `Upgrade`
    /// in its fields asks for a switch of protocols (HTTP/1 only). Hop-by-hop fields are left out. Dropping the
    /// future or the response's body breaks the exchange off. Must be called inside the worker's local runtime.
    ///
    /// # Errors
    /// [`UpstreamError`] if no response came. Whether the upstream acted on the request is then unknown.
    pub async fn send(
        &self,
        target: &Arc<UpstreamTarget>,
        request: impl Into<Request>,
    ) -> Result<UpstreamReply, UpstreamError> {
        let Request { mut parts, body } = request.into();
        self.send_parts(target, &mut parts, body).await
    }

    /// As [`UpstreamPools::send`], of a head that stays where it is; it may be empty afterwards.
    ///
    /// # Errors
    /// As [`UpstreamPools::send`].
    pub async fn send_parts(
        &self,
        target: &Arc<UpstreamTarget>,
        parts: &mut RequestParts,
        body: Body,
    ) -> Result<UpstreamReply, UpstreamError> {
        let pool = self.pool(target);
        match target.options().version {
            UpstreamVersion::Http1 => http1::send(&pool, None, parts, body).await,
            // Endpoints that speak HTTP/2 rarely take websockets over it, and all of them over HTTP/1.
            UpstreamVersion::Http2 if parts.headers.find(&UPGRADE).is_some() => {
                let options = TargetOptions {
                    version: UpstreamVersion::Http1,
                    ..target.options().clone()
                };
                let target = UpstreamTarget::intern(options)
                    .map_err(|_unusable| UpstreamError::Request("upgrade"))?;
                let pool = self.pool(&target);
                Box::pin(http1::send(&pool, None, parts, body)).await
            }
            UpstreamVersion::Http2 => {
                let parts = std::mem::take(parts);
                // Boxed: its room would otherwise be part of every HTTP/1 exchange.
                Box::pin(http2::send(&pool, parts, body)).await
            }
        }
    }

    fn pool(&self, target: &Arc<UpstreamTarget>) -> Rc<Pool> {
        if let Some(pool) = self.shared.pools.borrow().get(&target.id()) {
            return Rc::clone(pool);
        }
        if !self.shared.is_swept.replace(true) {
            tokio::task::spawn_local(sweep(Rc::downgrade(&self.shared)));
        }
        let Shared {
            resolver,
            workers,
            worker,
            is_apart,
            metrics,
            ..
        } = &*self.shared;
        let connections_max = target.options().connections_max;
        let limit = if *is_apart {
            Arc::new(ConnectionLimit::new(connections_max))
        } else {
            Arc::clone(target.limit())
        };
        let pool = Rc::new(Pool::new(
            Arc::clone(target),
            limit,
            limit::share(connections_max, *workers, *worker),
            Rc::clone(resolver),
            Arc::clone(metrics),
        ));
        self.shared
            .pools
            .borrow_mut()
            .insert(target.id(), Rc::clone(&pool));
        pool
    }
}

/// Closes idle connections and forgets pools without any.
async fn sweep(shared: Weak<Shared>) {
    loop {
        // Made before the look at the pools, so that it hears of everybody who begins to wait after that.
        let room_wanted = limit::ROOM_WANTED.notified();
        let mut pause = SWEEP_EVERY;
        let Some(shared) = shared.upgrade() else {
            return;
        };
        shared.pools.borrow_mut().retain(|_, pool| {
            if pool.is_wanted_elsewhere() {
                pause = MAKE_ROOM_EVERY;
            }
            // Whoever sends holds the pool.
            !(pool.sweep() && Rc::strong_count(pool) == 1)
        });
        drop(shared);
        // However many begin to wait: a look costs as much as there are connections.
        tokio::time::sleep(MAKE_ROOM_EVERY).await;
        let rest = pause.saturating_sub(MAKE_ROOM_EVERY);
        let _ = tokio::time::timeout(rest, room_wanted).await;
    }
}
