//! Completes the response: errors, common headers and the record.

use http::{HeaderMap, HeaderValue, StatusCode, header::CONTENT_LENGTH};
use tidegate_edge_transport::{body::Body, message::Response, server::Reply};
use tidegate_policy::Failure;

use super::phases::RequestPipeline;
use crate::{
    compression::compress,
    cors::CorsRequest,
    error_response,
    exchange::client::{CLIENT_IDENTIFIER, combined, from_query},
};

impl<'s> RequestPipeline<'s> {
    pub(super) fn identify(&self) -> HeaderValue {
        let request = &self.exchange.request;
        let authenticated = match (&self.exchange.subscription, self.plan) {
            (Some(subscription), Some(plan)) if !plan.security.is_anonymous() => {
                HeaderValue::from_str(&subscription.id).ok()
            }
            _ => None,
        };
        let computed = authenticated.unwrap_or_else(|| self.anonymous.clone());
        // The client chooses its transaction ID, and with it could name the consumer group of another.
        let transaction = (!self.is_message_api()).then_some(&self.ids.transaction);
        let supplied = request
            .headers
            .find_value(&CLIENT_IDENTIFIER)
            .filter(|value| !value.is_empty());
        let supplied =
            supplied.or_else(|| self.is_message_api().then(|| from_query(&request.query))?);
        combined(supplied, computed, transaction)
    }

    /// Builds the error response for a failure.
    pub(in crate::exchange) async fn fail(&mut self, mut failure: Box<Failure>) {
        if let Some(secrets) = &self.exchange.api.secrets {
            failure.mask(secrets.masker());
        }
        if let Some(cause) = &failure.cause {
            let api = self.exchange.api.id.as_str();
            tracing::debug!(cause, tidegate.api.id = api, "request failed");
        }
        self.transfer.set_endpoint_attribute(&mut self.exchange);
        let templates = &self.served.api.templates;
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

    fn set_error_response(&mut self, failure: Box<Failure>, response: http::Response<Body>) {
        self.error = Some(failure);
        let (mut parts, body) = response.into_parts();
        self.keep_step_headers(&mut parts.headers);
        self.exchange.response.status = parts.status;
        self.exchange.response.headers = parts.headers.into();
        self.replace_body(body);
    }

    /// Replaces the response body, discarding the previous one whether or not it was buffered.
    pub(in crate::exchange) fn replace_body(&mut self, mut body: Body) {
        if let Body::Full(content) = &mut body {
            self.transfer.services.shares.charge_bytes(content);
        }
        self.exchange.response.content.take();
        self.transfer.replace_body(body);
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
            if name.as_str().starts_with("content-") || response.contains_key(name) {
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

    /// 11, after the API: the common response headers, and CORS.
    pub(in crate::exchange) fn add_common_headers(&mut self) {
        if std::mem::replace(&mut self.has_common_headers, true) {
            return;
        }
        let headers = &mut self.exchange.response.headers;
        self.ids.write_response(headers, self.endpoint_ids);
        if let Some(identifier) = &self.client_identifier {
            headers.put(&CLIENT_IDENTIFIER, identifier);
        }
        if let (Some(cors), Some(CorsRequest::Simple(origin))) =
            (&self.served.api.cors, self.cors.take())
        {
            cors.apply(origin, headers);
        }
    }

    /// Builds the final response.
    pub(in crate::exchange) fn finish(&mut self) -> Reply {
        self.add_common_headers();
        let info = &mut self.exchange.response;
        let mut headers = std::mem::take(&mut info.headers);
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
        let body = match self.transfer.messages.take() {
            Some(messages) => messages.acknowledging(body),
            None => body,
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
}
