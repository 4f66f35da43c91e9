//! One cause of a validation error.

/// An invalid field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    /// JSON pointer of the value; for a missing field, of its object.
    pub pointer: String,
    /// The problem with the value.
    pub problem: Problem,
}

/// The problem with a value. The value itself is never a part of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Problem {
    /// It has none of these types.
    Type(Vec<String>),
    /// It is none of these values or types, each written for a message.
    Choice(Vec<String>),
    /// The object has none of these fields.
    Missing(Vec<String>),
    /// It breaks another rule, written to follow "expected".
    Other(String),
}

impl Problem {
    /// Returns the allowed values, phrased to follow "expected".
    #[must_use]
    pub fn expected(&self) -> String {
        match self {
            Self::Type(types) => format!("type {}", list(types)),
            Self::Choice(choices) => list(choices),
            Self::Missing(fields) => format!("the field {}", list(fields)),
            Self::Other(expected) => expected.clone(),
        }
    }

    /// Returns the allowed types or values, for a type or choice mismatch.
    pub(crate) fn choices(&self) -> Option<Vec<String>> {
        match self {
            Self::Type(types) => Some(types.iter().map(|name| format!("type {name}")).collect()),
            Self::Choice(choices) => Some(choices.clone()),
            Self::Missing(_) | Self::Other(_) => None,
        }
    }
}

/// Maximum number of alternatives listed in a message.
const LISTED_MAX: usize = 24;

/// Formats `a, b or c`. Null is omitted if there are alternatives: schemas use it to mark a field
/// as optional.
pub(crate) fn list(all: &[String]) -> String {
    let is_null = |item: &str| matches!(item, "null" | "\"null\"" | "type \"null\"");
    let mut items: Vec<&str> = Vec::new();
    for item in all.iter().filter(|item| !is_null(item)) {
        if items.len() == LISTED_MAX {
            items.push("others");
            break;
        }
        if !items.contains(&item.as_str()) {
            items.push(item);
        }
    }
    match items.split_last() {
        None => all.first().cloned().unwrap_or_default(),
        Some((only, [])) => (*only).to_owned(),
        Some((last, others)) => format!("{} or {last}", others.join(", ")),
    }
}
