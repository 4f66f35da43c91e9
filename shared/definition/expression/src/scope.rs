//! The evaluation environment: variables, time and randomness.
//!
//! A scope resolves whole paths (`request`, `headers`, `X`, `0`) instead of returning maps, so that
//! `#request.headers['X'][0]` costs one header lookup.

use http::HeaderName;
use tidegate_json::{Document, View};
use tidegate_xpath::TreeCache;

use crate::value::{Text, Value};

/// The variable that `#secrets.get` looks up, with two segments: `/provider/path` and the key.
pub const SECRETS: &str = "secrets";

/// One step of a path below a variable.
#[derive(Clone, Debug, PartialEq)]
pub enum Segment {
    /// `.name` or `['name']`.
    Key(Key),
    /// `[3]`.
    Index(i64),
}

/// A named path segment, also parsed as a header name if it is a valid one.
#[derive(Clone, Debug, PartialEq)]
pub struct Key {
    text: Text,
    header: Option<HeaderName>,
}

impl Key {
    /// Prepares a name for lookups.
    #[must_use]
    pub fn new(text: Text) -> Self {
        let header = HeaderName::from_bytes(text.as_bytes()).ok();
        Self { text, header }
    }

    /// Returns the name as written.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the name parsed as a header name, if it is one.
    #[must_use]
    pub fn header(&self) -> Option<&HeaderName> {
        self.header.as_ref()
    }
}

impl Segment {
    /// Returns the name if this is a key segment.
    #[must_use]
    pub fn as_key(&self) -> Option<&str> {
        match self {
            Self::Key(key) => Some(key.as_str()),
            Self::Index(_) => None,
        }
    }

    /// Returns the index if this is an index segment.
    #[must_use]
    pub fn as_index(&self) -> Option<i64> {
        match self {
            Self::Key(_) => None,
            Self::Index(index) => Some(*index),
        }
    }
}

/// Result of [`Scope::lookup`].
#[derive(Clone, Debug, PartialEq)]
pub enum Lookup {
    /// The value after the first `used` segments; the evaluator resolves the remaining ones.
    Found {
        /// The value found.
        value: Value,
        /// Number of segments consumed.
        used: usize,
    },
    /// The scope has no such variable; it evaluates to null.
    Undefined,
    /// The variable exists, but the segment at this index does not.
    NoProperty(usize),
}

/// Each lookup copies a string, so a longer one is taken from a converted document, which shares it.
const SCALAR_BYTES_MAX: usize = 1024;

impl Lookup {
    /// Resolves the path after its first `used` segments in a document, if it ends at a short scalar. That spares converting the rest.
    #[must_use]
    pub fn json_scalar(document: &Document, path: &[Segment], used: usize) -> Option<Self> {
        let found = path
            .iter()
            .skip(used)
            .try_fold(document.root(), |node, segment| {
                match (segment, node.view()) {
                    (Segment::Key(key), View::Object) => node.member(key.as_str()),
                    (Segment::Index(index), View::Array) => {
                        node.child(usize::try_from(*index).ok()?)
                    }
                    _ => None,
                }
            })?;
        match found.view() {
            View::Array | View::Object => None,
            View::String(text) if text.len() > SCALAR_BYTES_MAX => None,
            _ => Some(Self::found(found, path.len())),
        }
    }

    /// Creates a result that consumed `used` segments.
    #[must_use]
    pub fn found(value: impl Into<Value>, used: usize) -> Self {
        Self::Found {
            value: value.into(),
            used,
        }
    }
}

/// Source of time and randomness, injected so that evaluation stays pure and can be simulated.
pub trait TimeAndRandom: Send + Sync + std::fmt::Debug {
    /// Milliseconds since 1970-01-01T00:00:00Z.
    fn now_ms(&self) -> u64;

    /// Monotonic clock in nanoseconds.
    fn nanos(&self) -> u64;

    /// Sixty-four random bits, good enough for UUIDs.
    fn random(&self) -> u64;
}

/// The variables available to an expression.
pub trait Scope {
    /// Resolves `#variable` followed by `path` as far as the scope can.
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup;

    /// Returns the source of time and randomness.
    fn time_and_random(&self) -> &dyn TimeAndRandom;

    /// Returns the parsed forms of `text`, if it is a body that this scope has returned. A scope that wraps another
    /// forwards this call.
    fn parsed_body(&self, _text: &Text) -> Option<&dyn ParsedBody> {
        None
    }

    /// Returns whether searches look inside a [sole element](Text::sole_element), instead of comparing all of it.
    fn searches_inside_sole_element(&self) -> bool {
        false
    }

    /// Returns what an expression makes of a value that is missing.
    fn missing_values(&self) -> MissingValues {
        MissingValues::Fail
    }

    /// Returns why the value at a path is only a substitute, on which a condition that fails closed must not decide. A scope
    /// that wraps another forwards this call.
    fn why_unknown(&self, _variable: &str, _path: &[Segment]) -> Option<&'static str> {
        None
    }

    /// Returns whether the expression is a condition that [fails closed](crate::Condition::fails_closed).
    fn fails_closed(&self) -> bool {
        false
    }
}

/// What an expression makes of a value that is null, or of an element that a list lacks. In every case `== null`, `!= null`,
/// `?.` and `?:` see it as null.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingValues {
    /// Its properties, elements and methods fail, and it equals any other null.
    Fail,
    /// What is made from it is missing too, and any test of it is false. `!=` is the negation of `==`.
    TestsAreFalse,
    /// The same, but a test of it is neither true nor false. A condition that depends on such a test does not hold.
    TestsAreUnknown,
}

/// The parsed forms of a body, which all calls of `#jsonPath` and `#xpath` share.
pub trait ParsedBody {
    /// Returns the document, if the body is strictly valid JSON.
    fn json_document(&self) -> Option<&Document>;

    /// Returns the cache of the body's XML tree.
    fn xml_tree(&self) -> &TreeCache;
}
