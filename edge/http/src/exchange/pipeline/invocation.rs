//! Obtains the response, through the interceptors that policies have installed. Source: Gravitee APIM 4.6.

use std::{rc::Rc, sync::Arc};

use tidegate_edge_core::error_keys;
use tidegate_expression::Text;
use tidegate_policy::{
    BodyReceiver, BoxFuture, Exchange, ExchangeResponse, Failure, Headers, Interceptor, Invocation,
    Invoker, MockResponse, RequestStream,
};

use super::{client_url::client_url, state::RequestPipeline};
use crate::exchange::{
    call::{ResponseReader, Transfer, attempt_reachable, failover},
    protocol::AnyProtocol,
};

type Called = Result<(), Box<Failure>>;

impl RequestPipeline<'_> {
    pub(super) async fn invoke(&mut self) -> Called {
        if self.exchange.request.translates_grpc_web {
            Box::pin(self.translate_grpc_web_request()).await?;
        }
        let (exchange, transfer) = (&mut self.exchange, &mut self.transfer);
        let protocol = &mut *self.protocol;
        if exchange.interceptors.is_empty() {
            respond(exchange, transfer, protocol).await?;
        } else {
            let around = std::mem::take(&mut exchange.interceptors);
            if around.iter().any(|one| one.reads_response()) {
                transfer.add_reader(ResponseReader::Step);
            }
            // Outside all interceptors, so that none takes the time of an upload for the endpoint's.
            if around.iter().any(|one| one.repeats_request()) {
                // A cache takes the model from the body.
                let is_long = transfer.request_body.is_long_stream() && exchange.llm().is_none();
                if is_long || exchange.request.is_stream() {
                    transfer.keep_request(exchange).await?;
                } else {
                    transfer.buffer_request(exchange).await?;
                }
            } else if around.iter().any(|one| one.times_endpoint()) {
                match transfer.route.backend.failover {
                    Some(_) => transfer.keep_request(exchange).await?,
                    None => transfer.record_request(exchange, 0),
                }
            }
            let before = exchange.response.headers.clone();
            let mut outermost = Layer {
                around: &around,
                before: &before,
                is_invoked: &mut false,
                transfer,
                protocol,
            };
            outermost.call(exchange).await?;
        }
        // Set even if no endpoint was called: a cache or a mock has responded.
        self.transfer.has_responded = true;
        Ok(())
    }
}

/// The invoker with the interceptors around it, innermost first.
struct Layer<'a, 's> {
    around: &'a [Arc<dyn Interceptor>],
    /// The response headers that request steps had set before the first call.
    before: &'a Headers,
    transfer: &'a mut Transfer<'s>,
    protocol: &'a mut AnyProtocol<'s>,
    /// Whether the last call has reached the invoker.
    is_invoked: &'a mut bool,
}

impl Invocation for Layer<'_, '_> {
    fn call<'a>(&'a mut self, exchange: &'a mut Exchange) -> BoxFuture<'a, Called> {
        *self.is_invoked = self.around.is_empty();
        let Some((outermost, around)) = self.around.split_last() else {
            return Box::pin(respond(exchange, self.transfer, self.protocol));
        };
        Box::pin(async move {
            let (services, spans) = (self.transfer.services, self.transfer.spans.as_deref());
            let stage = spans.and_then(|spans| spans.interceptor(services));
            let mut inner = Layer {
                around,
                before: self.before,
                transfer: self.transfer,
                protocol: self.protocol,
                is_invoked: self.is_invoked,
            };
            let services = stage.as_ref().map_or(services, |stage| &stage.services);
            outermost.around(exchange, services, &mut inner).await
        })
    }

    fn request_stream(&self) -> Option<Rc<dyn RequestStream>> {
        self.transfer.request_stream()
    }

    fn is_repeatable(&self, exchange: &Exchange) -> bool {
        self.transfer.is_repeatable(exchange)
    }

    fn read_response<'a>(&'a mut self, exchange: &'a mut Exchange) -> BoxFuture<'a, Called> {
        let bytes_max = self.transfer.bytes_max();
        Box::pin(self.transfer.read_response(exchange, bytes_max))
    }

    fn copy_response(&mut self, bytes_max: usize, receiver: BodyReceiver) {
        let (body, services) = (&mut self.transfer.response_body, self.transfer.services);
        *body = std::mem::take(body).copied(bytes_max, &services.shares, receiver);
    }

    fn discard_response(&mut self, exchange: &mut Exchange) {
        self.transfer.discard_response(exchange, self.before);
    }

    fn split_group(&mut self, exchange: &Exchange) -> Option<Text> {
        let transfer = &mut *self.transfer;
        let (worker, endpoints) = (transfer.worker, &transfer.route.backend.endpoints);
        if let Some(position) = transfer.balancing.group {
            return Some(Text::from(endpoints.groups().get(position)?.name()));
        }
        if !endpoints.has_split() || self.protocol.chooses_endpoint() {
            return self.protocol.cache_partition();
        }
        Some(Text::from(match &transfer.called {
            Some(called) if transfer.has_responded => called.destination.group?.name(),
            _ => transfer.balancing.peek_group(exchange, worker, endpoints)?,
        }))
    }

    fn client_url(&self, exchange: &Exchange, url: &str) -> Option<String> {
        client_url(url, exchange, self.transfer, self.protocol)
    }

    fn has_failed(&self, exchange: &Exchange, failure: Option<&Failure>) -> Option<bool> {
        match failure {
            Some(failure) if failure.key.as_deref() == Some(error_keys::OVERLOADED) => None,
            Some(failure) => failure.status.is_server_error().then_some(true),
            None if *self.is_invoked => self.transfer.class(&exchange.response).has_failed(),
            None => None,
        }
    }

    fn on_body_failure(&mut self, notify: Box<dyn FnOnce()>) {
        self.transfer.on_body_end(|class| {
            if class.has_failed() == Some(true) {
                notify();
            }
        });
    }
}

/// Obtains the response from a policy's substitute, the protocol or the backend.
async fn respond<'s>(
    exchange: &mut Exchange,
    transfer: &mut Transfer<'s>,
    protocol: &mut AnyProtocol<'s>,
) -> Called {
    match &exchange.invoker {
        Invoker::Mock(mock) => respond_with_mock(&mut exchange.response, mock),
        Invoker::Computed(responder) => {
            let (responder, services) = (Arc::clone(responder), transfer.services);
            let effort = exchange.effort(responder.needs());
            let computing =
                exchange.run_or_offload(services, effort, &responder, |responder, exchange| {
                    responder.respond(exchange)
                });
            let mock = computing.await??;
            respond_with_mock(&mut exchange.response, &mock);
        }
        Invoker::Endpoint => {
            if let Some(calling) = protocol.call(exchange, transfer) {
                return calling.await;
            }
            if transfer.route.backend.failover.is_some() {
                // Boxed to keep every exchange's future small.
                return Box::pin(failover::forward(exchange, transfer)).await;
            }
            let attempted = attempt_reachable(None, exchange, transfer).await;
            attempted.map_err(|error| error.into_failure(exchange))?;
        }
    }
    Ok(())
}

fn respond_with_mock(response: &mut ExchangeResponse, mock: &MockResponse) {
    response.status = mock.status;
    // Response headers set by request steps are kept, as with a real endpoint.
    for (name, value) in &mock.headers {
        response.headers.insert(name.clone(), value.clone());
    }
    response.content.set(mock.content.clone());
}
