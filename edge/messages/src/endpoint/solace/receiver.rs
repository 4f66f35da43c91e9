//! The links on which one client receives, and their task.

use std::{convert::Infallible, sync::Arc, time::Duration};

use fe2o3_amqp::{
    Receiver,
    connection::ConnectionHandle,
    link::{delivery::DeliveryInfo, receiver::CreditMode},
    session::SessionHandle,
    types::{
        messaging::{Body, Source, TerminusDurability, TerminusExpiryPolicy},
        primitives::{Symbol, Value},
    },
};
use futures::{
    FutureExt as _,
    future::{join_all, select_all},
};
use tidegate_expression::{Text, TimeAndRandom};
use tidegate_model::api::Qos;
use tidegate_policy::budget::Permit;
use tokio::time::timeout;

use super::convert;
use crate::endpoint::{
    EndpointError, SubscribeRequest, SubscriberKind,
    connector::READ_BYTES_MAX,
    delivery_channel::{Acknowledged, DeliverySender, WINDOW, confirm},
};

/// Time for an acknowledgement to be sent, or a connection to be closed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// A session, and the connection that closes when it is dropped.
pub(super) struct OpenSession {
    pub(super) session: SessionHandle<()>,
    pub(super) connection: ConnectionHandle<()>,
    pub(super) _permit: Permit,
}

pub(super) struct Link {
    topic: Text,
    receiver: Receiver,
    /// Whether the broker keeps unacknowledged messages when it is detached.
    is_kept: bool,
}

/// The link of a message, by position, and its delivery.
type Delivered = (usize, DeliveryInfo);

pub(super) fn is_topic(address: &str) -> bool {
    address.starts_with("topic://")
}

impl OpenSession {
    pub(super) async fn close(mut self) {
        // The connection may be gone already.
        let _ = self.session.end().await;
        let _ = self.connection.close().await;
    }
}

impl Link {
    pub(super) async fn attach(
        open: &mut OpenSession,
        topic: &Text,
        address: String,
        request: &SubscribeRequest<'_>,
    ) -> Result<Self, EndpointError> {
        let is_topic = is_topic(&address);
        let mut source = Source::builder().address(address);
        if is_topic {
            // A shared subscription as the JMS mapping of AMQP has it, so that connections of one client split the messages.
            source = source.capabilities(["topic", "shared", "global"].map(Symbol::from).to_vec());
            if request.qos != Qos::None {
                source = source
                    .durable(TerminusDurability::UnsettledState)
                    .expiry_policy(TerminusExpiryPolicy::Never);
            }
        }
        let credit = match request.kind {
            SubscriberKind::Stream => CreditMode::Auto(WINDOW.into()),
            SubscriberKind::Poll { .. } | SubscriberKind::Push(_) => CreditMode::Manual,
        };
        let builder = Receiver::builder()
            .name(format!("tg{}|global", request.state_name(topic)))
            .source(source.build())
            .max_message_size(u64::from(READ_BYTES_MAX))
            .credit_mode(credit);
        let receiver = Box::pin(builder.attach(&mut open.session))
            .await
            .map_err(EndpointError::rejected)?;
        Ok(Self {
            topic: topic.clone(),
            receiver,
            is_kept: !is_topic || request.qos != Qos::None,
        })
    }

    /// Closes the link, which deletes its durable subscription.
    pub(super) async fn remove(self) -> Result<(), EndpointError> {
        Box::pin(self.receiver.close())
            .await
            .map_err(EndpointError::rejected)
    }

    async fn receive(
        &mut self,
        index: usize,
        deliveries: &DeliverySender<Delivered>,
        time_and_random: &dyn TimeAndRandom,
    ) -> Result<Infallible, EndpointError> {
        let mut credit = 0;
        loop {
            if deliveries.has_limit() && credit == 0 {
                credit = deliveries.wanted(0).await;
                self.receiver
                    .set_credit(credit.into())
                    .await
                    .map_err(EndpointError::disconnected)?;
            }
            let (delivery, message) = self
                .receiver
                .recv::<Body<Value>>()
                .await
                .map_err(EndpointError::disconnected)?
                .into_parts();
            credit = credit.saturating_sub(1);
            deliveries
                .deliver(
                    convert::incoming(message, &self.topic, time_and_random),
                    (index, delivery),
                    self.is_kept,
                )
                .await;
        }
    }
}

/// Passes deliveries on until the client leaves.
pub(super) async fn consume(
    open: OpenSession,
    mut links: Vec<Link>,
    deliveries: DeliverySender<Delivered>,
    mut acknowledged: Acknowledged<Delivered>,
    time_and_random: Arc<dyn TimeAndRandom>,
) {
    let disposers: Vec<_> = links.iter().map(|link| link.receiver.disposer()).collect();
    let receiving = links.iter_mut().enumerate().map(|(index, link)| {
        link.receive(index, &deliveries, &*time_and_random)
            .boxed_local()
    });
    let acknowledging = async {
        while let Some(((index, delivery), sent)) = acknowledged.recv().await {
            // A failure of the link reaches its receiver too.
            if let Ok(Ok(())) = timeout(WRITE_TIMEOUT, disposers[index].accept(delivery)).await {
                confirm(sent);
            }
        }
    };
    tokio::select! {
        (Err(error), ..) = select_all(receiving) => deliveries.fail(error).await,
        () = acknowledging => {}
    }
    let closing = async {
        // Detached and not closed, which would delete a durable subscription.
        join_all(links.into_iter().map(|link| link.receiver.detach())).await;
        open.close().await;
    };
    let _ = timeout(WRITE_TIMEOUT, Box::pin(closing)).await;
}
