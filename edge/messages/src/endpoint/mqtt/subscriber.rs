//! The task of one MQTT subscriber.

use std::{cell::RefCell, collections::VecDeque, pin::pin, sync::Arc, time::Duration};

use futures::future::join;
use rumqttc::{
    AsyncClient, ConnectionError, DisconnectReasonCode, Event, EventLoop, ManualAck, Outgoing,
    Packet, Publish, StateError, SubscribeReasonCode,
};
use tidegate_expression::{Text, TimeAndRandom};
use tidegate_policy::Message;
use tokio::{sync::oneshot, time::timeout};

use super::session::Takeover;
use crate::endpoint::{
    EndpointError,
    delivery_channel::{Acknowledged, DeliverySender, confirm},
};

/// Time for the last acknowledgements and the DISCONNECT packet.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// No client of the edge subscribes to it.
const UNUSED_FILTER: &str = "tidegate/unused";

/// The packet ID of a message; `None` at QoS 0.
type PacketId = Option<u16>;
type Subscribed = oneshot::Sender<Result<(), EndpointError>>;

pub(super) struct Subscriber {
    client: AsyncClient,
    deliveries: DeliverySender<PacketId>,
    takeover: Takeover,
    /// In the order of arrival, which is the order that acknowledgements must have, each with whether it is due.
    unacknowledged: RefCell<VecDeque<(u16, ManualAck, bool)>>,
    time_and_random: Arc<dyn TimeAndRandom>,
}

impl Subscriber {
    pub(super) fn new(
        client: AsyncClient,
        deliveries: DeliverySender<PacketId>,
        takeover: Takeover,
        time_and_random: Arc<dyn TimeAndRandom>,
    ) -> Self {
        Self {
            client,
            deliveries,
            takeover,
            unacknowledged: RefCell::default(),
            time_and_random,
        }
    }

    /// Runs until the connection fails or the client leaves. `subscribed` gets the broker's response. With
    /// `is_unsubscribing`, an UNSUBSCRIBE has followed the SUBSCRIBE.
    pub(super) async fn run(
        self,
        mut events: Box<EventLoop>,
        acknowledged: Acknowledged<PacketId>,
        subscribed: Subscribed,
        is_unsubscribing: bool,
    ) {
        // Polling the event loop is not cancelled before the end: it may be within a packet.
        let mut receiving = pin!(self.receive(&mut events, subscribed, is_unsubscribing));
        tokio::select! {
            result = &mut receiving => {
                if let Err(error) = result {
                    self.deliveries.fail(lost(error, &self.takeover)).await;
                }
            }
            () = self.acknowledge(acknowledged) => {
                // Closing with unread messages resets the connection, and the broker may lose the last acknowledgements.
                // Its response to this shows that it has read them. The connection is dropped either way.
                let closing = join(self.client.unsubscribe(UNUSED_FILTER), receiving);
                let _ = timeout(CLOSE_TIMEOUT, closing).await;
            }
        }
    }

    async fn receive(
        &self,
        events: &mut EventLoop,
        subscribed: Subscribed,
        mut is_unsubscribing: bool,
    ) -> Result<(), ConnectionError> {
        let mut subscribed = Some(subscribed);
        loop {
            let result = match events.poll().await? {
                Event::Incoming(Packet::Publish(publish)) => {
                    // A resumed session sends its messages before the SUBACK, and they need a reader.
                    subscribed.take().map(|subscribed| subscribed.send(Ok(())));
                    let ack = self.client.prepare_ack(&publish);
                    let id = ack.is_some().then_some(publish.pkid);
                    self.unacknowledged
                        .borrow_mut()
                        .extend(ack.map(|ack| (publish.pkid, ack, false)));
                    self.deliveries
                        .deliver(self.message(publish), id, id.is_some())
                        .await;
                    self.deliveries.wait_for_memory().await;
                    continue;
                }
                Event::Incoming(Packet::SubAck(response)) => match response.return_codes.first() {
                    Some(SubscribeReasonCode::Success(_)) => Ok(()),
                    other => Err(EndpointError::rejected(format_args!(
                        "the broker rejected the subscription: {other:?}"
                    ))),
                },
                Event::Incoming(Packet::UnsubAck(_)) => {
                    if !std::mem::take(&mut is_unsubscribing) {
                        let _ = self.client.try_disconnect();
                    }
                    continue;
                }
                Event::Outgoing(Outgoing::Disconnect) => return Ok(()),
                _ => continue,
            };
            subscribed.take().map(|subscribed| subscribed.send(result));
        }
    }

    /// Sends acknowledgements until the client has left.
    async fn acknowledge(&self, mut acknowledged: Acknowledged<PacketId>) {
        while let Some((id, sent)) = acknowledged.recv().await {
            if let Some((_, _, is_due)) = self
                .unacknowledged
                .borrow_mut()
                .iter_mut()
                .find(|(known, ..)| Some(*known) == id)
            {
                *is_due = true;
            }
            let next = || {
                self.unacknowledged
                    .borrow_mut()
                    .pop_front_if(|(_, _, is_due)| *is_due)
            };
            while let Some((_, ack, _)) = next() {
                // This fails only without a connection, which the receiving side reports.
                let _ = self.client.manual_ack(ack).await;
            }
            confirm(sent);
        }
    }

    fn message(&self, publish: Publish) -> Message {
        let mut message = Message::new(Some(publish.payload), &*self.time_and_random);
        let properties = publish.properties.unwrap_or_default();
        message.headers = properties.user_properties.into_iter().collect();
        if let Some(content_type) = properties.content_type {
            message.headers.set("content-type", content_type);
        }
        let response_topic = properties
            .response_topic
            .map(|topic| ("responseTopic", topic.into()));
        let metadata = [
            (
                "topic",
                String::from_utf8_lossy(&publish.topic).into_owned().into(),
            ),
            ("qos", (publish.qos as i64).into()),
            ("retain", publish.retain.into()),
        ];
        message.metadata = metadata
            .into_iter()
            .chain(response_topic)
            .map(|(name, value)| (Text::constant(name), value))
            .collect();
        message
    }
}

fn lost(error: ConnectionError, takeover: &Takeover) -> EndpointError {
    match error {
        ConnectionError::MqttState(StateError::ServerDisconnect {
            reason_code: DisconnectReasonCode::SessionTakenOver,
            ..
        }) => EndpointError::SessionTakenOver,
        _ if takeover.has_happened() => EndpointError::SessionTakenOver,
        other => EndpointError::disconnected(other),
    }
}
