//! Finds secrets that look like a variable of a shell, or like another reference. Nothing replaces one, so every reader of the
//! file would know the secret.

use serde_json::Value;
use tidegate_expression::Template;
use tidegate_model::{Kind, Violation, lenient::Lenient as _, lenient_structs, schema::Secrecy};
use tidegate_policies::secrets::{SecretValue, visit_secrets};

use crate::limits::VIOLATIONS_MAX;

const SECRET_OR_REFERENCE: &str =
    "the secret itself, or a reference such as {#secrets.get('/files/shop:key')}";
/// The parts of references that no secret has outside of an expression.
const REFERENCES: [&str; 5] = [
    "secret://",
    "secrets.get(",
    "#api.properties",
    "#properties",
    "#dictionaries",
];
/// The endings of the fields that can hold a location, although their name or their entry's suggests a secret.
const LOCATIONS: [&str; 5] = ["value", "path", "file", "url", "uri"];

lenient_structs! {
    /// The configuration of a plan or a step that verifies or signs tokens.
    struct Signing<'a> {
        signature: &'a str = "signature",
        resolver: Option<&'a str> = "publicKeyResolver",
    }
}

/// Lists the secrets whose text only says where the secret is. No blocker shows that text.
pub(crate) fn undeployable(kind: Kind, document: &Value) -> Vec<Violation> {
    let mut blockers = Vec::new();
    visit_secrets(kind, document, &mut |secret| {
        if blockers.len() < VIOLATIONS_MAX {
            blockers.extend(blocker(document, secret));
        }
    });
    blockers
}

fn blocker(document: &Value, secret: &SecretValue<'_>) -> Option<Violation> {
    let text = secret.text.trim();
    let is_used_as_written = || !text.contains("{#") && holds_no_location(document, secret);
    let found = if has_variable(secret.text) {
        "a variable that nothing replaces"
    } else if has_reference(text) {
        "a reference that nothing resolves"
    } else if is_url(text) && is_used_as_written() {
        "a URL that would itself be the secret"
    } else if is_file_path(text) && is_used_as_written() {
        "a file's path that would itself be the secret"
    } else {
        return None;
    };
    let key_set = if text.starts_with("http") && secret.dotted_path.ends_with(".resolverParameter")
    {
        ", or `publicKeyResolver: JWKS_URL` with the `signature` of its keys"
    } else {
        ""
    };
    Some(Violation::new(
        secret.dotted_path,
        found,
        format!("{SECRET_OR_REFERENCE}{key_set}"),
    ))
}

/// Returns whether the field takes the secret itself, and never a URL or a file.
fn holds_no_location(document: &Value, secret: &SecretValue<'_>) -> bool {
    let Some((name, parents)) = secret.path.split_last() else {
        return false;
    };
    if matches!(name.as_str(), "resolverParameter" | "content") {
        let parent = parents
            .iter()
            .try_fold(document, |value, segment| match value {
                Value::Array(items) => items.get(segment.parse::<usize>().ok()?),
                _ => value.get(segment),
            });
        let signing = Signing::of_field(parent);
        return signing.signature.starts_with("HMAC")
            && signing
                .resolver
                .is_none_or(|resolver| resolver == "GIVEN_KEY");
    }
    let name = name.to_ascii_lowercase();
    secret.secrecy == Secrecy::Secret && !LOCATIONS.iter().any(|ending| name.ends_with(ending))
}

fn has_reference(text: &str) -> bool {
    let is_reference = |literal: &str| REFERENCES.iter().any(|part| literal.contains(part));
    is_reference(text)
        && Template::compile(text).is_ok_and(|template| template.literals().any(is_reference))
}

fn is_url(text: &str) -> bool {
    text.split_once("://").is_some_and(|(scheme, _)| {
        !scheme.is_empty() && scheme.bytes().all(|byte| byte.is_ascii_lowercase())
    })
}

/// Base64 can have slashes too, but has capitals and none of `.`, `-` and `_` beside them.
fn is_file_path(text: &str) -> bool {
    let is_of_path = |letter: char| letter.is_ascii_alphanumeric() || "/.-_".contains(letter);
    let is_relative = ["./", "../", "~/"]
        .iter()
        .any(|start| text.starts_with(start));
    let is_absolute = text
        .strip_prefix('/')
        .is_some_and(|rest| rest.contains('/'));
    let can_be_base64 = !text.contains(['.', '-', '_'])
        && text.contains(|letter: char| letter.is_ascii_uppercase());
    (is_relative || (is_absolute && !can_be_base64))
        && text.trim_start_matches('~').chars().all(is_of_path)
}

/// A random password can have a `$`, so only a whole value counts, or a name in capitals between brackets.
fn has_variable(text: &str) -> bool {
    let is_in_capitals = |name: &str| {
        name.len() > 2
            && name.starts_with(|first: char| first.is_ascii_uppercase())
            && name
                .bytes()
                .all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_')
    };
    let is_bracketed = |rest: &str| {
        let name = rest
            .strip_prefix(['{', '('])
            .and_then(|rest| rest.split_once(['}', ')', ':']));
        name.is_some_and(|(name, _)| is_in_capitals(name))
    };
    let whole = text.trim().strip_circumfix("${", '}');
    whole.is_some_and(|name| name.starts_with(char::is_alphabetic))
        || text
            .strip_prefix('$')
            .is_some_and(|name| name.contains('_') && is_in_capitals(name))
        || text.split('$').skip(1).any(is_bracketed)
}
