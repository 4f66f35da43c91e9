//! Converts between messages and RabbitMQ's deliveries, properties and errors.

use lapin::{
    BasicProperties, ErrorKind,
    message::Delivery,
    protocol::AMQPErrorKind,
    types::{AMQPValue, FieldTable, ShortString},
};
use tidegate_expression::{Text, TimeAndRandom, Value};
use tidegate_policy::{Attributes, Message};

use crate::endpoint::{
    EndpointError, metadata,
    topics::{attribute, attribute_names},
};

const CONTENT_TYPE: &str = "content-type";
const PERSISTENT: u8 = 2;
/// Properties must fit into one frame, or the broker closes the connection that all publishers share.
const HEADER_BYTES_MAX: usize = 64 * 1024;
/// The broker routes a message to the keys in these headers too, which would let a client choose them.
const ROUTING_HEADERS: [&str; 2] = ["CC", "BCC"];

pub(super) fn short(text: &str) -> Result<ShortString, EndpointError> {
    ShortString::try_new(text).map_err(EndpointError::invalid)
}

/// Returns the value that attributes give a property, or else the one that the message has had. Headers cannot set one,
/// because `reply_to` chooses where a response goes.
fn property(
    message: &Message,
    attributes: &Attributes,
    names: &[&str],
    metadata_name: &str,
) -> Result<Option<ShortString>, EndpointError> {
    let value = attribute(&message.attributes, names)
        .or_else(|| attribute(attributes, names))
        .or_else(|| metadata(message, metadata_name));
    value
        .and_then(Value::to_text)
        .map(|text| short(&text))
        .transpose()
}

pub(super) fn properties(
    message: &Message,
    attributes: &Attributes,
) -> Result<BasicProperties, EndpointError> {
    if message
        .headers
        .iter()
        .map(|(name, value)| name.len() + value.len() + 8)
        .sum::<usize>()
        > HEADER_BYTES_MAX
    {
        return Err(EndpointError::TooLarge);
    }
    let mut headers = FieldTable::default();
    for (name, _) in message
        .headers
        .iter()
        .filter(|(name, _)| !ROUTING_HEADERS.contains(&name.as_str()))
    {
        let values = message
            .headers
            .get_all(name)
            .map(|value| AMQPValue::LongString(value.to_vec().into()));
        let value = match <[_; 1]>::try_from(values.collect::<Vec<_>>()) {
            Ok([value]) => value,
            Err(values) => AMQPValue::FieldArray(values.into()),
        };
        headers.insert(short(name)?, value);
    }
    // With an ID, a webhook can tell a redelivery from a new message.
    let id = property(
        message,
        attributes,
        attribute_names!("rabbitmq": "messageId"),
        "messageId",
    )?
    .map_or_else(|| short(&message.correlation_id()), Ok)?;
    let mut properties = BasicProperties::default()
        .with_headers(headers)
        .with_delivery_mode(PERSISTENT)
        .with_message_id(id);
    if let Some(id) = property(
        message,
        attributes,
        attribute_names!("rabbitmq": "correlationId"),
        "correlationId",
    )? {
        properties = properties.with_correlation_id(id);
    }
    if let Some(address) = property(
        message,
        attributes,
        attribute_names!("rabbitmq": "replyTo"),
        "replyTo",
    )? {
        properties = properties.with_reply_to(address);
    }
    Ok(
        match message
            .headers
            .text(CONTENT_TYPE)
            .and_then(|media_type| short(media_type).ok())
        {
            Some(media_type) => properties.with_content_type(media_type),
            None => properties,
        },
    )
}

/// Returns the message of a delivery, and takes its content.
pub(super) fn message(delivery: &mut Delivery, time_and_random: &dyn TimeAndRandom) -> Message {
    let mut message = Message::new(
        Some(std::mem::take(&mut delivery.data).into()),
        time_and_random,
    );
    let properties = &delivery.properties;
    for (name, value) in properties.headers().iter().flatten() {
        let values = value
            .as_array()
            .map_or(std::slice::from_ref(value), |values| values.as_slice());
        for value in values.iter().filter_map(scalar) {
            message.headers.append(name.as_str(), value);
        }
    }
    if let Some(media_type) = properties.content_type() {
        message.headers.set(CONTENT_TYPE, media_type.to_string());
    }
    if let Some(seconds) = properties.timestamp() {
        message.source_timestamp_ms = seconds.saturating_mul(1000);
    }
    let metadata = [
        ("exchange", delivery.exchange.as_str().into()),
        ("routingKey", delivery.routing_key.as_str().into()),
        ("redelivered", delivery.redelivered.into()),
    ];
    let optional = [
        ("messageId", properties.message_id()),
        ("correlationId", properties.correlation_id()),
        ("replyTo", properties.reply_to()),
    ];
    let optional = optional
        .into_iter()
        .filter_map(|(name, value)| Some((name, value.as_ref()?.as_str().into())));
    message.metadata = metadata
        .into_iter()
        .chain(optional)
        .map(|(name, value)| (Text::constant(name), value))
        .collect();
    message
}

/// Returns a header value as bytes; `None` for a table or a list.
fn scalar(value: &AMQPValue) -> Option<Vec<u8>> {
    let text = match value {
        AMQPValue::LongString(text) => return Some(text.as_bytes().to_vec()),
        AMQPValue::ByteArray(bytes) => return Some(bytes.as_slice().to_vec()),
        AMQPValue::ShortString(text) => text.to_string(),
        AMQPValue::Boolean(flag) => flag.to_string(),
        AMQPValue::ShortShortInt(number) => number.to_string(),
        AMQPValue::ShortShortUInt(number) => number.to_string(),
        AMQPValue::ShortInt(number) => number.to_string(),
        AMQPValue::ShortUInt(number) => number.to_string(),
        AMQPValue::LongInt(number) => number.to_string(),
        AMQPValue::LongUInt(number) => number.to_string(),
        AMQPValue::LongLongInt(number) => number.to_string(),
        AMQPValue::Timestamp(number) => number.to_string(),
        AMQPValue::Float(number) => number.to_string(),
        AMQPValue::Double(number) => number.to_string(),
        _ => return None,
    };
    Some(text.into_bytes())
}

/// Whether the broker has rejected the credentials (403) or the virtual host (530).
pub(super) fn is_access_denied(error: &lapin::Error) -> bool {
    matches!(error.kind(), ErrorKind::ProtocolError(cause) if matches!(cause.get_id(), 403 | 530))
}

/// The broker has no code for an oversized message.
pub(super) fn publish_error(error: lapin::Error) -> EndpointError {
    if error.to_string().contains("message size ") {
        EndpointError::TooLarge
    } else {
        error.into()
    }
}

impl From<lapin::Error> for EndpointError {
    fn from(error: lapin::Error) -> Self {
        match error.kind() {
            // These close only the channel: a missing permission, or an exchange that exists with other flags.
            ErrorKind::ProtocolError(cause) if matches!(cause.kind(), AMQPErrorKind::Soft(_)) => {
                Self::rejected(error)
            }
            _ => Self::disconnected(error),
        }
    }
}
