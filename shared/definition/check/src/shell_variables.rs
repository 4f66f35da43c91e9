//! Finds secrets that look like a variable of a shell. Nothing replaces one, so every reader of the file would know the secret.

use serde_json::Value;
use tidegate_model::{Kind, Violation};
use tidegate_policies::secrets::visit_secrets;

use crate::limits::VIOLATIONS_MAX;

pub(crate) fn undeployable(kind: Kind, document: &Value) -> Vec<Violation> {
    let mut blockers = Vec::new();
    visit_secrets(kind, document, &mut |secret| {
        if has_variable(secret.text) && blockers.len() < VIOLATIONS_MAX {
            let found = "a variable that nothing replaces";
            let expected =
                "the secret itself, or a reference such as {#secrets.get('/files/shop:key')}";
            blockers.push(Violation::new(secret.dotted_path, found, expected));
        }
    });
    blockers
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
