//! Header fields as raw lines: those of the received head, and those added since.

use std::ops::Range;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue};

use super::FieldKind;

/// Maximum total size of added lines. Replaced lines are not reclaimed.
pub(super) const ADDED_BYTES_MAX: usize = 64 * 1024;

/// Initial capacity for added lines, usually enough for a single allocation.
const ADDED_BYTES: usize = 256;

/// Offsets of a field line's name and value, and the name's classification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldLine {
    start: u32,
    value: u32,
    value_len: u32,
    name_len: u16,
    /// The name's [`filter_bit`]. Names with different bits are not compared.
    filter_bit: u8,
    kind: FieldKind,
    /// Whether there is one space before the value and none after it. Such a line is forwarded
    /// verbatim.
    is_canonical: bool,
}

/// Fields, one line each.
#[derive(Clone, Default)]
pub(super) struct Lines {
    /// The head as received.
    head: Bytes,
    /// Lines that were written since.
    added: Vec<u8>,
    /// The fields. Offsets past the end of `head` refer to `added`.
    fields: Vec<FieldLine>,
    /// A small Bloom filter of all names: most lookups are for fields that are not there.
    filter: u64,
}

/// The buffers that line offsets refer to.
#[derive(Clone, Copy)]
struct Source<'t> {
    head: &'t [u8],
    added: &'t [u8],
}

/// A name with its filter bit and kind, which are cheaper to compare than its text.
#[derive(Clone, Copy)]
struct Name<'n> {
    text: &'n [u8],
    filter_bit: u8,
    kind: FieldKind,
}

/// Returns a name's bit in the filter, from 0 to 63, ignoring case. Different names may share a
/// bit, but no name that every request looks up shares one with a name that most messages have.
#[inline]
fn filter_bit(name: &[u8]) -> u8 {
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
            filter_bit: filter_bit(text),
            kind: FieldKind::of(text),
        }
    }
}

impl<'t> Source<'t> {
    /// Appends the bytes in `range`.
    fn copy(self, range: &Range<usize>, out: &mut Vec<u8>) {
        if !range.is_empty() {
            out.extend_from_slice(self.at(range.start, range.len()));
        }
    }

    /// Returns `length` bytes at `start`.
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

    /// Describes a validated line, including CR LF, that starts at `start` in a buffer of less than
    /// 4 GiB. `value` is the value's range within the line; the name is its first `name_len` bytes.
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
            filter_bit: filter_bit(text),
            kind,
        };
        let is_canonical = value.start == name_len + 2
            && line[name_len + 1] == b' '
            && value.end + 2 == line.len();
        let value = start + value.start..start + value.end;
        Self::from_offsets(name, start, value, is_canonical)
    }

    #[inline]
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the bounds on text and name are the caller's to keep"
    )]
    fn from_offsets(name: Name<'_>, start: usize, value: Range<usize>, is_canonical: bool) -> Self {
        Self {
            start: start as u32,
            value: value.start as u32,
            value_len: value.len() as u32,
            name_len: name.text.len() as u16,
            filter_bit: name.filter_bit,
            kind: name.kind,
            is_canonical,
        }
    }

    #[inline]
    fn name(self, source: Source<'_>) -> Name<'_> {
        Name {
            text: source.at(self.start as usize, self.name_len as usize),
            filter_bit: self.filter_bit,
            kind: self.kind,
        }
    }

    #[inline]
    fn value(self, source: Source<'_>) -> &[u8] {
        source.at(self.value as usize, self.value_len as usize)
    }

    #[inline]
    fn is_named(self, name: Name<'_>, source: Source<'_>) -> bool {
        self.filter_bit == name.filter_bit
            && self.kind == name.kind
            && (self.kind.has_single_name()
                || self.name(source).text.eq_ignore_ascii_case(name.text))
    }

    /// Returns the line's range, including CR LF, if it is in canonical form.
    #[inline]
    fn verbatim_range(self) -> Option<Range<usize>> {
        let end = self.value as usize + self.value_len as usize + 2;
        self.is_canonical.then_some(self.start as usize..end)
    }
}

impl Lines {
    /// The lines of a head.
    pub(super) fn new(head: Bytes, fields: Vec<FieldLine>) -> Self {
        let filter = fields
            .iter()
            .fold(0, |filter, line| filter | 1 << line.filter_bit);
        Self {
            head,
            added: Vec::new(),
            fields,
            filter,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    /// Whether a value can be added as a line. A sensitive value cannot, because it would lose that
    /// flag.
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
    pub(super) fn is_absent(&self, name: &HeaderName) -> bool {
        self.filter & 1 << filter_bit(name.as_str().as_bytes()) == 0
    }

    /// Returns the search key for a field, or `None` if it is definitely absent.
    #[inline]
    fn search_key<'n>(&self, name: &'n HeaderName) -> Option<Name<'n>> {
        (!self.is_absent(name)).then(|| Name::of(name))
    }

    /// The first line of a field.
    #[inline]
    pub(super) fn line(&self, name: &HeaderName) -> Option<FieldLine> {
        let key = self.search_key(name)?;
        let source = self.source();
        let mut fields = self.fields.iter();
        fields.find(|line| line.is_named(key, source)).copied()
    }

    pub(super) fn find(&self, name: &HeaderName) -> Option<&[u8]> {
        self.line(name).map(|line| line.value(self.source()))
    }

    pub(super) fn values<'l>(&'l self, name: &'l HeaderName) -> impl Iterator<Item = &'l [u8]> {
        let source = self.source();
        let key = self.search_key(name).into_iter();
        key.flat_map(move |key| {
            let fields = self.fields.iter();
            let named = fields.filter(move |line| line.is_named(key, source));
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

    /// Returns a line's value as owned bytes, sharing the buffer if it is in the head.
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
        if self.filter & 1 << name.filter_bit != 0 {
            self.remove(name);
        }
        self.push(name, value.as_bytes());
    }

    fn remove(&mut self, name: Name<'_>) {
        let source = Source {
            head: &self.head,
            added: &self.added,
        };
        let mut filter = 0;
        self.fields.retain(|line| {
            let is_kept = !line.is_named(name, source);
            filter |= u64::from(is_kept) << line.filter_bit;
            is_kept
        });
        self.filter = filter;
    }

    /// Appends a line.
    #[inline(always)]
    fn push(&mut self, name: Name<'_>, value: &[u8]) {
        let start = self.head.len() + self.added.len();
        if self.added.is_empty() {
            self.added = Vec::with_capacity(ADDED_BYTES);
        }
        write_line(name.text, value, &mut self.added);
        let value_start = start + name.text.len() + 2;
        let value = value_start..value_start + value.len();
        let line = FieldLine::from_offsets(name, start, value, true);
        self.filter |= 1 << line.filter_bit;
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
    pub(super) fn is_added_and_disjoint(&self, other: &Self) -> bool {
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
        let mut run = 0..0;
        for line in &self.fields {
            if !keep(line.kind) {
                continue;
            }
            match line.verbatim_range() {
                // Added lines are in a separate buffer, so a run cannot cross that boundary.
                Some(range) if range.start == run.end && range.start != self.head.len() => {
                    run.end = range.end;
                }
                Some(range) => {
                    source.copy(&run, out);
                    run = range;
                }
                None => {
                    source.copy(&run, out);
                    run = 0..0;
                    write_line(line.name(source).text, line.value(source), out);
                }
            }
        }
        source.copy(&run, out);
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
#[inline(always)]
pub(super) fn write_line(name: &[u8], value: &[u8], out: &mut Vec<u8>) {
    out.reserve(name.len() + value.len() + 4);
    out.extend_from_slice(name);
    out.extend_from_slice(b": ");
    out.extend_from_slice(value);
    out.extend_from_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    use super::filter_bit;

    #[test]
    fn common_lookups_do_not_collide_in_filter() {
        let there = "host user-agent accept accept-language cache-control cookie content-type origin authorization \
            server date etag last-modified vary set-cookie location x-request-id traceparent";
        let key = "upgrade connection trailer proxy-authorization proxy-authenticate sec-fetch-mode x-forwarded-for \
            x-gravitee-request-id x-gravitee-transaction-id x-gravitee-client-identifier";
        for key in key.split_whitespace() {
            let mut names = there.split_whitespace();
            let taken =
                names.find(|name| filter_bit(name.as_bytes()) == filter_bit(key.as_bytes()));
            assert_eq!(taken, None, "{key}");
        }
        assert_eq!(filter_bit(b"Content-Type"), filter_bit(b"content-type"));
    }
}
