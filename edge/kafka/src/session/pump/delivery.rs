//! Forwards produce requests whose batches may have grown too large.

use bytes::Bytes;
use tidegate_kafka_codec::{Frame, correlation};
use tidegate_kafka_rewrite::{Delivery, DeliveryAction, PendingRequest};
use tidegate_policy::budget::Resource;
use tidegate_tracer::Span;
use tokio::{sync::oneshot, time::Instant};

use super::{in_flight::InFlight, requests::RequestLoop, run::Pump};
use crate::{close_reason::CloseReason, frames::Outbox, usage::Produced};

impl Pump<'_> {
    pub(super) fn needs_delivery(&self, pending: &PendingRequest) -> bool {
        !pending.rewritten.is_empty()
            && !self
                .rewriter
                .borrow()
                .batches
                .expects_to_fit(&pending.rewritten)
    }

    /// Learns from the response to changed batches. Logs one that was too large, because few clients show the error's message.
    pub(super) fn observe_batches(
        &self,
        pending: &PendingRequest,
        response: &mut Bytes,
    ) -> Result<(), CloseReason> {
        if pending.rewritten.is_empty() {
            return Ok(());
        }
        let observed = self.rewriter.borrow_mut().batches.observe(
            &pending.rewritten,
            pending.version,
            response,
        );
        if let Some(error) = observed.map_err(|error| self.protocol_error(&error.to_string()))? {
            let (api, client) = (self.advertised.api.id.as_str(), self.session.remote);
            tracing::warn!(%error, %client, tidegate.api.id = api, "a changed Kafka batch is too large");
        }
        Ok(())
    }
}

impl RequestLoop<'_, '_> {
    /// Sends a request until each of its batches is stored or has failed, and queues the one response for the client.
    pub(super) async fn deliver(
        &mut self,
        request: Frame,
        mut pending: PendingRequest,
        produced: Option<Box<Produced>>,
        span: Option<Box<Span>>,
        outbox: &mut Outbox,
    ) -> Result<(), CloseReason> {
        let (pump, started) = (self.pump, Instant::now());
        // For the changed records and their parts. Waiting here would hold the memory of the client's frame.
        let _memory = pump
            .api
            .worker
            .services
            .shares
            .charge(Resource::Memory, 2 * request.len());
        let mut delivery =
            Delivery::new(&request.content()).map_err(|_unreadable| CloseReason::Unreadable)?;
        drop(request);
        let (response, has_failed) = loop {
            let frame = self
                .send_and_wait(delivery.request(), &pending, outbox)
                .await?;
            let action = pump
                .api
                .turns
                .run(|| delivery.advance(&frame, &mut pending.rewritten))
                .await;
            let action = action.map_err(|error| pump.protocol_error(&error.to_string()))?;
            if let DeliveryAction::Complete {
                response,
                has_failed,
                stored_before_failure: stored,
            } = action
            {
                if stored > 0 {
                    let (api, client) = (pump.advertised.api.id.as_str(), pump.session.remote);
                    tracing::warn!(stored, %client, tidegate.api.id = api, "only a part of a split Kafka batch was stored");
                }
                break (response, has_failed);
            }
        };
        let expects_response = pending.expects_response;
        // All earlier requests have had their responses, so this is the only entry.
        pump.in_flight.borrow_mut().push(InFlight::Broker {
            pending,
            started,
            produced,
            span,
        });
        match pump.handle_response(response).await? {
            Some(response) if expects_response => pump.queue_response(response),
            // Brokers report an error to a producer with `acks=0` by closing its connection.
            _ if has_failed => return Err(CloseReason::Denied),
            _ => {}
        }
        Ok(())
    }

    async fn send_and_wait(
        &mut self,
        request: Frame,
        pending: &PendingRequest,
        outbox: &mut Outbox,
    ) -> Result<Bytes, CloseReason> {
        self.renew(outbox).await?;
        let (response_tx, response) = oneshot::channel();
        self.pump.in_flight.borrow_mut().push(InFlight::Internal {
            response_tx,
            broker_timeout: pending.broker_timeout,
            started: Instant::now(),
        });
        outbox.push(request);
        self.flush(outbox).await?;
        let frame = response
            .await
            .map_err(|_closed| CloseReason::ClusterBroken)?;
        if correlation(&frame) != Ok(pending.correlation) {
            return Err(self
                .pump
                .protocol_error("a response with the wrong correlation ID"));
        }
        Ok(frame)
    }
}
