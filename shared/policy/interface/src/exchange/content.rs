//! A buffered body, with its text, JSON and XML forms computed lazily and at most once.

use std::{
    cell::{Cell, OnceCell},
    sync::Arc,
};

use bytes::Bytes;
use tidegate_expression::{
    Condition, EvalCost, Lookup, ParsedBody, Segment, Text, TreeCache, Value, ValueMap, parse_xml,
};
use tidegate_json::{Document, LazyDocument};

use crate::budget::{ApiShares, Permit, Resource, UNCOUNTED_BYTES_MAX};

/// The memory of a body's text and trees, as a multiple of its size. It is an estimate for documents of short values.
const PARSED_SIZE_FACTOR: usize = 12;

/// A body, if it was buffered.
#[derive(Clone, Debug, Default)]
pub struct Content {
    bytes: Option<Bytes>,
    text: OnceCell<Text>,
    document: OnceCell<LazyDocument>,
    /// `None` in the cell if the body does not parse.
    json: OnceCell<Option<Value>>,
    xml: OnceCell<Option<Value>>,
    xml_tree: TreeCache,
    /// Counts the forms other than `bytes`.
    parsed_memory: Option<Arc<Permit>>,
    /// Outlasts a change of the body.
    ambiguity: Cell<Ambiguity>,
}

/// The effect so far of a value that expressions cannot read from a body, although a lenient server may.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Ambiguity {
    #[default]
    None,
    /// An expression has asked for the value.
    Read,
    /// A condition may have depended on the value.
    Decided,
}

impl Content {
    /// Returns the body if it was buffered or set.
    #[must_use]
    pub fn bytes(&self) -> Option<&Bytes> {
        self.bytes.as_ref()
    }

    /// Replaces the body.
    pub fn set(&mut self, bytes: Bytes) {
        *self = Self {
            bytes: Some(bytes),
            ambiguity: self.ambiguity.clone(),
            ..Self::default()
        };
    }

    /// Takes the body out, for sending.
    pub fn take(&mut self) -> Option<Bytes> {
        std::mem::take(self).bytes
    }

    /// Counts the body against its API's memory. Its parsed forms are dropped if they exceed the share; a step that needs
    /// them parses the body again.
    pub fn count_memory(&mut self, shares: &ApiShares) {
        let Some(bytes) = self
            .bytes
            .as_mut()
            .filter(|bytes| bytes.len() > UNCOUNTED_BYTES_MAX)
        else {
            return;
        };
        shares.charge_bytes(bytes);
        let is_parsed = self.text.get().is_some() || self.document.get().is_some();
        if is_parsed && self.parsed_memory.is_none() {
            match shares.try_acquire(
                Resource::Memory,
                bytes.len().saturating_mul(PARSED_SIZE_FACTOR),
            ) {
                Some(permit) => self.parsed_memory = Some(Arc::new(permit)),
                None => self.compact(shares),
            }
        }
    }

    /// Drops the parsed forms of a large body, and counts its bytes against its API's memory. Call it before a long wait.
    #[inline]
    pub fn compact(&mut self, shares: &ApiShares) {
        if let Some(mut bytes) = self
            .bytes
            .take_if(|bytes| bytes.len() > UNCOUNTED_BYTES_MAX)
        {
            shares.charge_bytes(&mut bytes);
            self.set(bytes);
        }
    }

    /// Returns the body as text; invalid UTF-8 is replaced, a missing body is empty.
    pub(super) fn text(&self) -> Text {
        self.text
            .get_or_init(|| match &self.bytes {
                // The strict check is several times faster.
                Some(bytes) => std::str::from_utf8(bytes).map_or_else(
                    |_| String::from_utf8_lossy(bytes).as_ref().into(),
                    Text::from,
                ),
                None => Text::constant(""),
            })
            .clone()
    }

    /// Returns the body as a JSON document, which all steps share until the body changes. A missing body is empty.
    #[must_use]
    pub fn document(&self) -> &LazyDocument {
        self.document
            .get_or_init(|| LazyDocument::new(self.bytes.clone().unwrap_or_default()))
    }

    /// Resolves the property `name` of the body's owner, which is the first segment of `path`.
    #[must_use]
    pub fn lookup(&self, name: &str, path: &[Segment]) -> Lookup {
        match name {
            "content" => Lookup::found(self.text(), 1),
            "jsonContent" => {
                let document = self.read_json(path.get(1).and_then(Segment::as_key));
                let scalar = document.and_then(|document| Lookup::json_scalar(document, path, 1));
                scalar.unwrap_or_else(|| Lookup::found(self.json(), 1))
            }
            "xmlContent" => Lookup::found(self.xml(), 1),
            _ => Lookup::NoProperty(0),
        }
    }

    /// Returns why the property `name` is empty although there is a body.
    pub(super) fn why_unknown(&self, name: &str) -> Option<&'static str> {
        match name {
            "jsonContent" if self.document().tolerant().is_none() && !self.is_blank() => {
                Some("the body is not JSON")
            }
            "xmlContent" if self.is_invalid_xml() => Some("the body is not XML"),
            _ => None,
        }
    }

    /// Returns the document for an expression that reads its field `name`, or all of it.
    fn read_json(&self, name: Option<&str>) -> Option<&Document> {
        let document = self.document().tolerant();
        if document.is_none()
            && self.ambiguity.get() == Ambiguity::None
            && self.document().may_hide(name)
        {
            self.ambiguity.set(Ambiguity::Read);
        }
        document
    }

    /// Records that a condition has been evaluated. One that reads attributes may have got a value of the body from them.
    #[inline]
    pub(super) fn record_condition(&self, condition: &Condition) {
        if self.ambiguity.get() == Ambiguity::Read && condition.needs().cost != EvalCost::Negligible
        {
            self.ambiguity.set(Ambiguity::Decided);
        }
    }

    /// Adopts what expressions have recorded on a clone of this body.
    pub(super) fn copy_ambiguity(&self, clone: &Self) {
        self.ambiguity.set(clone.ambiguity.get());
    }

    /// Returns whether any expression may have missed a value that the endpoint would find in this body.
    #[must_use]
    pub fn has_hidden_value(&self) -> bool {
        self.ambiguity.get() != Ambiguity::None
    }

    /// Returns whether a condition may have missed a value that the endpoint would find in this body.
    #[must_use]
    pub fn is_ambiguous(&self) -> bool {
        self.ambiguity.get() == Ambiguity::Decided
    }

    /// Returns whether `text` is the very value that a lookup of `content` has found.
    #[must_use]
    pub fn is_source_of(&self, text: &Text) -> bool {
        let own = self.text.get();
        own.is_some_and(|own| std::ptr::eq(own.as_str(), text.as_str()))
    }

    /// Returns the body as JSON; an empty or invalid body is an empty map.
    fn json(&self) -> Value {
        or_empty(self.parsed_json())
    }

    /// Returns the body as a map of its elements; an empty or invalid body is an empty map.
    fn xml(&self) -> Value {
        or_empty(self.parsed_xml())
    }

    /// Returns whether there is a body that is not JSON, or that expressions can read only after a repair.
    #[must_use]
    pub fn is_invalid_json(&self) -> bool {
        self.document().tolerant().is_none_or(Document::is_repaired) && !self.is_blank()
    }

    /// Returns whether there is a body that is not XML.
    #[must_use]
    pub fn is_invalid_xml(&self) -> bool {
        // Text without any element parses as an empty map.
        let has_root = matches!(self.parsed_xml(), Some(Value::Map(root)) if !root.is_empty());
        !has_root && !self.is_blank()
    }

    fn is_blank(&self) -> bool {
        let bytes = self.bytes.as_deref().unwrap_or_default();
        bytes.trim_ascii().is_empty()
    }

    fn parsed_json(&self) -> Option<&Value> {
        let parse = || {
            self.document()
                .tolerant()
                .map(|document| document.root().into())
        };
        self.json.get_or_init(parse).as_ref()
    }

    fn parsed_xml(&self) -> Option<&Value> {
        let parse = || parse_xml(&self.text()).ok();
        self.xml.get_or_init(parse).as_ref()
    }
}

impl ParsedBody for Content {
    fn json_document(&self) -> Option<&Document> {
        self.read_json(None)
    }

    fn xml_tree(&self) -> &TreeCache {
        &self.xml_tree
    }
}

fn or_empty(parsed: Option<&Value>) -> Value {
    parsed.cloned().unwrap_or_else(|| ValueMap::new().into())
}

impl From<Option<Bytes>> for Content {
    fn from(bytes: Option<Bytes>) -> Self {
        bytes.map(Self::from).unwrap_or_default()
    }
}

impl From<Bytes> for Content {
    fn from(bytes: Bytes) -> Self {
        let mut content = Self::default();
        content.set(bytes);
        content
    }
}
