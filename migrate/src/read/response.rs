//! Decodes responses. An absent field is empty, but one of the wrong type is an error.

use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::Value;
use tidegate_model::timestamp;
use url::Url;

use super::error::{Cause, RequestError};

pub(super) type Fetched<T> = Result<T, RequestError>;

/// Declares structs whose fields may be absent or null.
macro_rules! responses {
    ($($(#[$outer:meta])* struct $name:ident { $($(#[$inner:meta])* $field:ident: $type:ty,)* })*) => {$(
        #[derive(Default, serde::Deserialize)]
        $(#[$outer])*
        struct $name {$(
            #[serde(default, deserialize_with = "super::response::or_default")]
            $(#[$inner])*
            $field: $type,
        )*}
    )*};
}
pub(super) use responses;

pub(super) fn or_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    Option::<T>::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Decodes a part of the response from `url`. The error has only the field, because serde's message quotes the value.
pub(super) fn decode<T: DeserializeOwned>(url: &Url, value: &Value) -> Fetched<T> {
    serde_path_to_error::deserialize(value)
        .map_err(|error| RequestError::new(url, Cause::Format(error.path().to_string())))
}

/// Any object that has an ID.
#[derive(Default, Deserialize)]
pub(super) struct Identified {
    pub(super) id: String,
}

/// Unix milliseconds. Version 1 of the management API sends a number, and version 2 sends RFC 3339.
#[derive(Default, Deserialize)]
#[serde(try_from = "Value")]
pub(super) struct Time(pub(super) Option<u64>);

impl TryFrom<Value> for Time {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        let unix_ms = match value {
            Value::String(text) => timestamp::parse_rfc3339(&text).ok(),
            other => other.as_i64(),
        };
        // An expiry in 1970 or before must not become 0, which can stand for none.
        Ok(Self(Some(
            unix_ms.ok_or("expected a time")?.max(1).unsigned_abs(),
        )))
    }
}

/// Sorts what Gravitee keeps in a set, so that two runs read the same list.
pub(super) fn sorted(texts: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut texts: Vec<String> = texts.into_iter().collect();
    texts.sort_unstable();
    texts.dedup();
    texts
}
