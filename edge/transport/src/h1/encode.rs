//! Writes heads and chunk framing.

use std::fmt::NumBuffer;

use http::header::{self, HeaderMap, HeaderValue};
use http::{Method, StatusCode, Version};
use tidegate_policy::{FieldKind, Headers};

use super::Framing;
use super::response::has_no_body;
use crate::message::RequestParts;

/// The hop-by-hop framing that a server adds to a response head.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResponseFraming {
    pub(crate) framing: Framing,
    /// The client's protocol version.
    pub(crate) version: Version,
    /// Whether the connection closes after the response.
    pub(crate) close: bool,
}

/// Appends a response head. Framing and hop-by-hop fields of `headers` are replaced according to
/// `hop`.
pub(crate) fn response_head(
    status: StatusCode,
    headers: &Headers,
    method: &Method,
    hop: ResponseFraming,
    date: impl FnOnce() -> HeaderValue,
    out: &mut Vec<u8>,
) {
    if status == StatusCode::OK {
        out.extend_from_slice(b"HTTP/1.1 200 OK\r\n");
    } else {
        status_line(status, out);
    }
    // Responses to HEAD and 304 responses have no body, but report the length that it would have.
    let keeps_length = has_no_body(method, status)
        && !status.is_informational()
        && status != StatusCode::NO_CONTENT;
    let mut has_date = false;
    headers.write_lines(out, |kind| match kind {
        FieldKind::ContentLength => keeps_length,
        FieldKind::Upgrade => false,
        FieldKind::Date => {
            has_date = true;
            true
        }
        kind => !kind.is_hop_by_hop(),
    });
    if !has_date {
        field(b"date", date().as_bytes(), out);
    }
    match hop.framing {
        Framing::Length(length) => length_field(length, out),
        Framing::Chunked => out.extend_from_slice(b"transfer-encoding: chunked\r\n"),
        Framing::Empty if !has_no_body(method, status) => length_field(0, out),
        Framing::Empty | Framing::UntilClose => {}
    }
    if hop.close {
        out.extend_from_slice(b"connection: close\r\n");
    } else if hop.version == Version::HTTP_10 {
        out.extend_from_slice(b"connection: keep-alive\r\n");
    }
    out.extend_from_slice(b"\r\n");
}

fn status_line(status: StatusCode, out: &mut Vec<u8>) {
    out.extend_from_slice(b"HTTP/1.1 ");
    out.extend_from_slice(status.as_str().as_bytes());
    out.push(b' ');
    out.extend_from_slice(status.canonical_reason().unwrap_or("").as_bytes());
    out.extend_from_slice(b"\r\n");
}

/// Appends the head of an interim response. Only `Link` is forwarded: other headers would bypass the response steps.
pub(crate) fn interim_head(status: StatusCode, headers: &Headers, out: &mut Vec<u8>) {
    status_line(status, out);
    for value in headers.find_all(&header::LINK) {
        field(b"link", value, out);
    }
    out.extend_from_slice(b"\r\n");
}

/// Appends a `101 Switching Protocols` head with the upstream's fields.
pub(crate) fn upgrade_head(headers: &Headers, out: &mut Vec<u8>) {
    out.extend_from_slice(b"HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\n");
    headers.write_lines(out, |kind| {
        !kind.is_hop_by_hop() && kind != FieldKind::ContentLength
    });
    out.extend_from_slice(b"\r\n");
}

/// The hop-by-hop framing that a client adds to a request head.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestFraming {
    pub(crate) framing: Framing,
    /// Whether the upstream may keep the connection.
    pub(crate) keep_alive: bool,
    /// Whether `Upgrade` is forwarded.
    pub(crate) upgrade: bool,
    /// Whether the body waits for `100 Continue`.
    pub(crate) expects_continue: bool,
}

/// Appends a request head; `host` is used if the headers have no `Host`.
pub(crate) fn request_head(
    parts: &RequestParts,
    host: &HeaderValue,
    hop: RequestFraming,
    out: &mut Vec<u8>,
) {
    out.extend_from_slice(parts.method.as_str().as_bytes());
    out.push(b' ');
    let target = parts
        .uri
        .path_and_query()
        .map_or("/", http::uri::PathAndQuery::as_str);
    let target = parts.raw_target.as_deref().unwrap_or(target);
    out.extend_from_slice(target.as_bytes());
    out.extend_from_slice(b" HTTP/1.1\r\n");
    // Host first, as RFC 9110 §7.2 advises.
    let own_host = parts.headers.find(&header::HOST);
    field(b"host", own_host.unwrap_or(host.as_bytes()), out);
    parts.headers.write_lines(out, |kind| match kind {
        FieldKind::Host | FieldKind::ContentLength | FieldKind::Expect => false,
        FieldKind::Upgrade => hop.upgrade,
        kind => !kind.is_hop_by_hop(),
    });
    match hop.framing {
        Framing::Length(length) => length_field(length, out),
        Framing::Chunked => out.extend_from_slice(b"transfer-encoding: chunked\r\n"),
        // Methods that usually carry content send an explicit zero length (RFC 9110 §8.6).
        Framing::Empty if matches!(parts.method, Method::POST | Method::PUT | Method::PATCH) => {
            length_field(0, out);
        }
        Framing::Empty | Framing::UntilClose => {}
    }
    if hop.expects_continue {
        out.extend_from_slice(b"expect: 100-continue\r\n");
    }
    if hop.upgrade {
        out.extend_from_slice(b"connection: upgrade\r\n");
    } else if !hop.keep_alive {
        out.extend_from_slice(b"connection: close\r\n");
    }
    out.extend_from_slice(b"\r\n");
}

/// Appends the line that starts a chunk of `size` bytes.
pub(super) fn chunk_size(size: usize, out: &mut Vec<u8>) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let mut shift = size.bit_width().div_ceil(4).max(1) * 4;
    while shift > 0 {
        shift -= 4;
        out.push(DIGITS[(size >> shift) & 0xf]);
    }
    out.extend_from_slice(b"\r\n");
}

/// Appends the chunk that ends a body, with its trailer section.
pub(super) fn last_chunk(trailers: Option<&HeaderMap>, out: &mut Vec<u8>) {
    out.extend_from_slice(b"0\r\n");
    for (name, value) in trailers.into_iter().flatten() {
        field(name.as_str().as_bytes(), value.as_bytes(), out);
    }
    out.extend_from_slice(b"\r\n");
}

/// Appends a field line.
fn field(name: &[u8], value: &[u8], out: &mut Vec<u8>) {
    out.reserve(name.len() + value.len() + 4);
    out.extend_from_slice(name);
    out.extend_from_slice(b": ");
    out.extend_from_slice(value);
    out.extend_from_slice(b"\r\n");
}

fn length_field(length: u64, out: &mut Vec<u8>) {
    out.extend_from_slice(b"content-length: ");
    out.extend_from_slice(length.format_into(&mut NumBuffer::new()).as_bytes());
    out.extend_from_slice(b"\r\n");
}
