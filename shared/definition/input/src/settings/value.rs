//! Converts a TOML value to the type that its setting has.

use std::str::FromStr;

use serde::de::{self, DeserializeSeed, Error as _, IntoDeserializer as _, Visitor};
use toml::Value;

use super::SettingsError;

/// A value that is converted when it is deserialized.
pub(super) struct Setting(pub(super) Value);

impl Setting {
    /// Converts to a string. Floats are rejected, since `1.10` and `1.1` are indistinguishable
    /// after parsing.
    pub(super) fn into_string(self) -> Result<String, SettingsError> {
        match self.0 {
            Value::String(text) => Ok(text),
            Value::Integer(number) => Ok(number.to_string()),
            Value::Boolean(flag) => Ok(flag.to_string()),
            _ => Err(expected("one string in quotes")),
        }
    }

    fn parse<T: FromStr>(self, what: &str) -> Result<T, SettingsError> {
        let text = match self.0 {
            Value::Float(number) => Some(number.to_string()),
            _ => self.into_string().ok(),
        };
        let parsed = text.and_then(|text| text.trim().to_lowercase().parse().ok());
        parsed.ok_or_else(|| expected(what))
    }
}

fn expected(what: &str) -> SettingsError {
    SettingsError::custom(format!("expected {what}"))
}

impl<'de> de::Deserializer<'de> for Setting {
    type Error = SettingsError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        self.0
            .deserialize_any(visitor)
            .map_err(|error| SettingsError::custom(error.message()))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        visitor.visit_some(self)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        visitor.visit_bool(self.parse("true or false")?)
    }

    fn deserialize_u32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        visitor.visit_u32(self.parse("a whole number from 0 to 4294967295")?)
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        visitor.visit_u64(self.parse("a whole number that is not negative")?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        visitor.visit_f64(self.parse("a number")?)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        self.deserialize_string(visitor)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        visitor.visit_string(self.into_string()?)
    }

    /// A single value is a list of one.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        let items = match self.0 {
            Value::Array(items) => items,
            one => vec![one],
        };
        visitor.visit_seq(Items(items.into_iter().enumerate()))
    }

    /// Keys with dots, such as `policy.jwt.issuer`, are nested tables to TOML unless they are quoted.
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, SettingsError> {
        let mut pending = entries(self.0)?;
        let mut flat = Vec::new();
        while let Some((key, value)) = pending.pop() {
            match value {
                Value::Table(inner) => pending.extend(
                    inner
                        .into_iter()
                        .map(|(name, value)| (format!("{key}.{name}"), value)),
                ),
                value => flat.push((key, value)),
            }
        }
        visitor.visit_map(Entries::new(flat))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, SettingsError> {
        visitor.visit_map(Entries::new(entries(self.0)?))
    }

    serde::forward_to_deserialize_any! {
        i8 i16 i32 i64 u8 u16 f32 char bytes byte_buf unit unit_struct newtype_struct tuple tuple_struct enum identifier
        ignored_any
    }
}

fn entries(table: Value) -> Result<Vec<(String, Value)>, SettingsError> {
    match table {
        Value::Table(table) => Ok(table.into_iter().collect()),
        _ => Err(expected("a table")),
    }
}

/// The items of an array. Errors get the index of the item.
struct Items(std::iter::Enumerate<std::vec::IntoIter<Value>>);

impl<'de> de::SeqAccess<'de> for Items {
    type Error = SettingsError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, SettingsError> {
        let Some((index, item)) = self.0.next() else {
            return Ok(None);
        };
        let read = seed.deserialize(Setting(item));
        read.map(Some)
            .map_err(|error| error.at(&format!("[{index}]")))
    }
}

/// The entries of a table. Errors get the key of the entry.
struct Entries {
    rest: std::vec::IntoIter<(String, Value)>,
    current: Option<(String, Value)>,
}

impl Entries {
    fn new(entries: Vec<(String, Value)>) -> Self {
        Self {
            rest: entries.into_iter(),
            current: None,
        }
    }
}

impl<'de> de::MapAccess<'de> for Entries {
    type Error = SettingsError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, SettingsError> {
        self.current = self.rest.next();
        let Some((key, _)) = &self.current else {
            return Ok(None);
        };
        let read = seed.deserialize(key.as_str().into_deserializer());
        read.map(Some).map_err(|error: SettingsError| error.at(key))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(
        &mut self,
        seed: V,
    ) -> Result<V::Value, SettingsError> {
        let (key, value) = self
            .current
            .take()
            .ok_or_else(|| expected("a key before its value"))?;
        seed.deserialize(Setting(value))
            .map_err(|error| error.at(&key))
    }
}
