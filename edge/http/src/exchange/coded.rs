//! Bodies in a content coding, such as gzip: steps see what was coded, and so does whoever gets the body afterwards.
//!
//! Without this a client could hide a body from every policy that looks for threats by compressing it.

use bytes::Bytes;
use http::{
    HeaderValue, StatusCode,
    header::{ACCEPT_ENCODING, CONTENT_ENCODING},
};
use tidegate_policy::{
    Effort, Failure, Headers, RequestFacts, ResponseFacts, Services, Unfinished,
};

use super::call::connection_error;
use crate::coding::{self, CODINGS, CodingError};

/// Key of a request whose body has a coding that the edge does not know.
const UNKNOWN_KEY: &str = "REQUEST_CONTENT_ENCODING_UNSUPPORTED";

/// Key of a request whose body is not what its coding says.
const INVALID_KEY: &str = "REQUEST_CONTENT_ENCODING_INVALID";

/// Key of a request whose body is small until it is decoded.
const TOO_LARGE_KEY: &str = "REQUEST_CONTENT_DECODED_TOO_LARGE";

/// How many times longer than its coded form a body usually is.
const EXPANSION: usize = 8;

/// Decodes the body that was read of a request.
///
/// # Errors
/// The client is told what is wrong with its body, and which codings it may use (RFC 9110 §15.5.16).
pub(super) async fn decode_request(
    request: &mut RequestFacts,
    bytes_max: u64,
    services: &Services,
) -> Result<(), Box<Failure>> {
    let Some(coded) = request.content.bytes() else {
        return Ok(());
    };
    match decode(&request.headers, coded, bytes_max, services).await? {
        Ok(None) => {}
        Ok(Some(decoded)) => {
            request.content.set(decoded);
            request.headers.discard(&CONTENT_ENCODING);
        }
        Err(error) => {
            let (status, key) = match error {
                CodingError::Unknown(_) => (StatusCode::UNSUPPORTED_MEDIA_TYPE, UNKNOWN_KEY),
                CodingError::Malformed(_) => (StatusCode::BAD_REQUEST, INVALID_KEY),
                CodingError::TooLarge { .. } => (StatusCode::PAYLOAD_TOO_LARGE, TOO_LARGE_KEY),
            };
            let mut failure = Failure::new(status).with_key(key);
            if status == StatusCode::UNSUPPORTED_MEDIA_TYPE {
                let known = HeaderValue::from_static(CODINGS);
                failure = failure.with_header(ACCEPT_ENCODING, known);
            }
            let message = error.to_string();
            return Err(Box::new(failure.with_message(message.as_str())));
        }
    }
    Ok(())
}

/// Decodes the body that was read of a response. One in an unknown coding stays as it is: the client may know it.
///
/// # Errors
/// The endpoint's body cannot be decoded.
pub(super) async fn decode_response(
    response: &mut ResponseFacts,
    bytes_max: u64,
    services: &Services,
) -> Result<(), Box<Failure>> {
    // A part of what was coded cannot be decoded.
    if response.status == StatusCode::PARTIAL_CONTENT {
        return Ok(());
    }
    let Some(coded) = response.content.bytes() else {
        return Ok(());
    };
    match decode(&response.headers, coded, bytes_max, services).await? {
        Ok(None) | Err(CodingError::Unknown(_)) => Ok(()),
        Ok(Some(decoded)) => {
            response.content.set(decoded);
            response.headers.discard(&CONTENT_ENCODING);
            Ok(())
        }
        Err(error) => Err(Box::new(connection_error().with_cause(error))),
    }
}

/// Decodes a body, on another thread if it is long; `None` if it is not coded.
async fn decode(
    headers: &Headers,
    coded: &Bytes,
    bytes_max: u64,
    services: &Services,
) -> Result<Result<Option<Bytes>, CodingError>, Unfinished> {
    if !coding::is_coded(headers) {
        return Ok(Ok(None));
    }
    let effort = Effort::on(coded.len().saturating_mul(EXPANSION));
    let (headers, coded) = (headers.clone(), coded.clone());
    let decoding = services.work(effort, &(), move |()| {
        coding::decode(&headers, &coded, bytes_max)
    });
    // Boxed: its room would otherwise be part of every exchange.
    Box::pin(decoding).await
}
