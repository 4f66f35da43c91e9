//! Response heads (RFC 9112 §4), as strict as request heads: upstreams are not trusted either.

use bytes::Bytes;
use http::header::{self, HeaderValue};
use http::{Method, StatusCode, Version};
use tidegate_policy::Headers;

use super::bytes_class::field_value_length;
use super::fields::{Fields, first_line_error, parse_fields};
use super::{Framing, HeadError, HeadLimits};

/// A response head, with its hop-by-hop information extracted from the fields.
#[derive(Debug)]
pub struct ResponseHead {
    /// The status, 100 to 999.
    pub status: StatusCode,
    /// HTTP/1.0 or HTTP/1.1.
    pub version: Version,
    /// The end-to-end fields; `Connection` and `Upgrade` only with status 101.
    pub headers: Headers,
    /// The body framing.
    pub framing: Framing,
    /// Whether the connection may carry another request.
    pub keep_alive: bool,
    /// The upstream's idle timeout, if `Keep-Alive` specifies one.
    pub keep_alive_seconds: Option<u32>,
}

/// Parses the complete head of a response to a request with `method`; `head` ends with its empty
/// line.
///
/// # Errors
/// [`HeadError`] for a head that breaks the grammar, a limit, or is ambiguous about its length.
pub fn parse_response(
    head: &Bytes,
    method: &Method,
    limits: &HeadLimits,
) -> Result<ResponseHead, HeadError> {
    let (lines, _length) = ResponseLines::read(head, limits)?;
    lines.into_head(head.clone(), method)
}

/// The parsed lines of a response head, not yet checked against each other.
pub(crate) struct ResponseLines {
    version: Version,
    status: StatusCode,
    fields: Fields,
}

impl ResponseLines {
    /// Parses the head at the front of `text`; returns it with its length.
    pub(crate) fn read(
        text: &[u8],
        limits: &HeadLimits,
    ) -> Result<(ResponseLines, usize), HeadError> {
        let (version, status, length) =
            read_status_line(text).ok_or_else(|| first_line_error(text, HeadError::FirstLine))?;
        let (fields, length) = parse_fields(text, length, limits.fields_max)?;
        let lines = ResponseLines {
            version,
            status,
            fields,
        };
        Ok((lines, length))
    }

    /// Combines the lines into the head of the response to a request with `method`; `text` is what they were parsed from.
    pub(crate) fn into_head(self, text: Bytes, method: &Method) -> Result<ResponseHead, HeadError> {
        let ResponseLines {
            version,
            status,
            mut fields,
        } = self;
        let is_11 = version == Version::HTTP_11;
        if fields.is_chunked && !is_11 {
            return Err(HeadError::TransferEncoding);
        }
        if fields.is_chunked && fields.content_length.is_some() {
            return Err(HeadError::AmbiguousLength);
        }
        let framing = if has_no_body(method, status) {
            Framing::Empty
        } else if fields.is_chunked {
            Framing::Chunked
        } else {
            match fields.content_length {
                Some(0) => Framing::Empty,
                Some(length) => Framing::Length(length),
                None => Framing::UntilClose,
            }
        };
        let mut headers = fields.take_headers(text);
        if status == StatusCode::SWITCHING_PROTOCOLS {
            headers.set(header::CONNECTION, HeaderValue::from_static("upgrade"));
        } else if fields.has_upgrade {
            headers.discard(&header::UPGRADE);
        }
        let connection = &fields.connection;
        let keep_alive =
            framing != Framing::UntilClose && !connection.close && (is_11 || connection.keep_alive);
        Ok(ResponseHead {
            status,
            version,
            headers,
            framing,
            keep_alive: keep_alive && fields.keep_alive_seconds != Some(0),
            keep_alive_seconds: fields.keep_alive_seconds,
        })
    }
}

/// Whether a response has no body regardless of its fields (RFC 9112 §6.3).
pub(crate) fn has_no_body(method: &Method, status: StatusCode) -> bool {
    *method == Method::HEAD
        || status.is_informational()
        || status == StatusCode::NO_CONTENT
        || status == StatusCode::NOT_MODIFIED
}

/// Parses the line at the front of `text`; returns version and status with its length, including CR LF.
fn read_status_line(text: &[u8]) -> Option<(Version, StatusCode, usize)> {
    let version = match text.get(..9)? {
        b"HTTP/1.1 " => Version::HTTP_11,
        b"HTTP/1.0 " => Version::HTTP_10,
        _ => return None,
    };
    let status = StatusCode::from_bytes(text.get(9..12)?).ok()?;
    let reason = &text[12..];
    let end = field_value_length(reason);
    // The space before an empty reason is required, but some servers leave it out, which does no harm.
    let is_apart = matches!(reason.first(), Some(b' ' | b'\r'));
    let is_line = is_apart && reason[end..].starts_with(b"\r\n");
    is_line.then_some((version, status, 12 + end + 2))
}
