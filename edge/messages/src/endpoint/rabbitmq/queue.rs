//! The queue that the edge declares for one client.

use lapin::{
    Channel,
    options::QueueDeclareOptions,
    types::{AMQPValue, FieldTable, ShortString},
};
use tidegate_model::api::Qos;

use super::convert::short;
use crate::endpoint::{EndpointError, SubscribeRequest};

/// The queue of a client that does not return is deleted after a week, as Kafka's offsets are.
const EXPIRY_MS: i32 = 7 * 24 * 3_600_000;

pub(super) fn name(
    request: &SubscribeRequest<'_>,
    exchange: &ShortString,
) -> Result<ShortString, EndpointError> {
    short(&format!(
        "gravitee/gio-gateway/{}/{}",
        request.client_identifier,
        request.state_name(exchange.as_str())
    ))
}

/// Declares the queue unless it exists, and returns the channel. A declaration that fails closes its channel.
pub(super) async fn declare(
    name: &ShortString,
    request: &SubscribeRequest<'_>,
    open: impl AsyncFn() -> Result<Channel, EndpointError>,
) -> Result<Channel, EndpointError> {
    let attempt = async |passive, arguments: &FieldTable| {
        // Always durable: RabbitMQ 4 deprecates other queues that several connections share.
        let options = QueueDeclareOptions {
            passive,
            durable: true,
            auto_delete: request.qos == Qos::None,
            ..Default::default()
        };
        let channel = open().await?;
        channel
            .queue_declare(name.clone(), options, arguments.clone())
            .await?;
        Ok::<_, EndpointError>(channel)
    };
    let mut arguments = FieldTable::default();
    arguments.insert("x-expires".into(), AMQPValue::LongInt(EXPIRY_MS));
    if request.qos == Qos::None {
        return attempt(false, &arguments).await;
    }
    if request.kind.push().is_some() {
        // Retries and a rate limit can hold a message for longer than the broker's 30 minutes.
        arguments.insert("x-consumer-timeout".into(), AMQPValue::LongInt(EXPIRY_MS));
    }
    // A quorum queue would discard a message that is returned 20 times. Classic queues reject the argument.
    let mut for_quorum = arguments.clone();
    for_quorum.insert("x-delivery-limit".into(), AMQPValue::LongInt(-1));
    for (passive, arguments) in [(true, &arguments), (false, &for_quorum)] {
        match attempt(passive, arguments).await {
            Err(EndpointError::Rejected(_)) => {}
            result => return result,
        }
    }
    attempt(false, &arguments).await
}
