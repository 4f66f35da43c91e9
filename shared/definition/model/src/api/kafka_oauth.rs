//! Scopes and SASL extensions of an OAUTHBEARER login to a Kafka cluster.

use super::fields::{mechanism, sasl_extension};
use crate::{limits, read::JsonCursor, secret::Secret};

/// Maximum number of scopes, and of extensions.
const ITEMS_MAX: usize = 64;

/// A SASL extension (KIP-342), such as the `logicalCluster` of Confluent Cloud.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaslExtension {
    /// Its key: letters only, and not `auth` (RFC 7628 §3.1).
    pub key: String,
    /// Its value, which may hold expressions and may be a credential.
    pub value: Secret<String>,
}

/// Reads `scopes`, a string or a list, as a comma-separated string.
pub(super) fn read_scopes(mechanism: &JsonCursor<'_>) -> Option<String> {
    let at = mechanism.field(&mechanism::scopes)?;
    let scopes = if at.value().is_array() {
        let scopes = mechanism.texts(&mechanism::scopes, ITEMS_MAX, limits::URL);
        scopes.join(",")
    } else {
        at.as_text(limits::LONG_TEXT)?
    };
    (!scopes.trim().is_empty()).then_some(scopes)
}

/// Reads `saslExtensions`.
pub(super) fn read_extensions(mechanism: &JsonCursor<'_>) -> Vec<SaslExtension> {
    let items = mechanism.list(&mechanism::saslExtensions, ITEMS_MAX);
    let items = items.iter().filter(|item| item.fields().is_some());
    items.map(read_extension).collect()
}

fn read_extension(at: &JsonCursor<'_>) -> SaslExtension {
    let written = at.required_text(&sasl_extension::extensionKey, limits::NAME);
    // The prefix of the JAAS option, which Gravitee accepts too.
    let key = written.trim_prefix("extension_");
    let is_letters = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphabetic());
    if (!is_letters || key == "auth")
        && !written.is_empty()
        && let Some(at) = at.field(&sasl_extension::extensionKey)
    {
        at.fail("letters only, and not auth");
    }
    SaslExtension {
        key: key.to_owned(),
        value: Secret::new(at.required_text(&sasl_extension::extensionValue, limits::LONG_TEXT)),
    }
}
