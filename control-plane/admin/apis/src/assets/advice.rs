//! Finds what `doctor` advises against in one definition.

use std::{collections::BTreeSet, net::IpAddr};

use serde_json::Value;
use tidegate_model::{FindingCode, Kind, schema::Secrecy};
use tidegate_policies::secrets::{is_literal, visit_secrets};
use url::Url;

/// Returns the advice for a definition.
pub(super) fn advice(kind: Kind, definition: &Value) -> BTreeSet<FindingCode> {
    let mut found = BTreeSet::new();
    visit_secrets(kind, definition, &mut |secret| {
        if secret.secrecy == Secrecy::Secret && secret.is_literal() {
            found.insert(FindingCode::SecretInDefinition);
        }
    });
    find_connections("", definition, &mut found);
    found
}

/// Goes by the names of fields, which endpoints, services, resources and policies share.
fn find_connections(name: &str, value: &Value, found: &mut BTreeSet<FindingCode>) {
    match (name, value) {
        ("trustAll", Value::Bool(true)) => {
            found.insert(FindingCode::UpstreamUnverified);
        }
        ("target" | "url", Value::String(url)) if is_plaintext(url) => {
            found.insert(FindingCode::UpstreamPlaintext);
        }
        (_, Value::Array(items)) => items
            .iter()
            .for_each(|item| find_connections(name, item, found)),
        (_, Value::Object(fields)) if fields.get("enabled") != Some(&Value::Bool(false)) => {
            if has_literal_hmac_key(value) {
                found.insert(FindingCode::SecretInDefinition);
            }
            for (name, field) in fields {
                find_connections(name, field, found);
            }
        }
        _ => {}
    }
}

/// The schema does not mark the key of a JWT as secret, because with other algorithms it is public.
fn has_literal_hmac_key(configuration: &Value) -> bool {
    let text = |field: &str| configuration[field].as_str();
    text("signature").is_some_and(|algorithm| algorithm.starts_with("HMAC"))
        && text("publicKeyResolver").is_none_or(|resolver| resolver == "GIVEN_KEY")
        && text("resolverParameter").is_some_and(is_literal)
}

/// Whether calls of a URL leave the machine without TLS.
fn is_plaintext(url: &str) -> bool {
    Url::parse(url).is_ok_and(|url| {
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let is_local =
            host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
        matches!(url.scheme(), "http" | "ws") && !is_local
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn finds_unprotected_connections_and_secrets() {
        for (configuration, expected) in [
            (
                json!({"target": "HTTP://shop.test"}),
                Some(FindingCode::UpstreamPlaintext),
            ),
            (json!({"target": "http://[::1]:8080"}), None),
            (
                json!({"target": "https://shop.test", "ssl": {"trustAll": false}}),
                None,
            ),
            (
                json!({"ssl": {"trustAll": true}}),
                Some(FindingCode::UpstreamUnverified),
            ),
            (json!({"enabled": false, "ssl": {"trustAll": true}}), None),
            (
                json!({"password": "hush"}),
                Some(FindingCode::SecretInDefinition),
            ),
            (json!({"password": "{#secrets.get('/env/a')}"}), None),
        ] {
            let api =
                json!({"endpointGroups": [{"endpoints": [{"configuration": configuration}]}]});
            assert_eq!(
                advice(Kind::Api, &api),
                BTreeSet::from_iter(expected),
                "{api}"
            );
        }
    }
}
