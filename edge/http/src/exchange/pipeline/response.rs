//! Completes the response: errors, common headers and the record.

use http::{
    HeaderMap, HeaderValue, StatusCode,
    header::{CONTENT_LENGTH, LOCATION},
};
use tidegate_edge_transport::{body::Body, message::Response, server::Reply};
use tidegate_policy::{Failure, entity_tag::repeat_held_tag};

use super::{client_url::client_url, state::RequestPipeline};
use crate::{
    compression::compress,
    cors::CorsRequest,
    error_response,
    exchange::{
        client::CLIENT_IDENTIFIER, location::set_location, transaction_ids::TransactionIds,
    },
};

impl RequestPipeline<'_> {
    pub(super) fn identify(&self) -> HeaderValue {
        let request = &self.exchange.request;
        let authenticated = match (&self.exchange.subscription, self.plan) {
            (Some(subscription), Some(plan)) if !plan.security.is_anonymous() => {
                HeaderValue::from_bytes(subscription.id.as_bytes()).ok()
            }
            _ => None,
        };
        let computed = authenticated.unwrap_or_else(|| self.anonymous.clone());
        self.protocol
            .identify(request, computed, &self.ids.transaction)
    }

    /// Responds to a request that has failed on the fast path, with the IDs that it got there. `None` means a panic.
    pub(in crate::exchange) async fn fail_fast_path(
        &mut self,
        ids: TransactionIds,
        client_identifier: HeaderValue,
        failure: Option<Box<Failure>>,
    ) -> Reply {
        (self.ids, self.transfer.client_identifier) = (ids, Some(client_identifier));
        match failure {
            Some(failure) => self.fail(failure).await,
            None => self.handle_panic(),
        }
        self.finish()
    }

    /// Returns why the response is an error of the edge.
    pub(in crate::exchange) fn error(&self) -> Option<&Failure> {
        self.transfer.error.as_deref()
    }

    /// Builds the error response for a failure.
    pub(super) async fn fail(&mut self, mut failure: Box<Failure>) {
        if failure.status == StatusCode::TOO_MANY_REQUESTS {
            self.refund();
        }
        if let Some(secrets) = &self.exchange.api.secrets {
            failure.mask(secrets.masker());
        }
        if let Some(cause) = &failure.cause {
            let api = self.exchange.api.id.as_str();
            tracing::debug!(
                cause = self.exchange.api.masked(cause.clone()),
                tidegate.api.id = api,
                "request failed"
            );
        }
        self.transfer.set_endpoint_attribute(&mut self.exchange);
        let templates = &self.transfer.route.served.api.templates;
        let rendered = (*failure).clone();
        let response = error_response::render(
            &mut self.exchange,
            templates,
            rendered,
            self.transfer.services,
        );
        let response = response.await;
        self.set_error_response(failure, response);
    }

    /// Gives back what steps have counted, unless the request has reached an endpoint or got a response.
    fn refund(&mut self) {
        if self.transfer.called.is_none() && !self.transfer.has_responded {
            for counted in self.exchange.refunds.drain(..) {
                counted.refund();
            }
        }
    }

    fn set_error_response(&mut self, failure: Box<Failure>, response: http::Response<Body>) {
        self.transfer.error = Some(failure);
        let (mut parts, body) = response.into_parts();
        self.keep_step_headers(&mut parts.headers);
        self.set_response(parts.status, parts.headers, body);
    }

    pub(super) fn set_response(&mut self, status: StatusCode, headers: HeaderMap, body: Body) {
        self.exchange.response.status = status;
        self.exchange.response.headers = headers.into();
        self.transfer.replace_body(&mut self.exchange, body);
    }

    /// Copies the headers that request steps set on the response, such as rate-limit headers, to a
    /// replacement response, unless another response's headers were already merged in. `Content-*`
    /// headers are dropped, since they describe a body that is not sent.
    pub(super) fn keep_step_headers(&mut self, response: &mut HeaderMap) {
        let own = std::mem::take(&mut self.exchange.response.headers);
        if self.transfer.has_responded || own.has_no_fields() {
            return;
        }
        let own = own.into_map();
        for name in own.keys() {
            let is_replaced = name != http::header::SET_COOKIE && response.contains_key(name);
            if is_replaced || name.as_str().starts_with("content-") {
                continue;
            }
            for value in own.get_all(name) {
                response.append(name.clone(), value.clone());
            }
        }
    }

    /// Responds to a request whose handling panicked. Only the exchange's IDs are trusted.
    pub(in crate::exchange) fn handle_panic(&mut self) {
        tracing::error!(
            tidegate.api.id = self.exchange.api.id.as_str(),
            "request panicked"
        );
        self.has_common_headers = false;
        let failure = Failure::new(StatusCode::INTERNAL_SERVER_ERROR);
        let failure = failure.with_message("Internal Server Error");
        let response = error_response::render_default(&self.exchange.request.headers, &failure);
        self.set_error_response(Box::new(failure), response);
    }

    /// Adds the common response headers, and CORS.
    pub(super) fn add_common_headers(&mut self) {
        if std::mem::replace(&mut self.has_common_headers, true) {
            return;
        }
        let headers = &mut self.exchange.response.headers;
        let forwarding = &self.transfer.worker.context.settings.forwarding;
        self.ids.write_response(headers, forwarding.endpoint_ids);
        if let Some(identifier) = &self.transfer.client_identifier {
            headers.put(&CLIENT_IDENTIFIER, identifier);
        }
        if let (Some(cors), Some(CorsRequest::Simple(origin))) =
            (&self.transfer.route.backend.cors, self.cors.take())
        {
            cors.apply(origin, headers);
        }
    }

    /// Runs after all steps, so that one which rewrites URLs itself finds the endpoint's.
    fn map_location(&mut self) {
        let location = self.exchange.response.headers.find_text(&LOCATION);
        let mapped = location
            .and_then(|url| client_url(url, &self.exchange, &self.transfer, &*self.protocol));
        set_location(&mut self.exchange.response.headers, mapped);
    }

    /// Builds the final response.
    pub(super) fn finish(&mut self) -> Reply {
        self.add_common_headers();
        if self.exchange.response.status != StatusCode::OK {
            self.map_location();
        }
        let info = &mut self.exchange.response;
        let mut headers = std::mem::take(&mut info.headers);
        // Last, so that errors have them too, and no cache stores them for the clients of another plan.
        if let Some(deprecation) = &self.transfer.route.served.api.deprecation {
            let plan = self.exchange.plan.as_ref();
            deprecation.write(plan.map(|plan| plan.id.as_str()), &mut headers);
        }
        if let Some(upstream) = self.transfer.upgrade.take() {
            let response = Response {
                status: StatusCode::SWITCHING_PROTOCOLS,
                headers,
                body: Body::Empty,
            };
            return Reply::Upgrade {
                response: Box::new(response),
                upstream,
            };
        }
        let shares = &self.transfer.services.shares;
        let body = match info.content.take() {
            Some(mut content) => {
                shares.charge_bytes(&mut content);
                headers.discard(&CONTENT_LENGTH);
                Body::with_trailers(content, self.transfer.response_trailers.take())
            }
            None => std::mem::take(&mut self.transfer.response_body),
        };
        let body = match self.transfer.on_written.take() {
            None => body,
            mut once => body.confirmed(move || once.take().into_iter().for_each(|run| run())),
        };
        let body = match &mut self.transfer.capture {
            Some(capture) => capture.entrypoint_response(info.status, &headers, body),
            None => body,
        };
        let mut response = Box::new(Response {
            status: info.status,
            headers,
            body,
        });
        if response.status == StatusCode::NOT_MODIFIED {
            repeat_held_tag(&self.exchange.request.headers, &mut response.headers);
        }
        if let Some(settings) = info.compression.take()
            && !compress(&settings, &self.exchange.request, &mut response, shares)
        {
            let cause = "not compressed: the API has used up its share of the edge";
            self.exchange
                .reporting_mut()
                .tolerated_errors
                .push(cause.to_owned());
        }
        Reply::Response(response)
    }

    /// Reports the edge's failure to a gRPC client as a `grpc-status`. Call it after the request
    /// is counted: metrics and logs keep the HTTP status.
    #[inline]
    pub(in crate::exchange) fn report_grpc_failure(&self, reply: &mut Reply) {
        let (Some(grpc), Reply::Response(response)) = (self.grpc, reply) else {
            return;
        };
        let status = response.status;
        let is_rejected_by_policy = self.transfer.called.is_none() && status != StatusCode::OK;
        if self.transfer.error.is_none() && !is_rejected_by_policy {
            return;
        }
        let failure = self.transfer.error.as_deref();
        let message = failure.and_then(|failure| failure.message.as_deref());
        let message = message.or(status.canonical_reason()).unwrap_or_default();
        grpc.rewrite(response, status.into(), message);
    }
}
