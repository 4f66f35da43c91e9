//! The manifest `Category`: a heading under which APIs are listed.

use serde_json::Value;

use crate::schema::{Shape::Text, flag, integer, object};
use crate::{
    Kind, Violation,
    document::PlainKind,
    limits,
    media::read_hash,
    read::{JsonCursor, ViolationCollector},
    slug,
};

/// Categories per environment.
pub const CATEGORIES_MAX: usize = 200;
const KEY_BYTES_MAX: usize = 64;

/// The names and the validation of the kind.
pub const CATEGORY: PlainKind = PlainKind {
    kind: Kind::Category,
    validate,
};

/// A valid category.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Category {
    /// Empty until it is stored.
    pub id: String,
    /// In lower case, and safe in a URL.
    pub key: String,
    /// Shown to users.
    pub name: String,
    /// Plain text; may be empty.
    pub description: String,
    /// Lower ones come first.
    pub order: u32,
    /// Whether the portal leaves it out.
    pub hidden: bool,
    /// The hash of an image.
    pub picture: Option<String>,
}

impl Category {
    /// Reads a valid canonical document. Without a key, it has the one made from its name.
    #[must_use]
    pub fn of(document: &Value) -> Self {
        Self::read_at(&JsonCursor::root(document, &ViolationCollector::default()))
    }

    fn read_at(at: &JsonCursor<'_>) -> Self {
        let name = at.text("name", limits::NAME).unwrap_or_default();
        Self {
            id: at.text("id", limits::NAME).unwrap_or_default(),
            key: read_key(at).unwrap_or_else(|| slug(&name)),
            name,
            description: at
                .text("description", limits::SHORT_TEXT)
                .unwrap_or_default(),
            order: at.number(category::order),
            hidden: at.is_set(category::hidden),
            picture: read_hash(at, "picture"),
        }
    }
}

/// Returns a key in lower case; `None` if `text` is not one.
#[must_use]
pub fn parse_key(text: &str) -> Option<String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    let is_key = (1..=KEY_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_allowed);
    is_key.then(|| text.to_ascii_lowercase())
}

fn read_key(at: &JsonCursor<'_>) -> Option<String> {
    let field = at.field("key")?;
    let key = parse_key(&field.as_text(limits::NAME)?);
    if key.is_none() {
        field.fail(format!("1 to {KEY_BYTES_MAX} letters, digits, '-' or '_'"));
    }
    key
}

fn validate(spec: &Value) -> Vec<Violation> {
    let collector = ViolationCollector::default();
    let at = JsonCursor::root(spec, &collector);
    at.reject_undeclared(category::SHAPE);
    Category::read_at(&at);
    collector.finish(()).err().unwrap_or_default()
}

object! {
    category {
        /// The name in URLs and in the `categories` of APIs: letters, digits, `-` and `_`. By default it is made from the name.
        key: Text,
        /// The text that the portal shows.
        description: Text,
        /// The position in lists. Lower ones come first.
        order: integer(0..=1_000_000, 0),
        /// Whether the portal leaves the category out.
        hidden: flag(false),
        /// The hash of an uploaded image.
        picture: Text,
    }
}
