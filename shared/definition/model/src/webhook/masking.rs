//! Hides the credentials of a consumer configuration, and restores them when a masked one is sent back.

use serde_json::Value;

/// Stands in for a value that is never returned.
pub const MASK: &str = "********";

/// The fields whose values are shown. All others are masked, so that a misspelt credential is too.
const PUBLIC: [&str; 19] = [
    "alias",
    "callbackUrl",
    "channel",
    "clientId",
    "endpoint",
    "entrypointId",
    "hostnameVerifier",
    "initialDelaySeconds",
    "limit",
    "maxAttempts",
    "maxDelaySeconds",
    "name",
    "periodSeconds",
    "retryOption",
    "retryStrategy",
    "scopes",
    "trustAll",
    "type",
    "username",
];

/// The settings that decide who receives the credentials.
const RECIPIENTS: [&str; 3] = [
    "/entrypointConfiguration/callbackUrl",
    "/entrypointConfiguration/auth/oauth2/endpoint",
    "/entrypointConfiguration/ssl",
];

/// Returns a configuration with [`MASK`] in place of passwords, tokens, stores and the values of headers.
#[must_use]
pub fn masked(value: &Value) -> Value {
    match value {
        Value::Object(fields) => {
            let field = |(name, value): (&String, &Value)| {
                let is_public = PUBLIC.contains(&name.as_str()) && !value.is_object();
                (
                    name.clone(),
                    if is_public {
                        value.clone()
                    } else {
                        masked(value)
                    },
                )
            };
            fields.iter().map(field).collect()
        }
        Value::Array(items) => items.iter().map(masked).collect(),
        _ if value.is_null() || value == "" => value.clone(),
        _ => MASK.into(),
    }
}

/// Returns `submitted` with the values of `stored` in place of its masks.
///
/// Returns `None` if a mask has no stored value, or if the credentials would go to another recipient: a caller who
/// does not know them must not be able to collect them.
#[must_use]
pub fn unmasked(submitted: &Value, stored: &Value) -> Option<Value> {
    let restored = restore(submitted, stored)?;
    let is_same_recipient = RECIPIENTS
        .iter()
        .all(|path| restored.pointer(path) == stored.pointer(path));
    (is_same_recipient || restored == *submitted).then_some(restored)
}

fn restore(submitted: &Value, stored: &Value) -> Option<Value> {
    match submitted {
        Value::Object(fields) => fields
            .iter()
            .map(|(name, value)| Some((name.clone(), restore(value, &stored[name])?)))
            .collect(),
        Value::Array(items) => {
            let item = |(index, item): (usize, &Value)| {
                let has_same_name = |old: &&Value| old["name"] == item["name"];
                let mut candidates = stored
                    .get(index)
                    .into_iter()
                    .chain(stored.as_array().into_iter().flatten());
                restore(item, candidates.find(has_same_name).unwrap_or(&Value::Null))
            };
            items.iter().enumerate().map(item).collect()
        }
        _ if submitted == MASK => Some(stored.clone()).filter(|stored| !stored.is_null()),
        _ => Some(submitted.clone()),
    }
}
