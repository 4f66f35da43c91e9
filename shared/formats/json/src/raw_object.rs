//! An object whose values stay text, for a proxy that decides on a few members and forwards the others as they are.

use std::fmt;

use serde::de::{DeserializeOwned, Error as _, IgnoredAny};
use serde_json::{Deserializer, Error, Value};

use crate::{BodyError, tolerant::repaired, unambiguous};

/// The members of a JSON object, in their order and with any duplicates.
#[derive(Debug, Default)]
pub struct RawObject<'a>(Vec<(String, &'a str)>);

/// A name that an object has twice, or in another letter case. Parsers disagree about such a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AmbiguousName(pub &'static str);

impl fmt::Display for AmbiguousName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` is given twice, or in another letter case", self.0)
    }
}

impl std::error::Error for AmbiguousName {}

impl<'a> RawObject<'a> {
    /// Parses an object, which may follow a byte order mark.
    ///
    /// # Errors
    /// The text is not one JSON object.
    pub fn parse(text: &'a [u8]) -> serde_json::Result<Self> {
        let text = trimmed(text).map_err(Error::custom)?;
        // `RawValue` would save this pass, but its feature reserves a name in every JSON text of the workspace.
        serde_json::from_str::<IgnoredAny>(text)?;
        Self::split(text)
    }

    /// Parses the body of a request, which steps may have decided on.
    ///
    /// # Errors
    /// The body is not one JSON object, or its recipient could find other values in it than expressions do.
    pub fn parse_body(body: &'a [u8]) -> Result<Self, BodyError> {
        let text = trimmed(body).map_err(|_encoding| BodyError::Syntax)?;
        unambiguous::check(text)?;
        Self::split(text).map_err(|_other| BodyError::NoObject)
    }

    /// Finds the members in valid JSON.
    fn split(mut rest: &'a str) -> serde_json::Result<Self> {
        if !rest.starts_with('{') {
            return Err(Error::custom("expected an object"));
        }
        let mut members = Vec::new();
        while rest[1..].trim_ascii_start().starts_with('"') {
            let (name, _) = next_value(&mut rest)?;
            members.push((name, next_value::<IgnoredAny>(&mut rest)?.1));
        }
        Ok(Self(members))
    }

    /// Returns the text of a member's value; `None` if it is absent or null.
    ///
    /// # Errors
    /// The recipient of the object could find another value.
    pub fn raw(&self, name: &'static str) -> Result<Option<&'a str>, AmbiguousName> {
        let mut similar = self.0.iter().filter(|(own, _)| is_similar_name(own, name));
        match (similar.next(), similar.next()) {
            (None, _) => Ok(None),
            (Some((own, value)), None) if own == name => {
                Ok(Some(*value).filter(|text| *text != "null"))
            }
            _ => Err(AmbiguousName(name)),
        }
    }

    /// Returns a member that is a string, with U+FFFD for a lone surrogate.
    ///
    /// # Errors
    /// As [`Self::raw`].
    pub fn text(&self, name: &'static str) -> Result<Option<String>, AmbiguousName> {
        Ok(self.raw(name)?.and_then(|raw| {
            serde_json::from_str(raw)
                .or_else(|_surrogate| serde_json::from_slice(&repaired(raw, usize::MAX)))
                .ok()
        }))
    }

    /// Returns the name of each member, and the text of its value.
    pub fn members(&self) -> impl Iterator<Item = (&str, &'a str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), *value))
    }

    /// Writes the object without the members for which `is_dropped` holds, given their name and the text of their value.
    pub fn to_text(&self, is_dropped: impl Fn(&str, &str) -> bool) -> String {
        let mut text = String::from("{");
        for (name, value) in self
            .0
            .iter()
            .filter(|(name, value)| !is_dropped(name, value))
        {
            let separator = if text.len() > 1 { "," } else { "" };
            text.extend([
                separator,
                &Value::from(name.as_str()).to_string(),
                ":",
                value,
            ]);
        }
        text + "}"
    }
}

/// Returns whether some parser takes a member called `own` for the one called `name`.
#[must_use]
pub fn is_similar_name(own: &str, name: &str) -> bool {
    // Go's parser matches names by Unicode case folding, in which `ſ` is an `s`.
    let folded = |c: char| c.to_uppercase().flat_map(char::to_lowercase);
    if own.is_ascii() {
        own.eq_ignore_ascii_case(name)
    } else {
        own.chars()
            .flat_map(folded)
            .eq(name.chars().flat_map(folded))
    }
}

fn trimmed(text: &[u8]) -> Result<&str, std::str::Utf8Error> {
    let text = std::str::from_utf8(text)?;
    Ok(text.trim_prefix('\u{feff}').trim_ascii())
}

/// Reads the value after the punctuation that `rest` starts with, and returns it with its text.
fn next_value<'a, T: DeserializeOwned>(rest: &mut &'a str) -> serde_json::Result<(T, &'a str)> {
    let start = rest[1..].trim_ascii_start();
    let mut values = Deserializer::from_str(start).into_iter();
    let value = values
        .next()
        .ok_or_else(|| Error::custom("expected a value"))??;
    let (text, after) = start.split_at(values.byte_offset());
    *rest = after.trim_ascii_start();
    Ok((value, text))
}
