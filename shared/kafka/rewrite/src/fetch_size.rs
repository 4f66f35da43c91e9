//! How much a client may ask for at once.

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, ReadError, RequestHead, Value, request};

/// A fetch request for more than `bytes_max` as one for so much; `None` for all others. Clients always get on, because brokers
/// send the first batch whatever its length (KIP-74).
pub(crate) fn reduce(
    head: &RequestHead,
    frame: &Bytes,
    bytes_max: i32,
) -> Result<Option<(RequestHead, Bytes)>, ReadError> {
    if !matches!(head.key, ApiKey::FETCH | ApiKey::SHARE_FETCH) {
        return Ok(None);
    }
    let bytes_max = i64::from(bytes_max);
    let asked = head.peek(frame, "MaxBytes")?;
    let asked = asked.as_ref().and_then(Value::as_int);
    if asked.is_none_or(|asked| asked <= bytes_max) {
        return Ok(None);
    }
    let mut body = head.read_body(frame)?;
    body.set("MaxBytes", Value::Int(bytes_max));
    let frame = request(head, &body).content();
    Ok(Some((RequestHead::read(&frame)?, frame)))
}
