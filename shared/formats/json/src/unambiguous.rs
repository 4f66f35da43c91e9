//! Checks, without building a document, that expressions and the recipient of a text find the same values in it.

use std::{borrow::Cow, fmt};

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

use crate::tolerant::repaired;

/// Why a body cannot be forwarded. The text quotes nothing of the body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BodyError {
    /// It is not JSON in UTF-8.
    Syntax,
    /// It is JSON, but not an object.
    NoObject,
    /// One of its objects has a name twice. Some parsers take the first value, and others the last.
    DuplicateName,
    /// It has values that are nested too deeply for expressions.
    TooDeep,
}

impl fmt::Display for BodyError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Syntax | Self::NoObject => "The body is not a JSON object",
            Self::DuplicateName => "An object in the body has a field twice",
            Self::TooDeep => "The body is nested more than 127 levels deep",
        })
    }
}

impl std::error::Error for BodyError {}

pub(crate) fn check(text: &str) -> Result<(), BodyError> {
    let read = |text: &str| {
        let mut parser = serde_json::Deserializer::from_str(text);
        (&mut OpenNames(Vec::new())).deserialize(&mut parser)?;
        parser.end()
    };
    if read(text).is_ok() {
        return Ok(());
    }
    // Skipping checks only the grammar, which allows lone surrogates, any number and any depth.
    serde_json::from_str::<IgnoredAny>(text).map_err(|_syntax| BodyError::Syntax)?;
    match read(&String::from_utf8_lossy(&repaired(text, usize::MAX))) {
        Ok(()) => Ok(()),
        Err(error) if error.is_data() => Err(BodyError::DuplicateName),
        Err(_) => Err(BodyError::TooDeep),
    }
}

/// The names in the objects that are not closed yet.
struct OpenNames<'t>(Vec<Cow<'t, str>>);

#[derive(serde::Deserialize)]
#[serde(transparent)]
struct Name<'t>(#[serde(borrow)] Cow<'t, str>);

impl<'t> DeserializeSeed<'t> for &mut OpenNames<'t> {
    type Value = ();

    fn deserialize<D: Deserializer<'t>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'t> Visitor<'t> for &mut OpenNames<'t> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E>(self, _: &str) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut elements: A) -> Result<(), A::Error> {
        while elements.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'t>>(self, mut members: A) -> Result<(), A::Error> {
        let first = self.0.len();
        while let Some(Name(name)) = members.next_key()? {
            self.0.push(name);
            members.next_value_seed(&mut *self)?;
        }
        let names = &mut self.0[first..];
        names.sort_unstable();
        if names.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(Error::custom(BodyError::DuplicateName));
        }
        self.0.truncate(first);
        Ok(())
    }
}
