//! The request handler of one worker: routes each request to the fast path or the full path.

use std::{
    cell::RefCell, net::IpAddr, panic::AssertUnwindSafe, pin::pin, rc::Rc, sync::Arc, time::Instant,
};

use futures::FutureExt as _;
use http::{HeaderName, Method, StatusCode};
use rand::rngs::SmallRng;
use tidegate_edge_core::{
    access_log::AccessLog,
    analytics::{Collector, Dimensions, Recorder},
    clock::now_ms,
    outbound::WorkerLane,
    spans::ApiTracing,
};
use tidegate_edge_messages::{MessageWorker, WorkerParts};
use tidegate_edge_transport::{
    message::{Request, RequestParts},
    server::{ConnectionInfo, Handler, Rejection, Reply},
    upstream::UpstreamPools,
};
use tidegate_policies::access::mtls;
use tidegate_policy::{
    Headers, NodeInfo as PolicyNode, Services,
    budget::{Budgets, Shed},
};
use tidegate_tracer::Tracer;
use tokio_util::sync::CancellationToken;

use super::{
    access_record::{PendingRecord, RequestSummary},
    acme_challenge, admission, ai,
    client::AnonymousClients,
    collection::Completion,
    ending::Observers,
    fast_path::FastPath,
    in_flight::InFlight,
    open_streams::OpenStreams,
    outcome::Class,
    settings::{GatewayParts, GatewaySettings},
    spans::RequestSpans,
    transaction_ids, webhooks,
    worker_snapshot::{Route, WorkerSnapshot},
};
use crate::{
    LiveConfig,
    compile::CompiledApi,
    error_response,
    metrics::{ApiCounters, WorkerMetrics},
    request_id::RequestIds,
};

/// Handles the requests of one worker.
#[derive(Debug)]
pub struct Gateway {
    pub(super) live: Arc<LiveConfig>,
    current: RefCell<Rc<WorkerSnapshot>>,
    pub(super) pools: UpstreamPools,
    pub(super) ids: RefCell<RequestIds>,
    pub(super) clients: RefCell<AnonymousClients>,
    pub(super) metrics: Arc<WorkerMetrics>,
    no_api: Arc<ApiCounters>,
    pub(super) access_log: Option<AccessLog>,
    analytics: Option<Recorder>,
    /// Whether the access log or analytics may take the record of a request.
    pub(super) has_records: bool,
    /// The services from which those of each API are made; see [`Route::services`].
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
    pub(super) settings: GatewaySettings,
    /// The header in which a proxy forwards the client's certificate.
    pub(super) certificate_header: Option<HeaderName>,
}

/// When a request arrived.
#[derive(Debug, Clone, Copy)]
pub(super) struct Arrival {
    pub(super) instant: Instant,
    pub(super) timestamp_ms: u64,
}

impl Gateway {
    /// Creates the gateway of one worker; call it on the worker's thread.
    #[must_use]
    pub fn new(parts: GatewayParts<'_>) -> Self {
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
            request_timeout: context.settings.request_timeout,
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
            access_log: parts.access_log,
            analytics,
            context,
        }
    }

    /// The active configuration, as this worker sees it.
    pub(super) fn current(&self) -> Rc<WorkerSnapshot> {
        let mut current = self.current.borrow_mut();
        if !self.live.is_current(current.snapshot()) {
            *current = Rc::new(WorkerSnapshot::new(self.live.load()));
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

    /// Returns the client address of a request from `peer`, and removes untrusted forwarded
    /// headers.
    pub(super) fn client(&self, request: &mut Headers, peer: IpAddr) -> IpAddr {
        let forwarding = &self.context.settings.forwarding;
        if let Some(certificate) = &self.context.certificate_header
            && !forwarding.is_trusted_proxy(peer)
        {
            request.discard(certificate);
        }
        forwarding.client(request, peer)
    }

    /// Responds to a request that was not admitted, and records it.
    async fn shed(
        &self,
        shed: Shed,
        snapshot: &WorkerSnapshot,
        route: &Route<'_>,
        request: Request,
        connection: &ConnectionInfo,
    ) -> Reply {
        let is_head = request.parts.method == Method::HEAD;
        let mut in_flight = InFlight::begin(self, snapshot, route, request, connection);
        in_flight.pipeline.shed(shed).await;
        in_flight.finish(is_head)
    }

    fn not_found(&self, request: &RequestParts, connection: &ConnectionInfo) -> Reply {
        let arrival = Arrival {
            instant: Instant::now(),
            timestamp_ms: now_ms(),
        };
        let mut response = error_response::no_context_path(&request.headers);
        let headers = &mut response.headers;
        let ids = transaction_ids::TransactionIds::of(&request.headers, &self.ids);
        ids.write(headers);
        let (status, latency) = (StatusCode::NOT_FOUND, arrival.instant.elapsed());
        self.metrics.record_response(&self.no_api, status, latency);
        let mut reply = Reply::Response(Box::new(response));
        let is_head = request.method == Method::HEAD;
        let outcome = Class::UNMATCHED.outcome;
        let counted = self.analytics.as_ref().map(|recorder| {
            let completion = Completion {
                dimensions: Dimensions {
                    status: status.as_u16(),
                    ..Dimensions::default()
                },
                outcome,
                started: arrival.instant,
                latency,
                now_ms: arrival.timestamp_ms,
                upload: None,
                has_content: false,
            };
            completion.count(recorder)
        });
        let log = self.access_log.as_ref();
        let pending = (log.is_some() || counted.as_ref().is_some_and(|counted| counted.is_sampled))
            .then(|| {
                let record = RequestSummary::of(request).unrouted(
                    &ids,
                    connection,
                    &self.context.node,
                    arrival,
                );
                PendingRecord::new(record, log, &self.metrics)
            });
        let observers = Observers {
            outcome,
            counters: &self.no_api,
            recorder: self.analytics.as_ref(),
            counted,
            span: None,
            pending,
            failure: None,
        };
        observers.follow(&mut reply, is_head, || None);
        reply
    }
}

/// The status recorded for a request whose client disconnected before the response. It is never
/// sent.
pub(super) fn client_closed_request() -> StatusCode {
    StatusCode::from_u16(499).unwrap_or(StatusCode::BAD_REQUEST)
}

impl Handler for Gateway {
    async fn handle(&self, mut request: Request, connection: &Rc<ConnectionInfo>) -> Reply {
        let certificates = &self.context.settings.certificates;
        if certificates.is_in_use()
            && let Some(response) = acme_challenge::respond(certificates, &request.parts)
        {
            return Reply::Response(response);
        }
        let snapshot = self.current();
        let route = snapshot.route(&request.parts, connection.server_id);
        let Some(route) = route
            .or_else(|| ai::route_metadata(&snapshot, &mut request.parts, connection.server_id))
        else {
            return self.not_found(&request.parts, connection);
        };
        let shares = &route.services(&self.services).shares;
        let permits = match admission::admit(shares, &mut request, connection) {
            Ok(permits) => permits,
            // Boxed to keep every exchange's future small.
            Err(shed) => {
                return Box::pin(self.shed(shed, &snapshot, &route, request, connection)).await;
            }
        };
        if let Some(fast_path) = FastPath::begin(self, &snapshot, &route, &mut request, connection)
        {
            return permits.hold_for(fast_path.run(request).await);
        }
        let is_head = request.parts.method == Method::HEAD;
        let mut in_flight = InFlight::begin(self, &snapshot, &route, request, connection);
        if let Some((tracer, tracing)) = self.tracing(&route.served.api) {
            let pipeline = &mut in_flight.pipeline;
            let spans = RequestSpans::start(
                tracer,
                tracing,
                &mut pipeline.exchange,
                connection,
                &self.context,
                pipeline.transfer.services,
            );
            pipeline.transfer.spans = Some(spans);
        }
        let result = {
            // Pinned in place because the future is large.
            let running = pin!(in_flight.pipeline.run(self));
            AssertUnwindSafe(running).catch_unwind().await
        };
        if result.is_err() {
            in_flight.pipeline.handle_panic();
        }
        permits.hold_for(in_flight.finish(is_head))
    }

    fn budgets(&self) -> Budgets {
        self.services.budgets.clone()
    }

    fn start(self: Rc<Self>) {
        let gateway = Rc::clone(&self);
        tokio::task::spawn_local(async move { gateway.streams.supervise().await });
        tokio::task::spawn_local(webhooks::serve_broker_calls(Rc::clone(&self)));
        tokio::task::spawn_local(webhooks::supervise(self));
    }

    fn rejected(&self, reason: Rejection) {
        self.metrics.rejected(reason);
    }

    fn connection_changed(&self, opened: bool) {
        self.metrics.connection_changed(opened);
    }

    fn drain(&self) {
        self.context.settings.webhooks.drain();
        self.draining.cancel();
    }

    fn is_busy(&self) -> bool {
        self.messages.is_busy()
    }
}

pub(super) fn status(reply: &Reply) -> StatusCode {
    match reply {
        Reply::Response(response) => response.status,
        Reply::Upgrade { response, .. } => response.status,
    }
}
