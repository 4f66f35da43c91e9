//! Passes a request to a message API, and takes its response.

use std::{rc::Rc, sync::Arc};

use http::{HeaderValue, StatusCode};
use tidegate_edge_core::{analytics::Dimensions, error_keys::INVALID_CLIENT_IDENTIFIER};
use tidegate_edge_messages::{
    MessageApi, MessageFlows, MessageRequest, MessageResponse, is_endpoint_failure, reconnect_later,
};
use tidegate_model::api::{HTTP_POST, SSE, WEBSOCKET};
use tidegate_policy::{Exchange, ExchangeRequest, Failure};

use super::{subscriber::Subscriber, watch::StreamWatch};
use crate::exchange::{
    call::{Transfer, failover},
    client::{CLIENT_IDENTIFIER, combined, from_query},
    failures::{Interruption, failure, no_entrypoint},
    protocol::{Admitted, EnteredFlows, Pending, Protocol},
    spans::RequestSpans,
};

/// With the edge's own part it must fit into the name of a RabbitMQ queue.
const CLIENT_IDENTIFIER_BYTES_MAX: usize = 200;

/// A request to a message API.
pub(in crate::exchange) struct Messages<'s> {
    api: &'s Arc<MessageApi>,
    flows: MessageFlows,
    is_keyless: bool,
    subscriber: Subscriber,
}

impl<'s> Protocol<'s> for Messages<'s> {
    fn enter<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        _: &'a mut Transfer<'s>,
    ) -> Pending<'a, Interruption> {
        exchange.entrypoint = self.api.entrypoint(&exchange.request);
        None
    }

    fn admit(
        &mut self,
        exchange: &mut Exchange,
        _: &mut Transfer<'s>,
        admitted: Admitted<'s>,
    ) -> Result<(), Interruption> {
        self.is_keyless = admitted.plan.security.is_anonymous();
        exchange.entrypoint.map(|_| ()).ok_or_else(no_entrypoint)
    }

    fn identify(
        &self,
        request: &ExchangeRequest,
        computed: HeaderValue,
        _: &HeaderValue,
    ) -> HeaderValue {
        // The client chooses its transaction ID, and with it could name the consumer group of another.
        combined(supplied_identifier(request), computed, None)
    }

    fn prepare_call<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
        entered: &'a EnteredFlows<'_>,
    ) -> Pending<'a, Interruption> {
        const INVALID: &str = "X-Gravitee-Client-Identifier is too long or not ASCII";
        Some(Box::pin(async move {
            entered.require_match()?;
            let identifier = transfer.client_identifier.as_ref();
            self.subscriber = identifier
                .and_then(|identifier| identifier.to_str().ok())
                .map(|identifier| self.subscriber_of(exchange, identifier))
                .filter(|subscriber| subscriber.identifier.len() <= CLIENT_IDENTIFIER_BYTES_MAX)
                .ok_or_else(|| {
                    failure(StatusCode::BAD_REQUEST, INVALID_CLIENT_IDENTIFIER, INVALID)
                })?;
            self.flows = message_flows(entered);
            if is_at(exchange, HTTP_POST) {
                transfer.buffer_request(exchange).await?;
            }
            Ok(())
        }))
    }

    fn call<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
        transfer: &'a mut Transfer<'s>,
    ) -> Pending<'a, Box<Failure>> {
        Some(Box::pin(async move {
            let response = match self.serve(exchange, transfer).await {
                Err(failure) if is_at(exchange, SSE) && failure.status.is_server_error() => {
                    let noted = transfer.stream_failure.get_or_insert_default();
                    reconnect_later(exchange, &failure, noted)
                }
                other => other?,
            };
            match response {
                MessageResponse::Complete(acknowledge) => transfer.on_written = acknowledge,
                MessageResponse::Stream(body) => {
                    (transfer.is_endless, transfer.response_body) = (true, body)
                }
                MessageResponse::Upgrade(socket) => transfer.upgrade = Some(Box::new(socket)),
            }
            Ok(())
        }))
    }

    /// The exchange has the entrypoint.
    fn describe<'a>(&'a self, _: &mut Dimensions<&'a str>) {}

    fn api_type(&self) -> &'static str {
        "MESSAGE"
    }

    fn watches_access(&self) -> bool {
        true
    }
}

impl<'s> Messages<'s> {
    pub(in crate::exchange) fn new(api: &'s Arc<MessageApi>) -> Self {
        Self {
            api,
            flows: MessageFlows::default(),
            is_keyless: false,
            subscriber: Subscriber::default(),
        }
    }

    fn subscriber_of(&self, exchange: &Exchange, client_identifier: &str) -> Subscriber {
        let entrypoint = exchange.entrypoint;
        if !entrypoint.is_some_and(|entrypoint| self.api.separates_callers(entrypoint)) {
            return Subscriber::shared(client_identifier);
        }
        if let Some(user) = exchange.users().next() {
            return Subscriber::of_user(client_identifier, &user);
        }
        let is_stream = is_at(exchange, SSE) || is_at(exchange, WEBSOCKET);
        if self.is_keyless && is_stream && supplied_identifier(&exchange.request).is_none() {
            Subscriber::transient()
        } else {
            Subscriber::shared(client_identifier)
        }
    }

    /// Calls the entrypoint behind failover's circuit breaker. The entrypoint tries the brokers itself, as it must for a webhook.
    async fn serve(
        &self,
        exchange: &mut Exchange,
        transfer: &mut Transfer<'s>,
    ) -> Result<MessageResponse, Box<Failure>> {
        let (worker, route, newer_info) = (transfer.worker, transfer.route, Rc::default());
        let circuit = route.backend.failover.as_ref();
        let permit = circuit
            .map(|circuit| failover::admit(circuit, "", exchange))
            .transpose()?;
        let watch = || StreamWatch::new(worker, route.served, exchange, &newer_info);
        let request = MessageRequest {
            api: Arc::clone(self.api),
            flows: self.flows.clone(),
            client_identifier: self.subscriber.identifier.clone(),
            is_transient: self.subscriber.is_transient,
            closing: if is_at(exchange, HTTP_POST) {
                Box::pin(std::future::pending())
            } else {
                Box::pin(watch().closed())
            },
            revoked: is_at(exchange, WEBSOCKET).then(|| Box::pin(watch().revoked()) as _),
            newer_info,
            failure: transfer.stream_failure.get_or_insert_default().clone(),
            is_logged: transfer.capture.is_some(),
            trace: transfer.spans.as_deref().map(RequestSpans::for_messages),
        };
        let is_served = |id: &str| route.snapshot.serves(id);
        let result = worker.messages.serve(request, exchange, is_served).await;
        if let Some(mut permit) = permit {
            permit.has_failed = match &result {
                Ok(_) => Some(false),
                Err(failure) => is_endpoint_failure(failure).then_some(true),
            };
        }
        result
    }
}

pub(in crate::exchange) fn message_flows(entered: &EnteredFlows<'_>) -> MessageFlows {
    MessageFlows::new(entered.platform, entered.plan, entered.api)
}

fn supplied_identifier(request: &ExchangeRequest) -> Option<HeaderValue> {
    let supplied = request.headers.find_value(&CLIENT_IDENTIFIER);
    let is_given = |value: &HeaderValue| !value.is_empty();
    supplied
        .filter(is_given)
        .or_else(|| from_query(&request.query).filter(is_given))
}

fn is_at(exchange: &Exchange, entrypoint: &str) -> bool {
    exchange.entrypoint.is_some_and(|own| own.id == entrypoint)
}
