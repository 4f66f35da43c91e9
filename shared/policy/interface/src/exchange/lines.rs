//! Fields as lines of text: those of the head that a message came with, and lines that were added since.

use std::ops::Range;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue};

use super::FieldKind;

/// Most bytes of added lines: one that is replaced leaves its text behind.
pub(super) const ADDED_BYTES_MAX: usize = 64 * 1024;

/// Room for what is usually added, so that it is allocated once.
const ADDED_BYTES: usize = 256;

/// Where name and value of a field line lie in their text, and what the name says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldLine {
    start: u32,
    value: u32,
    value_len: u32,
    name_len: u16,
    /// Which bit of [`mark`] the name has: names that differ in it are not compared.
    mark: u8,
    kind: FieldKind,
    /// Whether there is one space before the value and none after it: such a line is sent on without a change.
    is_usual: bool,
}

/// Fields, one line each.
#[derive(Clone, Default)]
pub(super) struct Lines {
    /// What the message came with.
    head: Bytes,
    /// Lines that were written since.
    added: Vec<u8>,
    /// The fields. Places behind the end of `head` lie in `added`.
    fields: Vec<FieldLine>,
    /// A small Bloom filter of all names: most lookups are for fields that are not there.
    marks: u64,
}

/// The text that lines lie in.
#[derive(Clone, Copy)]
struct Source<'t> {
    head: &'t [u8],
    added: &'t [u8],
}

/// A name, with what is compared before its text because it is cheaper.
#[derive(Clone, Copy)]
struct Name<'n> {
    text: &'n [u8],
    mark: u8,
    kind: FieldKind,
}

/// The bit of a name in the filter, from 0 to 63, the same in upper and lower case. Different names may share a bit, but no name
/// that is looked up in every request shares one with a name that most messages have.
#[inline]
fn mark(name: &[u8]) -> u8 {
    let last = name.last().map_or(0, |last| last | 0x20);
    let [length, ..] = name.len().to_le_bytes();
    last.wrapping_mul(5).wrapping_add(length.wrapping_mul(4)) % 64
}

impl<'n> Name<'n> {
    #[inline]
    fn of(name: &'n HeaderName) -> Self {
        let text = name.as_str().as_bytes();
        Self {
            text,
            mark: mark(text),
            kind: FieldKind::of(text),
        }
    }
}

impl<'t> Source<'t> {
    /// Appends the bytes at a place.
    fn copy(self, place: &Range<usize>, out: &mut Vec<u8>) {
        if !place.is_empty() {
            out.extend_from_slice(self.at(place.start, place.len()));
        }
    }

    /// So many bytes at a place.
    #[inline]
    fn at(self, start: usize, length: usize) -> &'t [u8] {
        let (text, start) = match start.checked_sub(self.head.len()) {
            None => (self.head, start),
            Some(start) => (self.added, start),
        };
        text.get(start..start + length).unwrap_or_default()
    }
}

impl FieldLine {
    /// Longest name that a line may have, in bytes.
    pub const NAME_BYTES_MAX: usize = u16::MAX as usize;

    /// Describes a checked line, including CR LF, that begins at `start` of a text of less than 4 GiB. `value` is the place of
    /// the value in the line; the name is its first `name_len` bytes.
    #[must_use]
    #[inline]
    pub fn new(
        line: &[u8],
        start: usize,
        name_len: usize,
        value: Range<usize>,
        kind: FieldKind,
    ) -> Self {
        let text = &line[..name_len];
        let name = Name {
            text,
            mark: mark(text),
            kind,
        };
        let is_usual = value.start == name_len + 2
            && line[name_len + 1] == b' '
            && value.end + 2 == line.len();
        let value = start + value.start..start + value.end;
        Self::placed(name, start, value, is_usual)
    }

    #[inline]
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the bounds on text and name are the caller's to keep"
    )]
    fn placed(name: Name<'_>, start: usize, value: Range<usize>, is_usual: bool) -> Self {
        Self {
            start: start as u32,
            value: value.start as u32,
            value_len: value.len() as u32,
            name_len: name.text.len() as u16,
            mark: name.mark,
            kind: name.kind,
            is_usual,
        }
    }

    #[inline]
    fn name(self, source: Source<'_>) -> Name<'_> {
        Name {
            text: source.at(self.start as usize, self.name_len as usize),
            mark: self.mark,
            kind: self.kind,
        }
    }

    #[inline]
    fn value(self, source: Source<'_>) -> &[u8] {
        source.at(self.value as usize, self.value_len as usize)
    }

    #[inline]
    fn is_named(self, name: Name<'_>, source: Source<'_>) -> bool {
        self.mark == name.mark
            && self.kind == name.kind
            && (self.kind.is_one_name() || self.name(source).text.eq_ignore_ascii_case(name.text))
    }

    /// The place of the line, including CR LF, if it is written the usual way.
    #[inline]
    fn written(self) -> Option<Range<usize>> {
        let end = self.value as usize + self.value_len as usize + 2;
        self.is_usual.then_some(self.start as usize..end)
    }
}

impl Lines {
    /// The lines of a head.
    pub(super) fn new(head: Bytes, fields: Vec<FieldLine>) -> Self {
        let marks = fields.iter().fold(0, |marks, line| marks | 1 << line.mark);
        Self {
            head,
            added: Vec::new(),
            fields,
            marks,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    /// Whether a value can be added. One that is marked as sensitive would lose its mark.
    pub(super) fn can_add(&self, value: &HeaderValue) -> bool {
        self.added.len() + value.len() <= ADDED_BYTES_MAX && !value.is_sensitive()
    }

    pub(super) fn clear(&mut self) {
        if !self.head.is_empty() || !self.added.is_empty() {
            *self = Self::default();
        }
    }

    fn source(&self) -> Source<'_> {
        Source {
            head: &self.head,
            added: &self.added,
        }
    }

    /// Whether a field is certainly missing. For a constant name this tests one bit.
    #[inline]
    pub(super) fn lack(&self, name: &HeaderName) -> bool {
        self.marks & 1 << mark(name.as_str().as_bytes()) == 0
    }

    /// What to look for to find a field; `None` if it is certainly not there.
    #[inline]
    fn wanted<'n>(&self, name: &'n HeaderName) -> Option<Name<'n>> {
        (!self.lack(name)).then(|| Name::of(name))
    }

    /// The first line of a field.
    #[inline]
    pub(super) fn line(&self, name: &HeaderName) -> Option<FieldLine> {
        let wanted = self.wanted(name)?;
        let source = self.source();
        let mut fields = self.fields.iter();
        fields.find(|line| line.is_named(wanted, source)).copied()
    }

    pub(super) fn find(&self, name: &HeaderName) -> Option<&[u8]> {
        self.line(name).map(|line| line.value(self.source()))
    }

    pub(super) fn values<'l>(&'l self, name: &'l HeaderName) -> impl Iterator<Item = &'l [u8]> {
        let source = self.source();
        let wanted = self.wanted(name).into_iter();
        wanted.flat_map(move |wanted| {
            let fields = self.fields.iter();
            let named = fields.filter(move |line| line.is_named(wanted, source));
            named.map(move |line| line.value(source))
        })
    }

    /// The names of all lines, or of those that were added to the head.
    #[inline]
    pub(super) fn names(&self, only_added: bool) -> impl Iterator<Item = &[u8]> {
        let first = if only_added { self.head.len() } else { 0 };
        let lines = self
            .fields
            .iter()
            .filter(move |line| line.start as usize >= first);
        lines.map(|line| line.name(self.source()).text)
    }

    /// The value of a line as bytes to keep; those of the head are shared.
    pub(super) fn shared(&self, line: FieldLine) -> Bytes {
        let value = line.value(self.source());
        if (line.value as usize) < self.head.len() {
            self.head.slice_ref(value)
        } else {
            Bytes::copy_from_slice(value)
        }
    }

    pub(super) fn to_value(&self, line: FieldLine) -> Option<HeaderValue> {
        HeaderValue::from_maybe_shared(self.shared(line)).ok()
    }

    pub(super) fn discard(&mut self, name: &HeaderName) {
        self.remove(Name::of(name));
    }

    pub(super) fn set(&mut self, name: &HeaderName, value: &HeaderValue) {
        let name = Name::of(name);
        if self.marks & 1 << name.mark != 0 {
            self.remove(name);
        }
        self.push(name, value.as_bytes());
    }

    fn remove(&mut self, name: Name<'_>) {
        let source = Source {
            head: &self.head,
            added: &self.added,
        };
        let mut marks = 0;
        self.fields.retain(|line| {
            let stays = !line.is_named(name, source);
            marks |= u64::from(stays) << line.mark;
            stays
        });
        self.marks = marks;
    }

    /// Adds a line behind all others.
    fn push(&mut self, name: Name<'_>, value: &[u8]) {
        let start = self.head.len() + self.added.len();
        if self.added.is_empty() {
            self.added.reserve(ADDED_BYTES);
        }
        write_line(name.text, value, &mut self.added);
        let value_start = start + name.text.len() + 2;
        let value = value_start..value_start + value.len();
        let line = FieldLine::placed(name, start, value, true);
        self.marks |= 1 << line.mark;
        self.fields.push(line);
    }

    /// Adds the fields of `others`.
    pub(super) fn append(&mut self, others: &Self) {
        let source = others.source();
        for line in &others.fields {
            self.push(line.name(source), line.value(source));
        }
    }

    /// Whether all fields were added, under names that `other` does not have.
    pub(super) fn has_only_others(&self, other: &Self) -> bool {
        let (source, theirs) = (self.source(), other.source());
        self.fields.iter().all(|line| {
            let name = line.name(source);
            let mut fields = other.fields.iter();
            line.start as usize >= self.head.len()
                && !fields.any(|field| field.is_named(name, theirs))
        })
    }

    pub(super) fn write(&self, out: &mut Vec<u8>, mut keep: impl FnMut(FieldKind) -> bool) {
        let source = self.source();
        let mut together = 0..0;
        for line in &self.fields {
            if !keep(line.kind) {
                continue;
            }
            match line.written() {
                // What was added is a text of its own.
                Some(written)
                    if written.start == together.end && written.start != self.head.len() =>
                {
                    together.end = written.end;
                }
                Some(written) => {
                    source.copy(&together, out);
                    together = written;
                }
                None => {
                    source.copy(&together, out);
                    together = 0..0;
                    write_line(line.name(source).text, line.value(source), out);
                }
            }
        }
        source.copy(&together, out);
    }

    pub(super) fn to_map(&self) -> HeaderMap {
        let source = self.source();
        let mut map = HeaderMap::with_capacity(self.fields.len());
        for line in &self.fields {
            if let Ok(name) = HeaderName::from_bytes(line.name(source).text)
                && let Some(value) = self.to_value(*line)
            {
                map.append(name, value);
            }
        }
        map
    }
}

/// Appends a field as a line.
pub(super) fn write_line(name: &[u8], value: &[u8], out: &mut Vec<u8>) {
    out.reserve(name.len() + value.len() + 4);
    out.extend_from_slice(name);
    out.extend_from_slice(b": ");
    out.extend_from_slice(value);
    out.extend_from_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    use super::mark;

    #[test]
    fn what_is_searched_for_is_not_taken_for_what_is_there() {
        let there = "host user-agent accept accept-language cache-control cookie content-type origin authorization \
            server date etag last-modified vary set-cookie location x-request-id traceparent";
        let wanted = "upgrade connection trailer proxy-authorization proxy-authenticate sec-fetch-mode x-forwarded-for \
            x-gravitee-request-id x-gravitee-transaction-id x-gravitee-client-identifier";
        for wanted in wanted.split_whitespace() {
            let mut names = there.split_whitespace();
            let taken = names.find(|name| mark(name.as_bytes()) == mark(wanted.as_bytes()));
            assert_eq!(taken, None, "{wanted}");
        }
        assert_eq!(mark(b"Content-Type"), mark(b"content-type"));
    }
}
