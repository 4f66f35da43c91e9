//! Passes a request to a message API, and takes its response.

use std::{rc::Rc, sync::Arc};

use http::StatusCode;
use tidegate_edge_core::error_keys;
use tidegate_edge_messages::{
    MessageFlows, MessageRequest, MessageResponse, StreamFailure, is_endpoint_failure,
    reconnect_later,
};
use tidegate_edge_transport::body::Body;
use tidegate_model::api::{HTTP_POST, SSE, WEBSOCKET};
use tidegate_policy::{Exchange, Failure};

use super::watch::StreamWatch;
use crate::{
    compile::{CompiledApi, CompiledSnapshot, ServedApi},
    exchange::{
        Gateway,
        call::Transfer,
        failover::{caller, exhausted},
        gateway::Context,
        pipeline::{Interruption, RequestPipeline},
        spans::RequestSpans,
    },
};

/// With the edge's own part it must fit into the name of a RabbitMQ queue.
const CLIENT_IDENTIFIER_BYTES_MAX: usize = 200;

/// The state of a request to a message API.
pub(in crate::exchange) struct MessageTransfer<'s> {
    served: &'s ServedApi,
    snapshot: &'s CompiledSnapshot,
    flows: MessageFlows,
    client_identifier: String,
    /// Whether the response body may never end, so that it cannot be buffered.
    pub(in crate::exchange) is_stream: bool,
    pub(in crate::exchange) failure: StreamFailure,
    /// Acknowledges the messages of a complete response.
    acknowledge: Option<Box<dyn FnOnce()>>,
}

impl RequestPipeline<'_> {
    /// Prepares the call of the entrypoint.
    pub(in crate::exchange) async fn enter_entrypoint(
        &mut self,
        context: &Context,
        flows: MessageFlows,
    ) -> Result<(), Interruption> {
        let identifier = self
            .client_identifier
            .as_ref()
            .and_then(|identifier| identifier.to_str().ok());
        let Some(identifier) =
            identifier.filter(|identifier| identifier.len() <= CLIENT_IDENTIFIER_BYTES_MAX)
        else {
            let failure = Failure::new(StatusCode::BAD_REQUEST)
                .with_key(error_keys::INVALID_CLIENT_IDENTIFIER);
            return Err(Box::new(
                failure.with_message("X-Gravitee-Client-Identifier is too long or not ASCII"),
            )
            .into());
        };
        self.transfer.messages = Some(Box::new(MessageTransfer {
            served: self.served,
            snapshot: self.snapshot,
            flows,
            client_identifier: identifier.to_owned(),
            is_stream: false,
            failure: StreamFailure::default(),
            acknowledge: None,
        }));
        if self
            .exchange
            .entrypoint
            .is_some_and(|entrypoint| entrypoint.id == HTTP_POST)
        {
            self.buffer_request(context).await?;
        }
        Ok(())
    }
}

impl MessageTransfer<'_> {
    /// Leaves the messages of the response unacknowledged, because the client will not get them.
    pub(in crate::exchange) fn discard_response(&mut self) {
        (self.is_stream, self.acknowledge) = (false, None);
    }

    /// Makes the final body, which response steps may have changed, acknowledge the messages once it is written.
    pub(in crate::exchange) fn acknowledging(self, body: Body) -> Body {
        match self.acknowledge {
            None => body,
            mut acknowledge => body.confirmed(move || {
                acknowledge
                    .take()
                    .into_iter()
                    .for_each(|acknowledge| acknowledge())
            }),
        }
    }
}

/// Obtains the response from the entrypoint, behind the circuit breaker of the API's failover.
pub(in crate::exchange) async fn call(
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
    gateway: &Gateway,
    api: &CompiledApi,
) -> Result<(), Box<Failure>> {
    let (Some(messages), Some(message_api)) = (&mut transfer.messages, &api.messages) else {
        return Ok(());
    };
    let circuit = api
        .failover
        .as_ref()
        .map(|failover| (failover, caller(exchange, failover)));
    let permit = circuit.as_ref().map(|(failover, caller)| {
        failover
            .admit(caller)
            .ok_or_else(|| exhausted("the circuit is open"))
    });
    let is_at = |id| {
        exchange
            .entrypoint
            .is_some_and(|entrypoint| entrypoint.id == id)
    };
    let (is_post, is_sse, newer_info) = (is_at(HTTP_POST), is_at(SSE), Rc::default());
    let watch = || StreamWatch::new(gateway, messages.served, exchange, &newer_info);
    let request = MessageRequest {
        api: Arc::clone(message_api),
        flows: messages.flows.clone(),
        client_identifier: messages.client_identifier.clone(),
        closing: match is_post {
            true => Box::pin(std::future::pending()),
            false => Box::pin(watch().closed()),
        },
        revoked: is_at(WEBSOCKET).then(|| Box::pin(watch().revoked()) as _),
        newer_info,
        failure: messages.failure.clone(),
        is_logged: transfer.capture.is_some(),
        trace: transfer.spans.as_deref().map(RequestSpans::for_messages),
    };
    let snapshot = messages.snapshot;
    let result = match permit.transpose() {
        Err(failure) => Err(failure),
        Ok(permit) => {
            let result = gateway
                .messages
                .serve(request, exchange, |id| snapshot.serves(id))
                .await;
            match (permit, &result) {
                (Some(permit), Ok(_)) => permit.succeeded(),
                (Some(permit), Err(failure)) if is_endpoint_failure(failure) => permit.failed(),
                _ => {}
            }
            result
        }
    };
    let response = match result {
        Err(failure) if is_sse && failure.status.is_server_error() => {
            reconnect_later(exchange, &failure, &messages.failure)
        }
        other => other?,
    };
    match response {
        MessageResponse::Complete(acknowledge) => messages.acknowledge = acknowledge,
        MessageResponse::Stream(body) => {
            (messages.is_stream, transfer.response_body) = (true, body)
        }
        MessageResponse::Upgrade(socket) => transfer.upgrade = Some(Box::new(socket)),
    }
    Ok(())
}

impl std::fmt::Debug for MessageTransfer<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("MessageTransfer")
            .finish_non_exhaustive()
    }
}
