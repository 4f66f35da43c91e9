//! The request handler of one worker: routes each request to the fast path or the full path.

use std::{
    cell::RefCell, net::IpAddr, panic::AssertUnwindSafe, pin::pin, rc::Rc, sync::Arc, time::Instant,
};

use futures::FutureExt as _;
use http::{HeaderName, Method, StatusCode};
use rand::rngs::SmallRng;
use tidegate_edge_core::{access_log::AccessLog, clock::now_ms, outbound::WorkerLane};
use tidegate_edge_transport::{
    message::{Request, RequestParts},
    server::{ConnectionFacts, Handler, Refusal, Reply},
    upstream::UpstreamPools,
};
use tidegate_policies::access::mtls;
use tidegate_policy::{Headers, NodeFacts as PolicyNode, Services};

use super::{
    client::AnonymousClients,
    direct::Passage,
    forwarded,
    life::Life,
    observed::{self, Account, Head},
    settings::{GatewayParts, GatewaySettings},
    worker_snapshot::{Route, WorkerSnapshot},
};
use crate::{
    Live, error_response,
    metrics::{ApiCounters, WorkerMetrics},
    request_id::RequestIds,
};

/// Answers the requests of one worker.
#[derive(Debug)]
pub struct Gateway {
    live: Arc<Live>,
    current: RefCell<Rc<WorkerSnapshot>>,
    pub(super) pools: UpstreamPools,
    pub(super) ids: RefCell<RequestIds>,
    pub(super) clients: RefCell<AnonymousClients>,
    pub(super) metrics: Arc<WorkerMetrics>,
    no_api: Arc<ApiCounters>,
    pub(super) access_log: Option<AccessLog>,
    pub(super) context: Context,
}

/// What phases use beyond the exchange. Each worker has its own copies, so that counting references
/// to them touches no memory of another worker.
#[derive(Debug)]
pub(super) struct Context {
    pub(super) services: Services,
    pub(super) node: Arc<PolicyNode>,
    pub(super) settings: GatewaySettings,
    /// The field in which a proxy passes the client's certificate on.
    pub(super) certificate_field: Option<HeaderName>,
}

/// When a request arrived.
#[derive(Debug, Clone, Copy)]
pub(super) struct Arrival {
    pub(super) instant: Instant,
    pub(super) timestamp_ms: u64,
}

impl Gateway {
    /// Makes the gateway of one worker; call it on the worker's thread.
    #[must_use]
    pub fn new(parts: GatewayParts<'_>) -> Self {
        parts.metrics.watch_runtime();
        let worker = parts.metrics.number();
        let pools = UpstreamPools::counted(parts.workers, worker, parts.metrics.pools());
        let certificate_field = parts.settings.services.policy_settings.expose();
        let certificate_field = certificate_field.get(mtls::HEADER_SETTING);
        let lane = WorkerLane::new(parts.settings.services.clone(), parts.workers);
        let context = Context {
            certificate_field: certificate_field.and_then(|name| name.parse().ok()),
            services: Services {
                slow_lane: Some(Rc::new(lane)),
                ..parts.settings.services.services(&pools)
            },
            node: parts.node.for_policies(),
            settings: parts.settings,
        };
        Self {
            live: parts.live,
            current: RefCell::default(),
            pools,
            ids: RefCell::default(),
            clients: RefCell::default(),
            no_api: parts.metrics.no_api(),
            metrics: parts.metrics,
            access_log: parts.access_log,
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

    pub(super) fn random<R>(&self, choose: impl FnOnce(&mut SmallRng) -> R) -> R {
        choose(self.ids.borrow_mut().generator())
    }

    /// The address of the client of a request that came from `peer`. What is said of the client and not believed is taken
    /// out of the request.
    pub(super) fn client(&self, request: &mut Headers, peer: IpAddr) -> IpAddr {
        let forwarding = &self.context.settings.forwarding;
        if let Some(certificate) = &self.context.certificate_field
            && !forwarding.trusts(peer)
        {
            request.discard(certificate);
        }
        forwarding.client(request, peer)
    }

    /// Begins to answer for an API.
    #[inline]
    fn begin<'a>(
        &'a self,
        snapshot: &'a WorkerSnapshot,
        route: &Route<'a>,
        request: Request,
        connection: &ConnectionFacts,
    ) -> Unanswered<'a> {
        let arrival = Arrival {
            instant: Instant::now(),
            timestamp_ms: now_ms(),
        };
        let is_recorded = route.served.api.analytics.is_enabled;
        let log = self.access_log.as_ref().filter(|_| is_recorded);
        Unanswered {
            gateway: self,
            counters: snapshot.counters(route, &self.metrics),
            arrival,
            head: log.map(|_| Head::of(&request.parts)),
            life: Life::begin(self, route, request, connection, arrival),
            is_answered: false,
        }
    }

    fn not_found(&self, request: &RequestParts, connection: &ConnectionFacts) -> Reply {
        let arrival = Arrival {
            instant: Instant::now(),
            timestamp_ms: now_ms(),
        };
        let mut response = error_response::no_context_path(&request.headers);
        let headers = &mut response.headers;
        let ids = forwarded::TransactionIds::of(&request.headers, &self.ids);
        ids.write(headers);
        self.metrics.answered(
            &self.no_api,
            StatusCode::NOT_FOUND,
            arrival.instant.elapsed(),
        );
        let reply = Reply::Response(Box::new(response));
        match &self.access_log {
            Some(log) => {
                let head = Head::of(request);
                let record = head.unrouted(&ids, connection, &self.context.node, arrival);
                let is_head = request.method == Method::HEAD;
                let account = Account::logged(record, log, &self.metrics);
                observed::close_when_sent(reply, account, is_head)
            }
            None => reply,
        }
    }
}

/// A request without an answer yet. Whoever drops it takes the client's place, which has left.
struct Unanswered<'a> {
    gateway: &'a Gateway,
    counters: &'a ApiCounters,
    arrival: Arrival,
    /// Present if the access log hears of the request.
    head: Option<Head>,
    life: Life<'a>,
    is_answered: bool,
}

impl Unanswered<'_> {
    /// The answer: the fields that every one carries, then the accounts.
    fn finish(&mut self, is_head: bool) -> Reply {
        let mut reply = self.life.finish();
        let account = self.account(status(&reply));
        self.life.report_grpc_failure(&mut reply);
        match account {
            Some(account) => observed::close_when_sent(reply, account, is_head),
            None => reply,
        }
    }

    /// Whether the request is one of those that the log wants: errors, also those that policies let pass, messages that the
    /// API logs, and a share of the rest.
    fn is_logged(&self, log: &AccessLog, status: StatusCode) -> bool {
        let is_remarkable = status.is_client_error()
            || status.is_server_error()
            || self.life.error.is_some()
            || !self.life.faults().is_empty()
            || self.life.transfer.capture.is_some();
        is_remarkable || self.gateway.random(|random| log.share().takes(random))
    }

    /// Counts the request once, and makes its record if one is wanted.
    fn account(&mut self, status: StatusCode) -> Option<Account> {
        self.is_answered = true;
        let duration = self.arrival.instant.elapsed();
        let gateway = self.gateway;
        gateway.metrics.answered(self.counters, status, duration);
        let failed_conditions = self.life.exchange.take_failed_conditions();
        if let Some(failed) = &failed_conditions {
            self.counters.conditions_failed(failed.count);
        }
        if let Some(plan) = self.life.plan {
            let worker = gateway.metrics.number();
            plan.traffic.count(worker, Some(status), duration);
        }
        let log = gateway.access_log.as_ref();
        let log = log.filter(|log| self.head.is_some() && self.is_logged(log, status));
        // Policies that report hear of the request whether or not there is a log.
        if log.is_none() && !self.life.is_reported() {
            return None;
        }
        let head = self.head.take();
        let head = head.unwrap_or_else(|| Head::of_exchange(&self.life.exchange));
        let mut record = head.record(&self.life, status, self.arrival);
        if let Some(failed) = failed_conditions {
            record.set_failed_conditions(&failed);
        }
        let (metrics, services) = (&gateway.metrics, &gateway.context.services);
        let life = &mut self.life;
        Some(Account::of_exchange(record, life, log, metrics, services))
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if self.is_answered {
            return;
        }
        if let Some(account) = self.account(client_closed_request()) {
            observed::close_abandoned(account);
        }
    }
}

/// The status in accounts of a request whose client did not wait for the answer; nobody receives it.
pub(super) fn client_closed_request() -> StatusCode {
    StatusCode::from_u16(499).unwrap_or(StatusCode::BAD_REQUEST)
}

impl Handler for Gateway {
    async fn handle(&self, request: Request, connection: &Rc<ConnectionFacts>) -> Reply {
        let snapshot = self.current();
        let Some(route) = snapshot.route(&request.parts, connection.server_id) else {
            return self.not_found(&request.parts, connection);
        };
        if let Some(passage) = Passage::begin(self, &snapshot, &route, &request.parts, connection) {
            return passage.run(request, connection).await;
        }
        let is_head = request.parts.method == Method::HEAD;
        let mut unanswered = self.begin(&snapshot, &route, request, connection);
        let lived = {
            // Pinned where it is made: it is large.
            let running = pin!(unanswered.life.run(self));
            AssertUnwindSafe(running).catch_unwind().await
        };
        if lived.is_err() {
            unanswered.life.abandon();
        }
        unanswered.finish(is_head)
    }

    fn refused(&self, reason: Refusal) {
        self.metrics.refused(reason);
    }

    fn connection_changed(&self, opened: bool) {
        self.metrics.connection_changed(opened);
    }
}

pub(super) fn status(reply: &Reply) -> StatusCode {
    match reply {
        Reply::Response(response) => response.status,
        Reply::Upgrade { response, .. } => response.status,
    }
}
