//! Finds the secrets in a document by the schema's marks, and by the names of their fields.
//!
//! Two steps, so that a patch shows that a secret has changed: [`fingerprint`] before the documents
//! are compared, and [`mask`] on the difference.

use serde_json::{Map, Value};
use tidegate_model::{
    SecretName,
    manifests::SPECS,
    schema::{Secrecy, Shape},
};
use tidegate_policies::secrets::is_marked;

const MASK: &str = "********";
/// Begins a fingerprint. No stored text has a NUL.
const MARKER: &str = "\0secret ";
/// Longer than the path of any marked field. It bounds the work for each value.
const POINTER_MAX: usize = 200;
/// Stands for a value that does not fit.
pub(super) const OMITTED: &str = "(omitted)";
/// Fields that are not named like secrets, but where users put them: properties and dictionary
/// entries, the values of headers and attributes, key material, scripts and bodies, metadata, and
/// webhooks, whose URL may be the credential.
const FREE_FIELDS: &[&str] = &[
    "properties",
    "entries",
    "value",
    "content",
    "body",
    "script",
    "metadata",
    "webhook",
];

/// Replaces each secret with a hash of it.
pub(super) fn fingerprint(value: &mut Value) {
    walk(value, false);
}

/// Masks the fingerprints and the marked fields in a JSON Patch.
pub(super) fn mask(patch: &mut Value) {
    for operation in patch.as_array_mut().into_iter().flatten() {
        let pointer = format!(
            "{:.POINTER_MAX$}",
            operation["path"].as_str().unwrap_or_default()
        );
        if let Some(value) = operation
            .get_mut("value")
            .filter(|value| **value != OMITTED)
        {
            mask_at(&pointer, value);
        }
    }
}

/// Returns a stored patch for its readers. An older release may have masked less, and the hash chain forbids rewriting it.
#[must_use]
pub fn shown_patch(kind: &str, stored: &str) -> String {
    // Such a kind can have a field whose path is marked in another, as a category has `key`.
    if SPECS
        .iter()
        .any(|(own, spec)| own.name() == kind && !may_have_secrets(spec.shape))
    {
        return stored.to_owned();
    }

    let Ok(mut patch) = serde_json::from_str(stored) else {
        return stored.to_owned();
    };
    mask(&mut patch);
    patch.to_string()
}

fn may_have_secrets(shape: Shape) -> bool {
    matches!(shape, Shape::ByType(_) | Shape::Plugin(_))
        || shape
            .fields()
            .iter()
            .any(|field| field.secrecy != Secrecy::Public || may_have_secrets(field.shape))
}

fn mask_at(pointer: &str, value: &mut Value) {
    match value {
        Value::String(text) if text.starts_with(MARKER) => *value = MASK.into(),
        Value::String(_) | Value::Number(_) if is_marked(pointer) => *value = MASK.into(),
        Value::Array(items) => items.iter_mut().for_each(|item| mask_at(pointer, item)),
        Value::Object(fields) => fields.iter_mut().for_each(|(name, field)| {
            mask_at(
                &format!("{pointer:.POINTER_MAX$}/{name:.POINTER_MAX$}"),
                field,
            )
        }),
        _ => {}
    }
}

fn walk(value: &mut Value, is_secret: bool) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| match item {
            // In a list of pairs, `key` or `name` only says what the value is.
            Value::Object(pair) if pair.contains_key("value") => {
                walk_fields(pair, is_secret, &["key", "name"])
            }
            item => walk(item, is_secret),
        }),
        Value::Object(fields) => walk_fields(fields, is_secret, &[]),
        // A configuration may be JSON in a string.
        Value::String(text)
            if !is_secret && text.trim_start().starts_with(['{', '[']) && text.contains('"') =>
        {
            match serde_json::from_str(text) {
                Ok(parsed) => {
                    *value = parsed;
                    walk(value, false);
                }
                Err(_not_json) => walk(value, true),
            }
        }
        Value::String(text) if !is_secret && !has_credentials(text) => {}
        Value::Number(_) if !is_secret => {}
        Value::String(_) | Value::Number(_) => {
            *value = format!("{MARKER}{}", blake3::hash(value.to_string().as_bytes())).into()
        }
        Value::Null | Value::Bool(_) => {}
    }
}

fn walk_fields(fields: &mut Map<String, Value>, is_secret: bool, labels: &[&str]) {
    for (name, field) in fields {
        walk(
            field,
            !labels.contains(&name.as_str()) && (is_secret || is_secret_name(name)),
        );
    }
}

fn is_secret_name(name: &str) -> bool {
    let name: String = name
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .map(|c| c.to_ascii_lowercase())
        .collect();
    SecretName::Likely.matches(&name) || FREE_FIELDS.iter().any(|field| name.ends_with(field))
}

/// Returns whether a text has a private key, a JAAS configuration, an encrypted value, or a URL with a user or a query.
fn has_credentials(text: &str) -> bool {
    let after_scheme = text.split_once("://").map_or("", |(_, rest)| rest);
    after_scheme.contains(['@', '?'])
        || (text.starts_with('/')
            && text
                .split_once('?')
                .is_some_and(|(_, query)| query.contains('=')))
        || text.contains("LoginModule")
        || text.contains("PRIVATE KEY")
        || tidegate_sealing::is_sealed(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn masks_secrets_wherever_definitions_have_them() {
        let mut document = json!({
            "name": "orders",
            "properties": [{"key": "backend", "value": "s3cret"}],
            "dictionary": {"properties": {"name": "s3cret", "value": "s3cret"}},
            "webhook": {"url": "https://example.org/s3cret"}, "metadata": {"backend": "s3cret"},
            "headers": [{"name": "X-Backend", "value": "s3cret"}],
            "ssl": {"keyStore": {"keyContent": "s3cret", "keyPassword": 530537}},
            "security": {"configuration": "{\"resolverParameter\": \"s3cret\", \"limit\": 7}"},
            "targets": ["https://user:s3cret@example.org", "https://example.org?key=s3cret", "https://example.org/v1"],
            "sasl.jaas.config": "s3cret", "client_secret": "s3cret", "onRequestScript": "s3cret",
            "pem": "-----BEGIN PRIVATE KEY-----s3cret",
        });
        fingerprint(&mut document);
        mask_at("", &mut document);
        let text = document.to_string();
        assert!(
            !text.contains("s3cret") && !text.contains("530537") && !text.contains("\\u0000"),
            "{text}"
        );
        for kept in [
            "orders",
            "backend",
            "X-Backend",
            "https://example.org/v1",
            "\"limit\":7",
        ] {
            assert!(text.contains(kept), "{kept}: {text}");
        }
    }

    #[test]
    fn masks_unknown_fields_by_their_names() {
        let names = "acl token password keyPassword secretKey sessionToken clientSecret extensionValue contextSourcePassword keycloakConfiguration key";
        for name in names.split(' ') {
            let mut document = serde_json::json!({"services": {"discovery": {"configuration": {name: "hunter2"}}}});
            fingerprint(&mut document);
            mask_at("", &mut document);
            assert!(!document.to_string().contains("hunter2"), "{name}");
        }
    }
}
