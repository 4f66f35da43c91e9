//! The layout of a document, and how it is read.

use std::{cmp::Ordering, ops::Range};

use serde::{Serialize, Serializer};
use serde_json::{Number, Value};

/// An object with more members is searched through an index.
pub(crate) const SCANNED_MEMBERS_MAX: usize = 16;

/// Parsed JSON. Of members with the same name, the last value stands at the position of the first.
#[derive(Debug, Default)]
pub struct Document {
    /// The source, followed by the strings that have escapes in it.
    pub(crate) text: String,
    /// The children of all containers; those of one container are adjacent.
    pub(crate) items: Vec<Item>,
    /// For each large object, the positions of its members in the order of [`compare_names`].
    pub(crate) indexes: Vec<u32>,
    pub(crate) root: Item,
    pub(crate) is_repaired: bool,
    pub(crate) has_floats: bool,
}

/// A value, with its name if it is a member of an object.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Item {
    pub(crate) name: Span,
    pub(crate) value: Stored,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Stored {
    #[default]
    Null,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Float(f64),
    /// The digits of an integer that does not fit 64 bits.
    LongInteger(Span),
    String(Span),
    Array(Span),
    /// `index` is where its positions start in [`Document::indexes`].
    Object {
        members: Span,
        index: u32,
    },
}

/// A part of one of the buffers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Span {
    pub(crate) start: u32,
    pub(crate) end: u32,
}

impl Span {
    #[inline]
    pub(crate) fn range(self) -> Range<usize> {
        self.start as usize..self.end as usize
    }
}

/// Orders by length first, which decides most comparisons without reading a name.
#[inline]
pub(crate) fn compare_names(left: &[u8], right: &[u8]) -> Ordering {
    left.len().cmp(&right.len()).then_with(|| left.cmp(right))
}

impl Document {
    /// Returns whether its text has other faults than a byte order mark or invalid UTF-8.
    #[must_use]
    pub fn is_repaired(&self) -> bool {
        self.is_repaired
    }

    /// Returns whether a number is no 64-bit integer, and so may be [rounded](crate::is_rounded).
    #[must_use]
    pub fn has_floats(&self) -> bool {
        self.has_floats
    }

    /// Returns the outermost value.
    #[must_use]
    #[inline]
    pub fn root(&self) -> Node<'_> {
        Node {
            document: self,
            item: &self.root,
        }
    }

    #[inline]
    pub(crate) fn name(&self, item: &Item) -> &[u8] {
        &self.text.as_bytes()[item.name.range()]
    }

    /// Parses a long integer. It is out of line, so that [`Node::view`] is small enough to inline into every type check.
    #[cold]
    #[inline(never)]
    fn rounded(&self, digits: Span) -> Option<Number> {
        self.text[digits.range()].parse().ok()
    }
}

/// A value in a document.
#[derive(Clone, Copy, Debug)]
pub struct Node<'d> {
    document: &'d Document,
    item: &'d Item,
}

/// The type of a [`Node`], with its value unless it is a container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum View<'d> {
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A number.
    Number(Number),
    /// A string.
    String(&'d str),
    /// An array, whose elements are the [children](Node::children).
    Array,
    /// An object, whose members are the [children](Node::children).
    Object,
}

impl<'d> Node<'d> {
    /// Returns the type and the value.
    #[must_use]
    #[inline]
    pub fn view(self) -> View<'d> {
        match self.item.value {
            Stored::Null => View::Null,
            Stored::Bool(value) => View::Bool(value),
            Stored::Unsigned(number) => View::Number(number.into()),
            Stored::Signed(number) => View::Number(number.into()),
            Stored::Float(number) => Number::from_f64(number).map_or(View::Null, View::Number),
            Stored::LongInteger(span) => {
                self.document.rounded(span).map_or(View::Null, View::Number)
            }
            Stored::String(span) => View::String(&self.document.text[span.range()]),
            Stored::Array(_) => View::Array,
            Stored::Object { .. } => View::Object,
        }
    }

    /// Returns the sign and the digits of an integer that does not fit 64 bits, which [`Self::view`] rounds.
    #[must_use]
    pub fn long_integer(self) -> Option<&'d str> {
        match self.item.value {
            Stored::LongInteger(span) => Some(&self.document.text[span.range()]),
            _ => None,
        }
    }

    /// Returns the name of a member of an object; that of any other value is empty.
    #[must_use]
    #[inline]
    pub fn name(self) -> &'d str {
        &self.document.text[self.item.name.range()]
    }

    /// Returns the elements of an array or the members of an object, in order. Other values have none.
    #[inline]
    pub fn children(self) -> impl ExactSizeIterator<Item = Self> {
        self.items().iter().map(move |item| Self { item, ..self })
    }

    /// Returns one of the [children](Self::children), in constant time.
    #[must_use]
    #[inline]
    pub fn child(self, position: usize) -> Option<Self> {
        self.items().get(position).map(|item| Self { item, ..self })
    }

    /// Returns a member of an object, in logarithmic time.
    #[must_use]
    pub fn member(self, name: &str) -> Option<Self> {
        let Stored::Object { index, .. } = self.item.value else {
            return None;
        };
        let (items, name) = (self.items(), name.as_bytes());
        let item = if items.len() <= SCANNED_MEMBERS_MAX {
            items.iter().find(|item| self.document.name(item) == name)?
        } else {
            let positions = &self.document.indexes[index as usize..][..items.len()];
            let found = positions.binary_search_by(|at| {
                compare_names(self.document.name(&items[*at as usize]), name)
            });
            &items[positions[found.ok()?] as usize]
        };
        Some(Self { item, ..self })
    }

    /// Returns a number that no other value has while the document is borrowed.
    #[must_use]
    #[inline]
    pub fn id(self) -> usize {
        std::ptr::from_ref(self.item).addr()
    }

    /// Copies the value.
    #[must_use]
    pub fn to_value(self) -> Value {
        match self.view() {
            View::Null => Value::Null,
            View::Bool(value) => Value::Bool(value),
            View::Number(number) => Value::Number(number),
            View::String(text) => Value::String(text.to_owned()),
            View::Array => self.children().map(Self::to_value).collect(),
            View::Object => self
                .children()
                .map(|member| (member.name(), member.to_value()))
                .collect(),
        }
    }

    #[inline]
    fn items(self) -> &'d [Item] {
        match self.item.value {
            Stored::Array(span) | Stored::Object { members: span, .. } => {
                &self.document.items[span.range()]
            }
            _ => &[],
        }
    }
}

impl Serialize for Node<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.view() {
            View::Null => serializer.serialize_unit(),
            View::Bool(value) => serializer.serialize_bool(value),
            View::Number(number) => number.serialize(serializer),
            View::String(text) => serializer.serialize_str(text),
            View::Array => serializer.collect_seq(self.children()),
            View::Object => {
                serializer.collect_map(self.children().map(|member| (member.name(), member)))
            }
        }
    }
}
