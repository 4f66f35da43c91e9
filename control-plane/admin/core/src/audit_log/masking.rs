//! Finds the secrets in a document by the names of their fields.
//!
//! Two steps, so that a patch shows that a secret has changed: [`fingerprint`] before the documents
//! are compared, and [`mask`] on the difference.

use serde_json::{Map, Value};

const MASK: &str = "********";
/// Begins a fingerprint. No stored text has a NUL.
const MARKER: &str = "\0secret ";
/// Parts of the names of fields and headers, in lower case and without separators, whose values are secret.
const SECRET_PARTS: &[&str] = &[
    "apikey",
    "accesskey",
    "authorization",
    "cookie",
    "credential",
    "jaas",
    "keycontent",
    "keystore",
    "passphrase",
    "passwd",
    "password",
    "privatekey",
    "resolverparameter",
    "secret",
    "signature",
    "token",
];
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

/// Whole names of fields that hold a credential: Consul's token, the key of a signature or a key store, and the
/// adapter configuration of Keycloak.
const SECRET_FIELDS: &[&str] = &["acl", "jwk", "jwks", "key", "keycloakconfiguration", "pem"];

/// Replaces each secret with a hash of it.
pub(super) fn fingerprint(value: &mut Value) {
    walk(value, false);
}

/// Replaces each fingerprint with the mask.
pub(super) fn mask(value: &mut Value) {
    match value {
        Value::String(text) if text.starts_with(MARKER) => *value = MASK.into(),
        Value::Array(items) => items.iter_mut().for_each(mask),
        Value::Object(fields) => fields.values_mut().for_each(mask),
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
    SECRET_FIELDS.contains(&name.as_str())
        || FREE_FIELDS.iter().any(|field| name.ends_with(field))
        || SECRET_PARTS.iter().any(|part| name.contains(part))
}

/// Returns whether a text has a private key, a JAAS configuration, an encrypted value, or a URL with a user or a query.
fn has_credentials(text: &str) -> bool {
    let after_scheme = text.split_once("://").map_or("", |(_, rest)| rest);
    after_scheme.contains(['@', '?'])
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
        mask(&mut document);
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
    fn masks_every_field_that_the_model_holds_as_a_secret() {
        let names = "acl token password keyPassword secretKey sessionToken clientSecret extensionValue contextSourcePassword keycloakConfiguration key";
        for name in names.split(' ') {
            let mut document = serde_json::json!({"services": {"discovery": {"configuration": {name: "hunter2"}}}});
            fingerprint(&mut document);
            mask(&mut document);
            assert!(!document.to_string().contains("hunter2"), "{name}");
        }
    }
}
