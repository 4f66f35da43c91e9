//! Hides the secrets that a document has in plain text, from diffs and from callers who may only read it.

use std::{collections::HashSet, ptr};

use serde_json::Value;
use tidegate_control_rights::{Principal, Target};
use tidegate_model::{
    Kind, SecretName, Violation,
    access::{Action, Permission},
    lenient::Lenient as _,
    lenient_structs,
    schema::Secrecy,
};
use tidegate_policies::secrets::{SecretValue, is_literal, visit_secrets};
use tidegate_sealing::is_sealed;
use tidegate_state::ReadError;

/// Stands for a secret. A document that has it is never stored.
const MASK: &str = "<hidden secret>";
const CHANGED_MASK: &str = "<hidden secret, changed>";

/// Returns whether the caller may edit a part of `target`, and so has to send its whole document back.
pub fn sees_secrets(principal: &Principal<'_>, target: &Target) -> Result<bool, ReadError> {
    if principal.is_viewer() {
        return Ok(false);
    }
    for permission in [
        Permission::Definition,
        Permission::GatewayDefinition,
        Permission::Plan,
    ] {
        if principal.may(target, permission, Action::Update)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Replaces each secret with a mask.
pub fn mask(kind: Kind, document: &mut Value) {
    let secrets = Secrets::of(kind, document);
    visit_scalars(document, None, &mut |value, _| {
        if secrets.contains(value) {
            *value = MASK.into();
        }
    });
}

/// Returns two versions of a document with masks, which differ where a secret has changed.
pub fn masked_versions(kind: Kind, from: &Value, to: &Value) -> (Value, Value) {
    let earlier_secrets = Secrets::of(kind, from);
    let mut masked_to = to.clone();
    let secrets = Secrets::of(kind, &masked_to);
    visit_scalars(&mut masked_to, Some(from), &mut |value, earlier| {
        if secrets.contains(value) {
            let is_changed = earlier
                .is_some_and(|earlier| earlier_secrets.contains(earlier) && *earlier != *value);
            *value = if is_changed { CHANGED_MASK } else { MASK }.into();
        }
    });
    let mut masked_from = from.clone();
    mask(kind, &mut masked_from);
    (masked_from, masked_to)
}

/// Replaces the secrets and masks of a reader's document with the stored secrets, so that no comparison confirms a guess.
/// The result must never be stored. Returns whether it had a secret.
pub fn ignore_secrets(kind: Kind, document: &mut Value, stored: Option<&Value>) -> bool {
    let stored_secrets = stored
        .map(|stored| Secrets::of(kind, stored))
        .unwrap_or_default();
    let secrets = Secrets::of(kind, document);
    let mut replaced = Secrets::default();
    visit_scalars(document, stored, &mut |value, counterpart| {
        if let Some(secret) = counterpart.filter(|counterpart| stored_secrets.contains(counterpart))
            && (secrets.contains(value) || is_mask(value))
        {
            value.clone_from(secret);
            replaced.0.insert(ptr::from_ref(value));
        }
    });
    // The reader chooses the fields around a value, and so whether it still counts as a secret.
    let secrets = Secrets::of(kind, document);
    visit_scalars(document, None, &mut |value, _| {
        if replaced.contains(value) && !secrets.contains(value) {
            *value = MASK.into();
        }
    });
    !replaced.0.is_empty()
}

/// Rejects each mask. To keep the stored secret instead would let a changed document send it elsewhere.
pub fn violations(document: &Value) -> Vec<Violation> {
    let expected =
        "the secret itself, or a `#secrets` reference: this is the mask that readers get";
    let paths = mask_paths(document).into_iter();
    paths
        .map(|path| Violation::new(path.trim_start_matches('.'), MASK, expected))
        .collect()
}

fn mask_paths(value: &Value) -> Vec<String> {
    match value {
        Value::Array(items) => {
            let below = |(index, item)| {
                mask_paths(item)
                    .into_iter()
                    .map(move |path| format!("[{index}]{path}"))
            };
            items.iter().enumerate().flat_map(below).collect()
        }
        Value::Object(fields) => {
            let below = |(name, field)| {
                mask_paths(field)
                    .into_iter()
                    .map(move |path| format!(".{name}{path}"))
            };
            fields.iter().flat_map(below).collect()
        }
        scalar => Vec::from_iter(is_mask(scalar).then(String::new)),
    }
}

fn is_mask(value: &Value) -> bool {
    matches!(value.as_str(), Some(MASK | CHANGED_MASK))
}

lenient_structs! {
    /// A header, an attribute or a property.
    struct Entry<'a> {
        name: Option<&'a str> = "name",
        key: Option<&'a str> = "key",
        value: &'a Value = "value",
    }
}

/// The secrets of one document, by their addresses. Replacing a scalar moves no other value.
#[derive(Default)]
struct Secrets(HashSet<*const Value>);

impl Secrets {
    fn of(kind: Kind, document: &Value) -> Self {
        let mut addresses = HashSet::new();
        visit_secrets(kind, document, &mut |secret| {
            if is_hidden(secret) {
                addresses.insert(ptr::from_ref(secret.value));
            }
        });
        let mut secrets = Self(addresses);
        secrets.add_entries(document);
        secrets
    }

    /// Adds the values of headers, attributes and properties whose names may mean a secret, such as `X-Backend-Key`, and
    /// the texts that contain a secret.
    fn add_entries(&mut self, value: &Value) {
        match value {
            Value::Array(items) => items.iter().for_each(|item| self.add_entries(item)),
            Value::Object(fields) => {
                let Entry {
                    name,
                    key,
                    value: entry,
                } = Entry::of(value);
                let label = name.or(key);
                if label.is_some_and(|label| SecretName::Possible.matches(label))
                    && entry
                        .as_str()
                        .is_some_and(|text| is_plain_text(text) && !is_public(text))
                {
                    self.0.insert(ptr::from_ref(entry));
                }
                fields.values().for_each(|field| self.add_entries(field));
            }
            Value::String(text) if is_url_with_secret(text) || compares_with_secret(text) => {
                self.0.insert(ptr::from_ref(value));
            }
            _ => {}
        }
    }

    fn contains(&self, value: &Value) -> bool {
        self.0.contains(&ptr::from_ref(value))
    }
}

/// Returns whether a URL has a literal password, or a literal value in a parameter such as `apikey`.
fn is_url_with_secret(text: &str) -> bool {
    let Some((_, address)) = text
        .split_once("://")
        .filter(|(scheme, _)| !scheme.contains([' ', '"']))
    else {
        return false;
    };
    let authority = address.split('/').next().unwrap_or_default();
    let user = authority.rsplit_once('@').map(|(user, _)| user);
    let password = user.and_then(|user| user.split_once(':'));
    let query = address.split_once('?').map_or("", |(_, query)| query);
    let parameters = query.split('&').filter_map(|pair| pair.split_once('='));
    let secrets = parameters.filter(|(name, _)| SecretName::Likely.matches(name));
    secrets
        .chain(password)
        .any(|(_, value)| is_plain_text(value))
}

/// Returns whether an expression compares a header or a parameter such as `X-Token` with a literal.
fn compares_with_secret(text: &str) -> bool {
    if !text.starts_with(['{', '#']) {
        return false;
    }
    // Every other piece is a literal.
    let pieces: Vec<_> = text.split('\'').skip(1).collect();
    pieces
        .array_windows()
        .step_by(2)
        .any(|[name, between, literal]| {
            let is_comparison = ["==", "!=", "equals("]
                .iter()
                .any(|operator| between.trim_end().ends_with(operator));
            is_comparison
                && !between.contains('#')
                && !literal.is_empty()
                && SecretName::Certain.matches(name)
        })
}

fn is_hidden(secret: &SecretValue<'_>) -> bool {
    is_plain_text(secret.text) && (secret.secrecy == Secrecy::Secret || !is_public(secret.text))
}

fn is_plain_text(text: &str) -> bool {
    !text.is_empty() && is_literal(text) && !is_sealed(text)
}

/// A field that may hold a secret may also hold a setting, a location or a public key.
fn is_public(text: &str) -> bool {
    let starts = ["http://", "https://", "/", "-----BEGIN "];
    matches!(text, "true" | "false") || starts.iter().any(|start| text.starts_with(start))
}

/// Visits each scalar of `value` with the one at its place in `other`.
fn visit_scalars(
    value: &mut Value,
    other: Option<&Value>,
    visitor: &mut dyn FnMut(&mut Value, Option<&Value>),
) {
    match value {
        Value::Array(items) => {
            let others = other
                .and_then(Value::as_array)
                .map_or(&[][..], Vec::as_slice);
            for (index, item) in items.iter_mut().enumerate() {
                let counterpart = counterpart(item, index, others);
                visit_scalars(item, counterpart, visitor);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                visit_scalars(field, other.and_then(|other| other.get(name)), visitor);
            }
        }
        scalar => visitor(scalar, other),
    }
}

/// Finds the version of an item in another list: near its index with the same identity, or else at its index.
fn counterpart<'a>(item: &Value, index: usize, others: &'a [Value]) -> Option<&'a Value> {
    const DISTANCE_MAX: usize = 16;
    let is_same = |other: &&Value| {
        ["id", "name", "key", "policy"]
            .iter()
            .all(|field| item.get(field) == other.get(field))
    };
    let mut near = others
        .iter()
        .skip(index.saturating_sub(DISTANCE_MAX))
        .take(2 * DISTANCE_MAX);
    let at_index = others.get(index);
    at_index
        .filter(is_same)
        .or_else(|| near.find(is_same))
        .or(at_index)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn with_header(name: &str, value: &str) -> Value {
        let configuration = json!({"addHeaders": [{"name": name, "value": value}]});
        json!({"flows": [{"request": [{"policy": "transform-headers", "configuration": configuration}]}]})
    }

    #[test]
    fn a_literal_secret_is_masked_and_its_mask_is_rejected() {
        let resource = json!({"type": "oauth2", "configuration": {"clientSecret": "hush"}});
        let store = json!({"sharedConfiguration": {"ssl": {"keyStore": {"password": "hush"}}}});
        for (mut document, path) in [
            (
                json!({"resources": [resource]}),
                "resources[0].configuration.clientSecret",
            ),
            (
                json!({"endpointGroups": [store]}),
                "endpointGroups[0].sharedConfiguration.ssl.keyStore.password",
            ),
            (
                with_header("X-Backend-Key", "hush"),
                "flows[0].request[0].configuration.addHeaders[0].value",
            ),
            (
                with_header("Authorization", "Bearer hush"),
                "flows[0].request[0].configuration.addHeaders[0].value",
            ),
        ] {
            assert_eq!(violations(&document), []);
            mask(Kind::Api, &mut document);
            assert!(!document.to_string().contains("hush"), "{document}");
            let paths: Vec<_> = violations(&document)
                .into_iter()
                .map(|violation| violation.path)
                .collect();
            assert_eq!(paths, [path]);
        }
    }

    #[test]
    fn a_secret_in_a_url_or_a_condition_is_masked() {
        for (text, is_masked) in [
            ("https://a.test/v1?lang=en&apikey=hush", true),
            ("https://a.test/hook?access_token=hush", true),
            ("https://ada:hush@a.test/", true),
            ("{#request.headers['X-Token'][0] != 'hush'}", true),
            ("#request.params['api_key'][0].equals('hush')", true),
            ("https://a.test/v1?lang=en", false),
            ("https://a.test/v1?apikey={#secrets.get('/env/A')}", false),
            ("{#request.headers['X-Token'][0] != ''}", false),
            (
                "{#request.headers['X-Token'] == null || #request.method == 'GET'}",
                false,
            ),
            ("{#request.headers['X-Role'][0] == 'guest'}", false),
        ] {
            let mut document = json!({"flows": [{"request": [{"condition": text}]}]});
            mask(Kind::Api, &mut document);
            assert_eq!(!violations(&document).is_empty(), is_masked, "{text}");
        }
    }

    #[test]
    fn references_and_other_values_stay() {
        for (name, value) in [
            ("Authorization", "{#secrets.get('/env/A')}"),
            ("X-Team", "payments"),
        ] {
            let mut document = with_header(name, value);
            mask(Kind::Api, &mut document);
            assert_eq!(document, with_header(name, value));
        }
    }

    #[test]
    fn versions_differ_only_if_the_secret_does() {
        let stored = with_header("Authorization", "hush");
        let (from, to) = masked_versions(Kind::Api, &stored, &stored);
        assert_eq!(from, to);
        let (from, to) =
            masked_versions(Kind::Api, &stored, &with_header("Authorization", "other"));
        assert_eq!(from, with_header("Authorization", MASK));
        assert_eq!(to, with_header("Authorization", CHANGED_MASK));
    }

    #[test]
    fn a_reader_cannot_test_a_guess_or_move_a_secret_to_a_public_field() {
        let stored = with_header("Authorization", "hush");
        for written in ["hush", "wrong", MASK] {
            let mut document = with_header("Authorization", written);
            assert!(ignore_secrets(Kind::Api, &mut document, Some(&stored)));
            assert_eq!(document, stored);
        }
        for written in [MASK, "PRIVATE KEY"] {
            let mut document = with_header("X-Team", written);
            ignore_secrets(Kind::Api, &mut document, Some(&stored));
            assert_eq!(document, with_header("X-Team", MASK));
        }
    }
}
