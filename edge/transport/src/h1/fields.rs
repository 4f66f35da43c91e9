//! Parses and validates field lines, and extracts their framing and connection information.

use std::ops::Range;

use bytes::Bytes;
use http::header::{self, HeaderMap, HeaderName, HeaderValue};
use tidegate_policy::{FieldKind, FieldLine, Headers, is_proxy_assertion};

use super::{
    HeadError,
    bytes_class::{field_value_length, is_host, is_token, token_length, usual_name_length},
};

/// Largest value of `Content-Length` accepted; leaves room to add without overflow.
const CONTENT_LENGTH_MAX: u64 = i64::MAX as u64;

/// Maximum number of fields that `Connection` may name; a message with more is rejected.
const NAMED_FIELDS_MAX: usize = 32;

/// The fields of one head with their meaning for this hop.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(super) struct Fields {
    /// End-to-end fields, and `Upgrade` until it is accepted or dropped.
    lines: Vec<FieldLine>,
    pub(super) content_length: Option<u64>,
    pub(super) is_chunked: bool,
    pub(super) host_count: usize,
    pub(super) has_bad_host: bool,
    pub(super) has_upgrade: bool,
    pub(super) has_unusual_names: bool,
    pub(super) connection: Connection,
    pub(super) keep_alive_seconds: Option<u32>,
    pub(super) expects_continue: bool,
    pub(super) accepts_trailers: bool,
}

/// Parsed `Connection` options.
#[derive(Debug, Default)]
pub(super) struct Connection {
    pub(super) close: bool,
    pub(super) keep_alive: bool,
    pub(super) upgrade: bool,
    named: Vec<HeaderName>,
}

/// Parses the field lines that begin at `start` of `text`, up to the empty line that ends the head;
/// returns them with the length of the head.
///
/// Hop-by-hop fields (RFC 9110 §7.6.1) are interpreted but not kept: `Connection` and what it
/// names, `Keep-Alive`, `Proxy-Connection`, `TE`, `Transfer-Encoding`.
pub(super) fn parse_fields(
    text: &[u8],
    start: usize,
    fields_max: usize,
) -> Result<(Fields, usize), HeadError> {
    if u32::try_from(text.len()).is_err() {
        return Err(HeadError::TooLarge);
    }
    let mut fields = Fields {
        lines: Vec::with_capacity(EXPECTED_FIELDS),
        ..Fields::default()
    };
    let mut at = start;
    let mut count = 0;
    loop {
        let rest = &text[at..];
        if rest.starts_with(b"\r\n") {
            return Ok((fields, at + 2));
        }
        count += 1;
        if count > fields_max {
            return Err(HeadError::TooManyFields);
        }
        let line = parse_line(rest).ok_or_else(|| line_error(rest))?;
        fields.add_line(&rest[..line.length], at, &line)?;
        at += line.length;
    }
}

/// Typical number of fields, so that the lines are allocated once.
const EXPECTED_FIELDS: usize = 16;

/// Offsets within a validated line.
struct Line {
    name_len: usize,
    has_unusual_name: bool,
    value: Range<usize>,
    /// Including CR LF.
    length: usize,
}

/// Checks the line at the front of `rest`: a token, a colon, a value without control characters, CR
/// LF. Returns `None` if it is invalid; [`line_error`] then gives the reason.
#[inline(always)]
fn parse_line(rest: &[u8]) -> Option<Line> {
    let mut name_len = usual_name_length(rest);
    let has_unusual_name = rest.get(name_len) != Some(&b':');
    if has_unusual_name {
        name_len = token_length(rest);
        rest.get(name_len).filter(|byte| **byte == b':')?;
    }
    if name_len == 0 || name_len > FieldLine::NAME_BYTES_MAX {
        return None;
    }
    let mut from = name_len + 1;
    while matches!(rest.get(from), Some(b' ' | b'\t')) {
        from += 1;
    }
    let end = from + field_value_length(&rest[from..]);
    if rest.get(end..end + 2) != Some(b"\r\n") {
        return None;
    }
    let mut to = end;
    while to > from && matches!(rest[to - 1], b' ' | b'\t') {
        to -= 1;
    }
    Some(Line {
        name_len,
        has_unusual_name,
        value: from..to,
        length: end + 2,
    })
}

/// Classifies the invalid line at the front of `rest`. Errors that make two parsers see different
/// lines take precedence.
#[cold]
fn line_error(rest: &[u8]) -> HeadError {
    let Some(line) = first_line(rest) else {
        return HeadError::BareLineFeed;
    };
    let name_len = token_length(line);
    if matches!(line.first(), Some(b' ' | b'\t')) {
        HeadError::FoldedLine
    } else if name_len == 0 || line.get(name_len) != Some(&b':') {
        field_error(line, HeadError::FieldName)
    } else {
        field_error(&line[name_len..], HeadError::FieldValue)
    }
}

/// Classifies an invalid first line: `otherwise`, unless there is a more serious error.
#[cold]
pub(super) fn first_line_error(text: &[u8], otherwise: HeadError) -> HeadError {
    first_line(text).map_or(HeadError::BareLineFeed, |line| field_error(line, otherwise))
}

/// The line at the front of `text` without its CR LF; `None` if it ends otherwise.
fn first_line(text: &[u8]) -> Option<&[u8]> {
    let end = memchr::memchr(b'\n', text)?;
    text[..end].strip_suffix(b"\r")
}

/// Returns the more serious error: a bare carriage return is counted separately because it
/// indicates an attack.
#[cold]
fn field_error(bytes: &[u8], otherwise: HeadError) -> HeadError {
    if memchr::memchr(b'\r', bytes).is_some() {
        HeadError::BareCarriageReturn
    } else {
        otherwise
    }
}

impl Fields {
    /// Adds the line `text`, which begins at offset `start` of the head.
    #[inline]
    fn add_line(&mut self, text: &[u8], start: usize, line: &Line) -> Result<(), HeadError> {
        let value = &text[line.value.clone()];
        let kind = FieldKind::of(&text[..line.name_len]);
        self.has_unusual_names |= line.has_unusual_name;
        match kind {
            FieldKind::Other | FieldKind::Date => {}
            FieldKind::ContentLength => {
                let length = parse_content_length(value)?;
                if self.content_length.replace(length).is_some() {
                    return Err(HeadError::ContentLength);
                }
            }
            FieldKind::TransferEncoding => {
                let is_chunked = value.eq_ignore_ascii_case(b"chunked");
                if !is_chunked || std::mem::replace(&mut self.is_chunked, true) {
                    return Err(HeadError::TransferEncoding);
                }
                return Ok(());
            }
            FieldKind::Connection => return self.connection.add_options(value),
            FieldKind::Host => {
                self.host_count += 1;
                // An empty value is legal only for targets without an authority, and those of http and https have one.
                self.has_bad_host |= !is_host(value);
            }
            FieldKind::Upgrade => self.has_upgrade = true,
            FieldKind::Expect => {
                if !value.eq_ignore_ascii_case(b"100-continue") {
                    return Err(HeadError::Expectation);
                }
                self.expects_continue = true;
                return Ok(());
            }
            FieldKind::Te => {
                self.accepts_trailers |=
                    list(value).any(|coding| coding.eq_ignore_ascii_case(b"trailers"));
                return Ok(());
            }
            FieldKind::HopByHop => {
                if text[..line.name_len].eq_ignore_ascii_case(b"keep-alive") {
                    self.keep_alive_seconds = keep_alive_timeout(value).or(self.keep_alive_seconds);
                }
                return Ok(());
            }
        }
        let value = line.value.clone();
        let line = FieldLine::new(text, start, line.name_len, value, kind);
        self.lines.push(line);
        Ok(())
    }

    /// Returns the end-to-end fields of `head`, without the droppable ones that `Connection` names.
    pub(super) fn take_headers(&mut self, head: Bytes) -> Headers {
        let lines = std::mem::take(&mut self.lines);
        let mut headers = Headers::from_lines(head, lines);
        for name in &self.connection.named {
            if is_droppable(name) {
                headers.discard(name);
            }
        }
        headers
    }
}

/// Whether `Connection` may make a field hop-by-hop. It may not for `Host` and framing fields, nor
/// for forwarded headers: some proxies forward the client's own `Connection`, which would let it
/// hide its address.
fn is_droppable(name: &HeaderName) -> bool {
    let is_kept = [header::HOST, header::CONTENT_LENGTH].contains(name);
    !is_kept && !is_proxy_assertion(name.as_ref())
}

impl Connection {
    fn add_options(&mut self, value: &[u8]) -> Result<(), HeadError> {
        // Fast path: most servers send this with every response.
        if value == b"keep-alive" {
            self.keep_alive = true;
            return Ok(());
        }
        for option in list(value) {
            if option.eq_ignore_ascii_case(b"close") {
                self.close = true;
            } else if option.eq_ignore_ascii_case(b"keep-alive") {
                self.keep_alive = true;
            } else if option.eq_ignore_ascii_case(b"upgrade") {
                self.upgrade = true;
            } else {
                if !is_token(option) || self.named.len() == NAMED_FIELDS_MAX {
                    return Err(HeadError::FieldValue);
                }
                let name =
                    HeaderName::from_bytes(option).map_err(|_invalid| HeadError::FieldValue)?;
                self.named.push(name);
            }
        }
        Ok(())
    }
}

/// Removes hop-by-hop fields from headers that did not come through `parse_fields`.
pub fn strip_hop_by_hop(headers: &mut HeaderMap) {
    let names: Vec<_> = headers
        .keys()
        .filter(|name| FieldKind::of(name.as_str().as_bytes()).is_hop_by_hop())
        .cloned()
        .collect();
    for name in names {
        headers.remove(name);
    }
}

/// Removes the fields that are not allowed in an HTTP/2 request. Of `TE` only `trailers` may stay
/// (RFC 9113 §8.2.2).
pub(crate) fn strip_for_http2(headers: &mut HeaderMap) {
    headers.remove(header::UPGRADE);
    headers.remove(header::EXPECT);
    let accepts_trailers = headers.get(header::TE).is_some_and(|te| te == "trailers");
    strip_hop_by_hop(headers);
    if accepts_trailers {
        headers.insert(header::TE, HeaderValue::from_static("trailers"));
    }
}

/// The non-empty members of a comma-separated list.
pub(crate) fn list(value: &[u8]) -> impl Iterator<Item = &[u8]> {
    value
        .split(|byte| *byte == b',')
        .map(<[u8]>::trim_ascii)
        .filter(|member| !member.is_empty())
}

/// The parameter `timeout` of a `Keep-Alive` value, in seconds.
fn keep_alive_timeout(value: &[u8]) -> Option<u32> {
    list(value).find_map(|parameter| {
        let (name, rest) = parameter.split_first_chunk::<7>()?;
        let digits = rest
            .trim_ascii_start()
            .strip_prefix(b"=")?
            .trim_ascii_start();
        let digits = digits.strip_circumfix(b"\"", b"\"").unwrap_or(digits);
        let seconds = u32::try_from(parse_content_length(digits).ok()?).ok()?;
        name.eq_ignore_ascii_case(b"timeout").then_some(seconds)
    })
}

/// Parses a length strictly: decimal digits only, so no sign, no list, no white space, no overflow.
fn parse_content_length(value: &[u8]) -> Result<u64, HeadError> {
    if value.is_empty() || value.len() > 19 {
        return Err(HeadError::ContentLength);
    }
    let mut length = 0u64;
    for byte in value {
        if !byte.is_ascii_digit() {
            return Err(HeadError::ContentLength);
        }
        length = length * 10 + u64::from(byte - b'0');
    }
    if length > CONTENT_LENGTH_MAX {
        Err(HeadError::ContentLength)
    } else {
        Ok(length)
    }
}

/// Parses a trailer section: the lines after the last chunk, up to and with the empty line.
///
/// Fields that may not be trailers (framing, routing, authentication; RFC 9110 §6.5.1) are dropped.
pub(super) fn parse_trailers(section: &Bytes, fields_max: usize) -> Result<HeaderMap, HeadError> {
    let mut trailers = HeaderMap::new();
    let mut at = 0;
    let mut count = 0;
    while at < section.len() && !section[at..].starts_with(b"\r\n") {
        count += 1;
        if count > fields_max {
            return Err(HeadError::TooManyFields);
        }
        let rest = &section[at..];
        let line = parse_line(rest).ok_or_else(|| line_error(rest))?;
        let name = HeaderName::from_bytes(&rest[..line.name_len])
            .map_err(|_invalid| HeadError::FieldName)?;
        if !is_forbidden_trailer(&name) {
            let value = section.slice_ref(&rest[line.value]);
            let value =
                HeaderValue::from_maybe_shared(value).map_err(|_invalid| HeadError::FieldValue)?;
            trailers.append(name, value);
        }
        at += line.length;
    }
    Ok(trailers)
}

fn is_forbidden_trailer(name: &HeaderName) -> bool {
    matches!(
        *name,
        header::CONTENT_LENGTH
            | header::HOST
            | header::AUTHORIZATION
            | header::PROXY_AUTHORIZATION
            | header::COOKIE
            | header::SET_COOKIE
            | header::CONTENT_TYPE
            | header::CONTENT_ENCODING
            | header::CONTENT_RANGE
            | header::TRAILER
            | header::UPGRADE
            | header::EXPECT
            | header::MAX_FORWARDS
            | header::CACHE_CONTROL
    ) || FieldKind::of(name.as_str().as_bytes()).is_hop_by_hop()
}
