//! `http-post`: publishes the body of a request.

use std::rc::Rc;

use bytes::Bytes;
use http::{HeaderName, StatusCode, header};
use tidegate_edge_core::{access_log::CREDENTIAL_HEADERS, error_keys};
use tidegate_policy::{Exchange, Failure, Message};

use crate::{
    MessageRequest, MessageResponse, MessageWorker, error_response::failure, headers::TOMBSTONE,
    pipeline::Publisher,
};

/// Headers that are not copied besides credentials: they describe the request only. The key header is listed for APIs
/// whose plans do not read it.
static OMITTED: [HeaderName; 9] = [
    header::CONNECTION,
    header::CONTENT_LENGTH,
    header::EXPECT,
    header::TE,
    header::TRAILER,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
    HeaderName::from_static("x-gravitee-api-key"),
    HeaderName::from_static(TOMBSTONE),
];

/// Responds with 202 once the broker has the message.
pub(super) async fn serve(
    worker: &Rc<MessageWorker>,
    request: &MessageRequest,
    copies_headers: bool,
    takes_tombstones: bool,
    exchange: &mut Exchange,
) -> Result<MessageResponse, Box<Failure>> {
    let content = exchange
        .request
        .content
        .bytes()
        .cloned()
        .unwrap_or_default();
    let is_tombstone = is_tombstone(exchange, &content, takes_tombstones)?;
    let mut message = Message::new(
        (!is_tombstone).then_some(content),
        &*worker.parts.services.time_and_random,
    );
    if copies_headers {
        let is_omitted = |name| {
            OMITTED
                .iter()
                .chain(&CREDENTIAL_HEADERS)
                .chain(request.api.credentials.key_headers())
                .any(|omitted| omitted == name)
        };
        let headers = exchange
            .request
            .headers
            .iter()
            .filter(|(name, _)| !is_omitted(*name));
        message.headers = headers
            .map(|(name, value)| (name.as_str(), Bytes::copy_from_slice(value.as_bytes())))
            .collect();
        let headers = &exchange.request.headers;
        message.headers.mark_received(|name, value| {
            HeaderName::try_from(name)
                .is_ok_and(|name| headers.received(&name).any(|sent| sent == value))
        });
    }
    Publisher::new(worker, request, exchange)
        .publish(message, exchange)
        .await?;
    exchange.response.status = StatusCode::ACCEPTED;
    Ok(MessageResponse::Complete(None))
}

/// A request for a tombstone that cannot have one is rejected, because an empty message would delete nothing.
fn is_tombstone(
    exchange: &Exchange,
    content: &[u8],
    is_allowed: bool,
) -> Result<bool, Box<Failure>> {
    let problem = match exchange
        .request
        .headers
        .find(&HeaderName::from_static(TOMBSTONE))
    {
        None => return Ok(false),
        Some(value) if value.eq_ignore_ascii_case(b"false") => return Ok(false),
        Some(value) if !value.eq_ignore_ascii_case(b"true") => {
            "Tidegate-Tombstone must be true or false"
        }
        Some(_) if !is_allowed => "This API takes no tombstones",
        Some(_) if !content.is_empty() => "A tombstone has no body",
        Some(_) => return Ok(true),
    };
    Err(failure(
        StatusCode::BAD_REQUEST,
        error_keys::INVALID_TOMBSTONE,
        problem,
    ))
}
