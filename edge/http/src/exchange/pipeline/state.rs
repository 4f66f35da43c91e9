//! The state of one request, and how it begins.

use std::sync::Arc;

use http::{
    HeaderValue,
    header::{CONTENT_LENGTH, CONTENT_TYPE, HOST},
    uri::{Authority, PathAndQuery},
};
use http_body::Body as _;
use tidegate_edge_core::{flow::Selection, plan::CompiledPlan};
use tidegate_edge_transport::{grpc::GrpcProtocol, message::Request, server::ConnectionInfo};
use tidegate_policy::{Exchange, ExchangeRequest};

use crate::{
    analytics::Logging,
    cors::CorsRequest,
    exchange::{
        call::Transfer,
        protocol::AnyProtocol,
        spans::RequestSpans,
        transaction_ids::TransactionIds,
        worker::{Arrival, HttpWorker},
        worker_snapshot::Route,
    },
    forwarded_headers::Forwarding,
};

/// Runs one request from arrival to response.
pub(in crate::exchange) struct RequestPipeline<'s> {
    pub(super) exchange: Exchange,
    pub(super) transfer: Transfer<'s>,
    pub(super) protocol: Box<AnyProtocol<'s>>,
    pub(super) ids: TransactionIds,
    /// Identifier of the client's address.
    pub(super) anonymous: HeaderValue,
    pub(super) plan: Option<&'s CompiledPlan>,
    /// Present if the request is a gRPC call.
    pub(super) grpc: Option<GrpcProtocol>,
    /// Present if the API has cross-origin rules.
    pub(super) cors: Option<CorsRequest>,
    /// The organisation's flows that run for this exchange.
    pub(super) platform: Selection,
    /// Whether the common response headers have been written.
    pub(super) has_common_headers: bool,
}

impl<'s> RequestPipeline<'s> {
    /// Pre-platform: IDs, the client's address, and the request as policies see it.
    #[inline]
    pub(in crate::exchange) fn begin(
        worker: &'s HttpWorker,
        route: &'s Route<'s>,
        protocol: Box<AnyProtocol<'s>>,
        request: Request,
        connection: &ConnectionInfo,
        arrival: Arrival,
    ) -> Self {
        let Request { mut parts, body } = request;
        let ids = TransactionIds::of(&parts.headers, &worker.ids);
        let target = parts.uri.into_parts().path_and_query;
        let target = target.unwrap_or(PathAndQuery::from_static("/"));
        let context_path = route.shared_context_path();
        let mut info = ExchangeRequest::new(parts.method, target, context_path);
        if let Some(target) = parts.raw_target {
            info.set_raw_target(target);
        }
        (info.id, info.transaction_id) = ids.to_texts();
        info.scheme = if connection.tls.is_some() {
            "https"
        } else {
            "http"
        };
        if let Some(tls) = &connection.tls {
            info.tls = Some(Arc::clone(&tls.shared));
            info.ssl = tls.ssl();
        }
        info.authority = parts
            .headers
            .take_shared(&HOST)
            .and_then(|host| Authority::from_maybe_shared(host).ok());
        info.version = parts.version;
        let forwarding = &worker.context.settings.forwarding;
        let peer = connection.remote.ip();
        let origin = worker.client(&mut parts.headers, peer);
        info.remote_address = origin.address;
        info.is_client_unknown = origin.is_client_unknown;
        if parts.has_unusual_names {
            let certificate = worker.context.certificate_header.as_ref();
            info.unusual_names = Forwarding::remove_lookalikes(&mut parts.headers, certificate);
        }
        info.is_from_trusted_proxy = forwarding.is_trusted_proxy(peer);
        info.local_address = connection.local;
        info.timestamp_ms = arrival.timestamp_ms;
        info.has_unsized_body =
            !body.is_end_stream() && parts.headers.find(&CONTENT_LENGTH).is_none();
        let grpc = parts
            .headers
            .find(&CONTENT_TYPE)
            .and_then(GrpcProtocol::from_content_type);
        ids.write(&mut parts.headers);
        info.headers = parts.headers;
        let (services, node) = (route.services(&worker.services), &worker.context.node);
        let mut exchange = Exchange::new(info, route.info.clone(), node.clone(), services);
        let client = exchange.request.remote_address;
        let anonymous = worker.clients.borrow_mut().get(client).clone();
        exchange.anonymous = Some(anonymous.subscription);
        Self {
            exchange,
            anonymous: anonymous.identifier,
            ids,
            plan: None,
            transfer: Transfer::new(worker, route, peer, body, parts.interim),
            protocol,
            grpc,
            cors: None,
            platform: Selection::default(),
            has_common_headers: false,
        }
    }

    /// Makes the label of its rule the mapped path, also if the request ends before any phase.
    pub(in crate::exchange) fn map_path_to_rule(&mut self) {
        if let Some(rule) = self.protocol.rule() {
            let label = Arc::clone(rule.action.label());
            self.exchange.attributes.set_platform("mapped-path", label);
        }
    }

    /// Starts the server span, if the API is traced.
    #[inline]
    pub(in crate::exchange) fn start_spans(&mut self, connection: &ConnectionInfo) {
        let (worker, services) = (self.transfer.worker, self.transfer.services);
        if let Some((tracer, tracing)) = worker.tracing(&self.transfer.route.served.api) {
            let (exchange, context) = (&mut self.exchange, &worker.context);
            let spans =
                RequestSpans::start(tracer, tracing, exchange, connection, context, services);
            self.transfer.spans = Some(spans);
        }
    }

    /// Starts capturing the messages if the logging condition holds.
    pub(super) async fn start_capture(&mut self, logging: &Logging) {
        if let Some(condition) = logging.condition() {
            let is_logged = self
                .exchange
                .evaluate_condition(condition, self.transfer.services)
                .await;
            if !is_logged.unwrap_or(false) {
                return;
            }
        }
        let request = &self.exchange.request;
        let mut capture = logging.start_capture(&self.exchange);
        let (method, path) = (&request.method, request.path.raw());
        let body = std::mem::take(&mut self.transfer.request_body);
        self.transfer.request_body =
            capture.entrypoint_request(method, path, &request.headers, body);
        self.transfer.capture = Some(capture);
    }
}
