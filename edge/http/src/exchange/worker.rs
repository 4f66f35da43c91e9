//! The state that all requests of one worker share.

use std::{cell::RefCell, net::IpAddr, rc::Rc, sync::Arc, time::Instant};

use http::HeaderName;
use rand::rngs::SmallRng;
use tidegate_edge_core::{
    access_log::AccessLog,
    analytics::{Collector, Recorder},
    clock::now_ms,
    outbound::WorkerLane,
    spans::ApiTracing,
};
use tidegate_edge_messages::{MessageWorker, WorkerParts};
use tidegate_edge_transport::upstream::UpstreamPools;
use tidegate_policies::access::mtls;
use tidegate_policy::{Headers, NodeInfo as PolicyNode, Services};
use tidegate_tracer::Tracer;
use tokio_util::sync::CancellationToken;

use super::{
    client::AnonymousClients,
    open_streams::OpenStreams,
    settings::{HttpWorkerParts, WorkerSettings},
    worker_snapshot::WorkerSnapshot,
};
use crate::{
    LiveConfig,
    compile::CompiledApi,
    forwarded_headers::Origin,
    metrics::{ApiCounters, WorkerMetrics},
    request_id::RequestIds,
};

/// Handles the requests of one worker.
#[derive(Debug)]
pub struct HttpWorker {
    pub(super) live: Arc<LiveConfig>,
    current: RefCell<Rc<WorkerSnapshot>>,
    pub(super) pools: UpstreamPools,
    pub(super) ids: RefCell<RequestIds>,
    pub(super) clients: RefCell<AnonymousClients>,
    pub(super) metrics: Arc<WorkerMetrics>,
    pub(super) no_api: Arc<ApiCounters>,
    /// Requests clone the `Rc`, because all workers share the reference count of the log itself.
    pub(super) access_log: Option<Rc<AccessLog>>,
    pub(super) analytics: Option<Recorder>,
    /// Whether the access log or analytics may take the record of a request.
    pub(super) has_records: bool,
    /// The services from which those of each API are made; see `Route::services`.
    pub(super) services: Services,
    pub(super) streams: OpenStreams,
    pub(super) context: Context,
    pub(super) messages: Rc<MessageWorker>,
    /// Cancelled when the worker drains.
    pub(super) draining: CancellationToken,
    /// The number of workers, which share the webhooks.
    pub(super) workers: usize,
}

/// What phases use besides the exchange. Each worker has its own copies, so that counting
/// references to them touches no memory of another worker.
#[derive(Debug)]
pub(super) struct Context {
    pub(super) node: Arc<PolicyNode>,
    pub(super) settings: WorkerSettings,
    /// The header in which a proxy forwards the client's certificate.
    pub(super) certificate_header: Option<HeaderName>,
}

/// When a request arrived.
#[derive(Debug, Clone, Copy)]
pub(super) struct Arrival {
    pub(super) instant: Instant,
    pub(super) timestamp_ms: u64,
}

impl Arrival {
    #[inline]
    pub(super) fn now() -> Self {
        Self {
            instant: Instant::now(),
            timestamp_ms: now_ms(),
        }
    }
}

impl HttpWorker {
    /// Creates the state of one worker; call it on the worker's thread.
    #[must_use]
    pub fn new(parts: HttpWorkerParts<'_>) -> Self {
        parts.metrics.watch_runtime();
        let worker = parts.metrics.number();
        let budgets = parts.settings.services.budgets.clone();
        let pools =
            UpstreamPools::for_worker(parts.workers, worker, parts.metrics.pools(), budgets);
        let certificate_header = parts.settings.services.policy_settings.expose();
        let certificate_header = certificate_header.get(mtls::HEADER_SETTING);
        let lane = WorkerLane::new(parts.settings.services.clone(), parts.workers);
        let analytics = parts.settings.services.analytics.as_ref();
        let analytics = analytics.map(Collector::recorder);
        let services = Services {
            slow_lane: Some(Rc::new(lane)),
            ..parts.settings.services.services(&pools)
        };
        let context = Context {
            certificate_header: certificate_header.and_then(|name| name.parse().ok()),
            node: parts.node.for_policies(),
            settings: parts.settings,
        };
        let messages = MessageWorker::new(WorkerParts {
            services: services.clone(),
            metrics: parts.metrics.messages.clone(),
            access_log: parts.access_log.clone(),
            analytics: analytics.clone(),
            message_bytes_max: usize::try_from(context.settings.content_bytes_max)
                .unwrap_or(usize::MAX),
            request_timeout: Some(
                context
                    .settings
                    .request_timeout
                    .unwrap_or(crate::compile::MESSAGE_TIMEOUT),
            ),
        });
        Self {
            messages,
            draining: CancellationToken::new(),
            workers: parts.workers,
            services,
            streams: OpenStreams::new(Arc::clone(&parts.live)),
            live: parts.live,
            current: RefCell::default(),
            pools,
            ids: RefCell::default(),
            clients: RefCell::default(),
            no_api: parts.metrics.no_api(),
            metrics: parts.metrics,
            has_records: parts.access_log.is_some()
                || analytics.as_ref().is_some_and(Recorder::logs),
            access_log: parts.access_log.map(Rc::new),
            analytics,
            context,
        }
    }

    /// The active configuration, as this worker sees it.
    pub(super) fn current(&self) -> Rc<WorkerSnapshot> {
        let mut current = self.current.borrow_mut();
        if !self.live.is_current(current.snapshot()) {
            *current = Rc::new(current.updated(self.live.load()));
        }
        Rc::clone(&current)
    }

    /// Returns the tracer and an API's settings for it, if the edge exports spans and the API opts in.
    #[inline]
    pub(super) fn tracing<'a>(
        &'a self,
        api: &'a CompiledApi,
    ) -> Option<(&'a Tracer, &'a ApiTracing)> {
        Some((
            self.context.settings.services.tracer.as_ref()?,
            api.tracing.as_ref()?,
        ))
    }

    /// Returns the recorder, if the edge collects analytics and the API has not disabled them.
    #[inline]
    pub(super) fn recorder(&self, api: &CompiledApi) -> Option<&Recorder> {
        self.analytics.as_ref().filter(|_| api.analytics.is_enabled)
    }

    pub(super) fn random<R>(&self, choose: impl FnOnce(&mut SmallRng) -> R) -> R {
        choose(self.ids.borrow_mut().generator())
    }

    /// Returns the origin of a request from `peer`, and removes untrusted forwarded
    /// headers.
    pub(super) fn client(&self, request: &mut Headers, peer: IpAddr) -> Origin {
        let forwarding = &self.context.settings.forwarding;
        if let Some(certificate) = &self.context.certificate_header
            && !forwarding.is_trusted_proxy(peer)
        {
            request.discard(certificate);
        }
        forwarding.client(request, peer)
    }
}
