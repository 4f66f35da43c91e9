//! Caps the size of fetch requests.

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, ReadError, RequestHead, Value, request};

/// Lowers a fetch request's `MaxBytes` to `bytes_max`; `None` if no change is needed. Clients still
/// make progress, because brokers send the first batch regardless of its size (KIP-74).
pub(crate) fn cap_fetch_size(
    head: &RequestHead,
    frame: &Bytes,
    bytes_max: i32,
) -> Result<Option<(RequestHead, Bytes)>, ReadError> {
    if !matches!(head.key, ApiKey::FETCH | ApiKey::SHARE_FETCH) {
        return Ok(None);
    }
    let bytes_max = i64::from(bytes_max);
    let requested = head.peek(frame, "MaxBytes")?;
    let requested = requested.as_ref().and_then(Value::as_int);
    if requested.is_none_or(|requested| requested <= bytes_max) {
        return Ok(None);
    }
    let mut body = head.read_body(frame)?;
    body.set("MaxBytes", Value::Int(bytes_max));
    let frame = request(head, &body).content();
    Ok(Some((RequestHead::read(&frame)?, frame)))
}
