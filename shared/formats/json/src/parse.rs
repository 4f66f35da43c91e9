//! Builds a document.

use std::{fmt, ops::Range};

use indexmap::IndexMap;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::de::Read;

use crate::{
    document::{Document, Item, SCANNED_MEMBERS_MAX, Span, Stored, compare_names},
    long_number,
};

/// The text that a typical value takes, which sizes the first buffer of items.
const ITEM_BYTES: usize = 16;

/// Maximum size of that first buffer, because a large text may be a single string.
const RESERVED_ITEMS_MAX: usize = 4096;

impl Document {
    /// Parses JSON text of less than 2 GiB.
    ///
    /// # Errors
    /// Fails with the parser's message, which names line and column.
    pub fn parse(text: &[u8]) -> serde_json::Result<Self> {
        if i32::try_from(text.len()).is_err() {
            return Err(Error::custom("the text has 2 GiB or more"));
        }
        // One check of the whole text is faster than one for each string.
        let Ok(source) = std::str::from_utf8(text) else {
            // The parser names the position of the first fault.
            let error = Builder::new(&String::from_utf8_lossy(text))
                .read(serde_json::Deserializer::from_slice(text))
                .err();
            return Err(error.unwrap_or_else(|| Error::custom("the text is not UTF-8")));
        };
        Builder::new(source).read(serde_json::Deserializer::from_str(source))
    }

    /// Copies a value.
    ///
    /// # Errors
    /// Fails if its text is too long or too deeply nested for [`Document::parse`].
    pub fn of(value: &serde_json::Value) -> serde_json::Result<Self> {
        Self::parse(&serde_json::to_vec(value)?)
    }
}

struct Builder {
    document: Document,
    /// The children of the containers that are not closed yet.
    open: Vec<Item>,
    /// The addresses of the text that is parsed.
    source: Range<usize>,
    /// Where the last long number ends in that text.
    long_number_end: usize,
}

/// No buffer has more than twice as many elements as the text has bytes.
#[expect(
    clippy::cast_possible_truncation,
    reason = "`Document::parse` limits the text"
)]
fn offset(length: usize) -> u32 {
    length as u32
}

impl Builder {
    fn new(source: &str) -> Self {
        let items = Vec::with_capacity((source.len() / ITEM_BYTES).min(RESERVED_ITEMS_MAX));
        let start = source.as_ptr().addr();
        Self {
            document: Document {
                text: source.to_owned(),
                items,
                ..Document::default()
            },
            open: Vec::with_capacity(4 * SCANNED_MEMBERS_MAX),
            source: start..start + source.len(),
            long_number_end: 0,
        }
    }

    fn read<'t>(
        mut self,
        mut parser: serde_json::Deserializer<impl Read<'t>>,
    ) -> serde_json::Result<Document> {
        self.document.root.value = (&mut self).deserialize(&mut parser)?;
        parser.end()?;
        Ok(self.document)
    }

    #[inline]
    fn store(&mut self, text: &str) -> Span {
        let address = text.as_ptr().addr();
        // The parser lends a string without escapes out of the source.
        let start = if self.source.contains(&address) {
            address - self.source.start
        } else {
            self.document.text.push_str(text);
            self.document.text.len() - text.len()
        };
        Span {
            start: offset(start),
            end: offset(start + text.len()),
        }
    }

    /// Returns the digits of the long number that was just parsed, if it is an integer.
    #[cold]
    fn long_integer(&mut self) -> Option<Span> {
        let Range { start, end } = long_number::find(
            &self.document.text[..self.source.len()],
            self.long_number_end,
        )?;
        self.long_number_end = end;
        let is_integer = !self.document.text[start..end].contains(['.', 'e', 'E']);
        is_integer.then(|| Span {
            start: offset(start),
            end: offset(end),
        })
    }

    /// Moves the children from `first` on into the document.
    fn close(&mut self, first: usize) -> Span {
        let items = &mut self.document.items;
        let start = offset(items.len());
        items.extend_from_slice(&self.open[first..]);
        self.open.truncate(first);
        Span {
            start,
            end: offset(items.len()),
        }
    }

    /// Indexes the members from `first` on, if they are many. Returns `false` and adds nothing if two have the same name.
    fn index_if_unique(&mut self, first: usize) -> bool {
        let (members, document) = (&self.open[first..], &mut self.document);
        let name = |at: usize| document.name(&members[at]);
        if members.len() <= SCANNED_MEMBERS_MAX {
            // Most names differ in their length or their last byte.
            let mut seen = 0_u64;
            return (0..members.len()).all(|at| {
                let bit = 1
                    << ((5 * name(at).len()
                        + name(at).last().map_or(0, |last| usize::from(*last)))
                        % 64);
                let is_new = seen & bit == 0;
                seen |= bit;
                is_new || (0..at).all(|before| name(before) != name(at))
            });
        }
        let mut positions: Vec<_> = (0..members.len()).collect();
        positions.sort_unstable_by(|left, right| compare_names(name(*left), name(*right)));
        let is_unique = positions
            .windows(2)
            .all(|pair| name(pair[0]) != name(pair[1]));
        if is_unique {
            document.indexes.extend(positions.into_iter().map(offset));
        }
        is_unique
    }

    #[cold]
    fn remove_duplicates(&mut self, first: usize) {
        let members = self
            .open
            .drain(first..)
            .map(|item| (self.document.name(&item), item));
        let unique: IndexMap<&[u8], Item> = members.collect();
        self.open.extend(unique.into_values());
    }
}

impl<'t> DeserializeSeed<'t> for &mut Builder {
    type Value = Stored;

    #[inline]
    fn deserialize<D: Deserializer<'t>>(self, deserializer: D) -> Result<Stored, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'t> Visitor<'t> for &mut Builder {
    type Value = Stored;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Stored, E> {
        Ok(Stored::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Stored, E> {
        Ok(Stored::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Stored, E> {
        Ok(Stored::Signed(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Stored, E> {
        Ok(Stored::Unsigned(value))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Stored, E> {
        self.document.has_floats = true;
        if long_number::is_long(value)
            && let Some(digits) = self.long_integer()
        {
            return Ok(Stored::LongInteger(digits));
        }
        Ok(Stored::Float(value))
    }

    #[inline]
    fn visit_str<E>(self, text: &str) -> Result<Stored, E> {
        Ok(Stored::String(self.store(text)))
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut elements: A) -> Result<Stored, A::Error> {
        let first = self.open.len();
        while let Some(value) = elements.next_element_seed(&mut *self)? {
            self.open.push(Item {
                name: Span::default(),
                value,
            });
        }
        Ok(Stored::Array(self.close(first)))
    }

    fn visit_map<A: MapAccess<'t>>(self, mut members: A) -> Result<Stored, A::Error> {
        let first = self.open.len();
        // The parser presents every name as a string.
        while let Some(Stored::String(name)) = members.next_key_seed(&mut *self)? {
            let value = members.next_value_seed(&mut *self)?;
            self.open.push(Item { name, value });
        }
        let index = offset(self.document.indexes.len());
        while !self.index_if_unique(first) {
            self.remove_duplicates(first);
        }
        Ok(Stored::Object {
            members: self.close(first),
            index,
        })
    }
}
