//! Request heads (RFC 9112 §3): strict, because two parsers that read a message differently are a smuggling hole.

use std::ops::Range;

use bytes::Bytes;
use http::header::{self, HeaderValue};
use http::uri::PathAndQuery;
use http::{Method, Uri, Version};
use tidegate_policy::{Headers, escape_query};

use super::bytes_class::{is_host, is_token, target_length};
use super::fields::{Fields, first_line_error, parse_fields};
use super::path::normalize_target;
use super::{Framing, HeadError, HeadLimits};
use crate::message::{InterimResponses, RequestParts};

/// Longest method accepted; registered ones have at most 17 bytes.
pub(super) const METHOD_BYTES_MAX: usize = 32;

/// A request head, with its hop-by-hop information extracted from the fields.
#[derive(Debug)]
pub struct RequestHead {
    /// The request as the handler receives it.
    ///
    /// The authority of an absolute-form target has become the `Host` field. Besides the end-to-end
    /// fields, `Connection: upgrade` and `Upgrade` are present if the client offers a protocol that is tunnelled.
    pub parts: Box<RequestParts>,
    /// The body framing.
    pub framing: Framing,
    /// Whether the connection may carry another request.
    pub keep_alive: bool,
    /// Whether the client waits for `100 Continue` before it sends the body.
    pub expects_continue: bool,
}

/// Parses a complete head, `head` ending with its empty line.
///
/// # Errors
/// [`HeadError`] for everything that RFC 9112 lets a server reject and that parsers are known to
/// disagree on.
pub fn parse_request(head: &Bytes, limits: &HeadLimits) -> Result<RequestHead, HeadError> {
    let (lines, _length) = RequestLines::read(head, limits)?;
    lines.into_head(head.clone())
}

/// The parsed lines of a request head, not yet checked against each other.
pub(crate) struct RequestLines {
    first: RequestLine,
    fields: Fields,
}

struct RequestLine {
    method: Method,
    /// Range of the target in the text.
    target: Range<usize>,
    version: Version,
}

impl RequestLines {
    /// Parses the head at the front of `text`; returns it with its length.
    pub(crate) fn read(
        text: &[u8],
        limits: &HeadLimits,
    ) -> Result<(RequestLines, usize), HeadError> {
        let (first, length) =
            read_request_line(text, limits).map_err(|error| first_line_error(text, error))?;
        let (fields, length) = parse_fields(text, length, limits.fields_max)?;
        Ok((RequestLines { first, fields }, length))
    }

    /// Combines the lines into a head; `text` is what they were parsed from.
    pub(crate) fn into_head(self, text: Bytes) -> Result<RequestHead, HeadError> {
        let RequestLines { first, mut fields } = self;
        let target = text.slice(first.target);
        let headers = fields.take_headers(text);
        let (target, authority) = parse_target(&first.method, target)?;
        assemble(
            first.method,
            target,
            first.version,
            authority,
            &fields,
            headers,
        )
    }
}

/// Parses the line at the front of `text`; returns it with its length, including CR LF.
fn read_request_line(text: &[u8], limits: &HeadLimits) -> Result<(RequestLine, usize), HeadError> {
    let method_end = text.iter().position(|byte| *byte == b' ');
    let method_end = method_end.ok_or(HeadError::FirstLine)?;
    let start = method_end + 1;
    let end = start + target_length(&text[start..]);
    if matches!(text.get(end), None | Some(b'\r')) {
        return Err(HeadError::FirstLine);
    }
    let method = &text[..method_end];
    if method.len() > METHOD_BYTES_MAX || !is_token(method) {
        return Err(HeadError::Method);
    }
    let method = Method::from_bytes(method).map_err(|_invalid| HeadError::Method)?;
    if end - start > limits.target_bytes_max {
        return Err(HeadError::TargetTooLong);
    }
    if start == end || text[end] != b' ' {
        return Err(HeadError::Target);
    }
    let version_end = end + 9;
    let version = match text.get(end + 1..version_end) {
        Some(b"HTTP/1.1") => Version::HTTP_11,
        Some(b"HTTP/1.0") => Version::HTTP_10,
        Some([b'H', b'T', b'T', b'P', b'/', major, b'.', minor])
            if major.is_ascii_digit() && minor.is_ascii_digit() =>
        {
            return Err(HeadError::Version);
        }
        _ => return Err(HeadError::FirstLine),
    };
    if !text[version_end..].starts_with(b"\r\n") {
        return Err(HeadError::FirstLine);
    }
    let line = RequestLine {
        method,
        target: start..end,
        version,
    };
    Ok((line, version_end + 2))
}

/// The fields `uri` and `raw_target` of [`RequestParts`].
struct Target {
    uri: Uri,
    raw_target: Option<Box<str>>,
}

/// Splits a target into origin form and, if it is absolute, the authority that replaces `Host` (RFC 9112 §3.2).
fn parse_target(
    method: &Method,
    target: Bytes,
) -> Result<(Target, Option<HeaderValue>), HeadError> {
    if *method == Method::CONNECT {
        return Err(HeadError::Connect);
    }
    if target[0] == b'/' {
        return Ok((origin_form(target)?, None));
    }
    if &target[..] == b"*" {
        return if *method == Method::OPTIONS {
            Ok((
                Target {
                    uri: Uri::from_static("*"),
                    raw_target: None,
                },
                None,
            ))
        } else {
            Err(HeadError::Target)
        };
    }
    let scheme = memchr::memmem::find(&target, b"://").ok_or(HeadError::Target)?;
    let is_http = target[..scheme].eq_ignore_ascii_case(b"http")
        || target[..scheme].eq_ignore_ascii_case(b"https");
    if !is_http {
        return Err(HeadError::Target);
    }
    let rest = target.slice(scheme + 3..);
    let end = rest
        .iter()
        .position(|byte| matches!(byte, b'/' | b'?'))
        .unwrap_or(rest.len());
    let authority = rest.slice(..end);
    if !is_host(&authority) {
        return Err(HeadError::Host);
    }
    let path = match rest.get(end) {
        None => Bytes::from_static(b"/"),
        Some(b'/') => rest.slice(end..),
        Some(_) => Bytes::from([b"/", &rest[end..]].concat()),
    };
    let authority =
        HeaderValue::from_maybe_shared(authority).map_err(|_invalid| HeadError::Host)?;
    Ok((origin_form(path)?, Some(authority)))
}

fn origin_form(target: Bytes) -> Result<Target, HeadError> {
    if memchr::memchr3(b'"', b'<', b'>', &target).is_none() {
        return Ok(Target {
            uri: normalized_uri(target)?,
            raw_target: None,
        });
    }
    let text = std::str::from_utf8(&target).map_err(|_invalid| HeadError::Target)?;
    let (_, query) = text.split_once('?').ok_or(HeadError::Target)?;
    let uri = normalized_uri(escape_query(text).into())?;
    let raw_target = format!("{}?{query}", uri.path());
    Ok(Target {
        uri,
        raw_target: Some(raw_target.into()),
    })
}

fn normalized_uri(path: Bytes) -> Result<Uri, HeadError> {
    let target = PathAndQuery::from_maybe_shared(path).map_err(|_invalid| HeadError::Target)?;
    Ok(normalize_target(target)?.into())
}

/// Whether an upgrade is forwarded: an offer of one protocol that is no form of HTTP or TLS. With those, a client could send
/// requests to the upstream that pass no route and no policy. Any other offer is ignored, as RFC 9110 §7.8 allows.
fn is_tunnelled(headers: &Headers) -> bool {
    let mut offers = headers.find_all(&header::UPGRADE);
    let (Some(protocol), None) = (offers.next(), offers.next()) else {
        return false;
    };
    let carries_http = [&b"http"[..], b"h2", b"h3", b"tls"].iter().any(|start| {
        protocol
            .get(..start.len())
            .is_some_and(|found| found.eq_ignore_ascii_case(start))
    });
    !carries_http && protocol.splitn(2, |byte| *byte == b'/').all(is_token)
}

fn assemble(
    method: Method,
    target: Target,
    version: Version,
    authority: Option<HeaderValue>,
    fields: &Fields,
    mut headers: Headers,
) -> Result<RequestHead, HeadError> {
    let is_11 = version == Version::HTTP_11;
    if fields.has_bad_host || fields.host_count > 1 || is_11 && fields.host_count == 0 {
        return Err(HeadError::Host);
    }
    if let Some(authority) = authority {
        headers.set(header::HOST, authority);
    }
    let framing = match (fields.is_chunked, fields.content_length) {
        (true, Some(_)) => return Err(HeadError::AmbiguousLength),
        (true, None) if !is_11 => return Err(HeadError::TransferEncoding),
        (true, None) => Framing::Chunked,
        (false, Some(0) | None) => Framing::Empty,
        (false, Some(length)) => Framing::Length(length),
    };
    let upgrades =
        is_11 && fields.connection.upgrade && framing == Framing::Empty && is_tunnelled(&headers);
    if upgrades {
        headers.set(header::CONNECTION, HeaderValue::from_static("upgrade"));
    } else if fields.has_upgrade {
        headers.discard(&header::UPGRADE);
    }
    if fields.accepts_trailers {
        headers.set(header::TE, HeaderValue::from_static("trailers"));
    }
    let connection = &fields.connection;
    let parts = RequestParts {
        method,
        uri: target.uri,
        raw_target: target.raw_target,
        version,
        headers,
        has_unusual_names: fields.has_unusual_names,
        interim: InterimResponses::default(),
        read_timeout: None,
    };
    Ok(RequestHead {
        parts: Box::new(parts),
        framing,
        keep_alive: !connection.close && (is_11 || connection.keep_alive),
        expects_continue: is_11 && fields.expects_continue && framing != Framing::Empty,
    })
}
