//! Builds the access-log record of a request.

use std::sync::Arc;

use http::StatusCode;
use tidegate_edge_core::access_log::AccessRecord;
use tidegate_policy::Exchange;
use tidegate_tracer::SpanContext;

use super::state::RequestPipeline;
use crate::exchange::{
    access_record::{RequestSummary, UNKNOWN, lossy, millis},
    call::EndpointCall,
    gateway::Arrival,
    spans::RequestSpans,
};

impl RequestPipeline<'_> {
    /// Whether a policy has registered a reporter for the exchange.
    pub(super) fn is_reported(&self) -> bool {
        let reporting = self.exchange.reporting.as_ref();
        self.transfer.route.served.api.analytics.is_enabled
            && reporting.is_some_and(|reporting| !reporting.reporters.is_empty())
    }

    /// Returns the problems that policies detected but allowed.
    pub(super) fn tolerated_errors(&self) -> &[String] {
        let reporting = self.exchange.reporting.as_deref();
        reporting.map_or(&[][..], |reporting| &reporting.tolerated_errors)
    }

    fn client_address(&self) -> String {
        let clients = self.transfer.gateway.clients.borrow();
        clients.address_text(self.exchange.request.remote_address)
    }

    /// Builds the record of a completed request.
    pub(super) fn record(
        &self,
        head: RequestSummary,
        status: StatusCode,
        arrival: Arrival,
    ) -> Box<AccessRecord> {
        let exchange = &self.exchange;
        let shared = |text: &str| Some(Arc::from(text));
        let elapsed = arrival.instant.elapsed();
        let called = self.transfer.called.as_ref();
        let endpoint_time = called.map(|called| called.duration);
        let error = self.transfer.error.as_deref();
        let span = self.transfer.spans.as_deref().map(RequestSpans::context);
        Box::new(AccessRecord {
            timestamp: arrival.timestamp_ms,
            request_id: lossy(self.ids.request.as_bytes()),
            transaction_id: lossy(self.ids.transaction.as_bytes()),
            trace_id: span.map(SpanContext::trace_id),
            span_id: span.map(SpanContext::span_id),
            api_id: shared(&exchange.api.id),
            api_name: shared(&exchange.api.name),
            api_type: Some(self.protocol.api_type()),
            plan_id: exchange.plan.as_ref().and_then(|plan| shared(&plan.id)),
            application_id: exchange.subscription.as_ref().map_or_else(
                || shared(UNKNOWN),
                |subscription| shared(&subscription.application),
            ),
            subscription_id: exchange
                .subscription
                .as_ref()
                .and_then(|subscription| shared(&subscription.id)),
            client_identifier: self
                .transfer
                .client_identifier
                .as_ref()
                .map(|identifier| lossy(identifier.as_bytes())),
            security_type: self.plan.map(|plan| plan.security.kind()),
            security_token: attribute(exchange, "oauth.client_id"),
            user: attribute(exchange, "user"),
            http_method: head.method,
            host: head.host,
            uri: head.uri,
            mapped_path: attribute(exchange, "mapped-path"),
            http_version: head.version,
            scheme: exchange.request.scheme,
            status: status.as_u16(),
            remote_address: Some(self.client_address()),
            local_address: Some(exchange.request.local_address.ip()),
            endpoint: called.map(|called| exchange.api.masked(endpoint_url(called))),
            endpoint_response_time_ms: endpoint_time.map(millis),
            gateway_response_time_ms: millis(elapsed),
            gateway_latency_ms: millis(elapsed.saturating_sub(endpoint_time.unwrap_or_default())),
            request_content_length: head.length,
            error_key: error
                .and_then(|error| error.key.as_deref())
                .map(str::to_owned),
            error_message: match error {
                Some(error) => {
                    let message = error.message.as_deref().map(str::to_owned);
                    error.cause.clone().or(message)
                }
                None if self.tolerated_errors().is_empty() => None,
                None => Some(self.tolerated_errors().join("; ")),
            }
            .map(|message| exchange.api.masked(message)),
            gateway: Arc::from(exchange.node.id.as_str()),
            ..AccessRecord::default()
        })
    }
}

fn endpoint_url(called: &EndpointCall<'_>) -> String {
    called
        .destination
        .target()
        .url(called.path.as_deref().unwrap_or(""))
}

fn attribute(exchange: &Exchange, name: &str) -> Option<Arc<str>> {
    let text = exchange.attributes.get_platform(name)?.to_text()?;
    Some(Arc::from(text.as_str()))
}
