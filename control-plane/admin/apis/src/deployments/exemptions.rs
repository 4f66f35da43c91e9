//! Decides which deployments pass although they have a blocker.
//!
//! A version that runs can have blockers, because it was deployed before their checks existed. They must not delay a rollback,
//! the withdrawal of access or the replacement of a credential. Any other deployment has to correct them.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::{Kind, Violation, schema::Secrecy};
use tidegate_policies::secrets::visit_secrets;
use tidegate_state::{ApiId, EnvironmentId, StateReader};

/// The lists of an API in which each entry admits clients.
const ACCESS_LISTS: &[&str] = &[
    ".plans",
    ".listeners",
    ".listeners.paths",
    ".listeners.allow",
    ".listeners.allow.namespaces",
];

/// Removes the `known` blockers of another version, each once.
pub(crate) fn without_known(mut blockers: Vec<Violation>, known: Vec<Violation>) -> Vec<Violation> {
    for known in known {
        // The field may have moved.
        let is_same = |blocker: &Violation| {
            blocker.value == known.value && blocker.expected == known.expected
        };
        if let Some(index) = blockers.iter().position(is_same) {
            blockers.remove(index);
        }
    }
    blockers
}

/// Returns the definition that an API runs, if deploying `next` would only withdraw access or replace credentials.
pub fn restricted_definition(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &ApiId,
    next: &Value,
) -> Result<Option<Value>, AdminError> {
    // They differ during a rollout.
    let running = [
        lookup::newest_object(state, environment, api)?,
        lookup::live_object(state, environment, api)?,
    ];
    let mut definitions = running
        .into_iter()
        .flatten()
        .map(|object| object.definition);
    Ok(definitions.find(|definition| only_restricts(Kind::Api, definition, next)))
}

/// Returns whether the definition `next` differs from `running`, and only by withdrawn access or by its credentials.
pub(crate) fn only_restricts(kind: Kind, running: &Value, next: &Value) -> bool {
    running != next
        && is_within(
            &without_credentials(kind, next),
            &without_credentials(kind, running),
            "",
        )
}

/// Replaces each secret, encrypted property and key store by null.
fn without_credentials(kind: Kind, definition: &Value) -> Value {
    let mut masked = definition.clone();
    visit_secrets(kind, definition, &mut |secret| {
        let is_property = secret.path.first().is_some_and(|name| name == "properties");
        if secret.secrecy != Secrecy::Secret && !is_property {
            return;
        }
        // A new key comes with a new certificate.
        let store = secret
            .path
            .iter()
            .position(|name| name.eq_ignore_ascii_case("keyStore"));
        let length = store.map_or(secret.path.len(), |index| index + 1);
        let field = secret
            .path
            .iter()
            .take(length)
            .try_fold(&mut masked, |parent, name| match parent {
                Value::Array(items) => items.get_mut(name.parse::<usize>().ok()?),
                parent => parent.get_mut(name),
            });
        if let Some(field) = field {
            *field = Value::Null;
        }
    });
    masked
}

/// Returns whether `next` equals `running`, apart from deprecated plans and from entries that its [`ACCESS_LISTS`] lack. `path`
/// has the names of the fields that lead to both.
fn is_within(next: &Value, running: &Value, path: &str) -> bool {
    match (next, running) {
        (Value::Object(next), Value::Object(running)) => {
            next.len() == running.len()
                && next.iter().all(|(name, field)| {
                    running
                        .get(name)
                        .is_some_and(|old| is_within(field, old, &format!("{path}.{name}")))
                })
        }
        (Value::Array(next), Value::Array(running)) => {
            let mut remaining = running.iter();
            (next.len() == running.len() || ACCESS_LISTS.contains(&path))
                && next
                    .iter()
                    .all(|entry| remaining.any(|old| is_within(entry, old, path)))
        }
        _ => next == running || (path == ".plans.status" && next == "deprecated"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_blocker_excuses_one_step_wherever_it_has_moved() {
        let at = |path| Violation::new(path, "cache", "a key");
        assert_eq!(without_known(vec![at("b")], vec![at("a")]), []);
        assert_eq!(
            without_known(vec![at("b"), at("c")], vec![at("a")]),
            [at("c")]
        );
    }
}
