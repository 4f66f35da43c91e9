//! Scans JSON text without building a value.

use std::borrow::Cow;
use std::cell::Cell;
use std::collections::HashSet;
use std::fmt;

use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use thiserror::Error as ThisError;

/// Prefix of the parser's error when its own depth limit is exceeded.
const RECURSION: &str = "recursion limit exceeded";

/// Structural limits for JSON text.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    pub(super) entries: usize,
    pub(super) array_size: usize,
    pub(super) depth: usize,
    pub(super) name_length: usize,
    pub(super) value_length: usize,
    pub(super) unique_names: bool,
}

/// A limit violation or syntax error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ThisError)]
pub(super) enum Threat {
    #[error("no JSON")]
    Malformed,
    #[error("an object has a duplicate key")]
    Duplicate,
    #[error("nested too deep")]
    Depth,
    #[error("an object has too many fields")]
    Entries,
    #[error("an array has too many elements")]
    ArraySize,
    #[error("a field name is too long")]
    NameLength,
    #[error("a string is too long")]
    ValueLength,
}

impl Threat {
    pub(super) fn key(self) -> &'static str {
        match self {
            Self::Malformed | Self::Duplicate => "JSON_THREAT_DETECTED",
            Self::Depth => "JSON_THREAT_MAX_DEPTH",
            Self::Entries => "JSON_THREAT_MAX_ENTRIES",
            Self::ArraySize => "JSON_MAX_ARRAY_SIZE",
            Self::NameLength => "JSON_THREAT_MAX_NAME_LENGTH",
            Self::ValueLength => "JSON_THREAT_MAX_VALUE_LENGTH",
        }
    }
}

impl Limits {
    /// Checks one JSON text; blank text is fine.
    pub(super) fn check(&self, text: &[u8]) -> Result<(), Threat> {
        if text.iter().all(u8::is_ascii_whitespace) {
            return Ok(());
        }
        let found = Cell::new(None);
        let walk = Walk {
            limits: self,
            found: &found,
            depth: 0,
        };
        let mut parser = serde_json::Deserializer::from_slice(text);
        let result = walk.deserialize(&mut parser).and_then(|()| parser.end());
        result.map_err(|error| {
            found.get().unwrap_or_else(|| {
                if error.to_string().starts_with(RECURSION) {
                    Threat::Depth
                } else {
                    Threat::Malformed
                }
            })
        })
    }
}

/// Visitor for one value at a given depth.
#[derive(Clone, Copy)]
struct Walk<'w> {
    limits: &'w Limits,
    found: &'w Cell<Option<Threat>>,
    depth: usize,
}

impl Walk<'_> {
    fn expect<E: Error>(self, condition: bool, threat: Threat) -> Result<(), E> {
        if condition {
            return Ok(());
        }
        self.found.set(Some(threat));
        Err(E::custom(threat))
    }

    fn descend<E: Error>(self) -> Result<Self, E> {
        let depth = self.depth + 1;
        self.expect(depth <= self.limits.depth, Threat::Depth)?;
        Ok(Self { depth, ..self })
    }
}

/// Whether a text has at most `max` UTF-16 units, which the reference engine counts. It has no more of them than bytes.
fn is_within(text: &str, max: usize) -> bool {
    text.len() <= max || text.encode_utf16().count() <= max
}

/// The name of a field, which is copied only if it has escapes.
#[derive(Deserialize, PartialEq, Eq, Hash)]
struct Name<'t>(#[serde(borrow)] Cow<'t, str>);

/// The names of one object. The first ones are compared one by one, which costs less than hashing them.
#[derive(Default)]
struct Names<'t> {
    first: Vec<Name<'t>>,
    others: Option<HashSet<Name<'t>>>,
}

impl<'t> Names<'t> {
    const FIRST_MAX: usize = 16;

    /// Returns whether the name is new.
    fn insert(&mut self, name: Name<'t>) -> bool {
        if self.first.contains(&name) {
            return false;
        }
        if self.first.len() == Self::FIRST_MAX {
            return self.others.get_or_insert_default().insert(name);
        }
        self.first.reserve_exact(Self::FIRST_MAX - self.first.len());
        self.first.push(name);
        true
    }
}

impl<'de> DeserializeSeed<'de> for Walk<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Walk<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_bool<E>(self, _value: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, _value: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E>(self, _value: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E>(self, _value: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        self.expect(
            is_within(text, self.limits.value_length),
            Threat::ValueLength,
        )
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        let inner = self.descend()?;
        let mut count = 0;
        while elements.next_element_seed(inner)?.is_some() {
            count += 1;
            self.expect(count <= self.limits.array_size, Threat::ArraySize)?;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        let inner = self.descend()?;
        let mut names = Names::default();
        let mut count = 0;
        while let Some(name) = entries.next_key::<Name<'de>>()? {
            self.expect(
                is_within(&name.0, self.limits.name_length),
                Threat::NameLength,
            )?;
            count += 1;
            self.expect(count <= self.limits.entries, Threat::Entries)?;
            if self.limits.unique_names {
                self.expect(names.insert(name), Threat::Duplicate)?;
            }
            entries.next_value_seed(inner)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_name_is_found_at_any_position_and_in_any_spelling() {
        let limits = Limits {
            entries: 99,
            array_size: 0,
            depth: 1,
            name_length: 9,
            value_length: 0,
            unique_names: true,
        };
        let fields: String = (0..2 * Names::FIRST_MAX)
            .map(|number| format!(r#""a{number}": 1,"#))
            .collect();
        let check = |last: &str| limits.check(format!(r#"{{{fields} "{last}": 1}}"#).as_bytes());
        assert_eq!(check("b"), Ok(()));
        for number in 0..2 * Names::FIRST_MAX {
            assert_eq!(check(&format!("\\u0061{number}")), Err(Threat::Duplicate));
        }
    }
}
