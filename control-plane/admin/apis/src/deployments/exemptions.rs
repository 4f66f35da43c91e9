//! Decides which deployments pass although they have a blocker.
//!
//! A version that runs can have blockers, because it was deployed before their checks existed. They must not delay a rollback,
//! the withdrawal of access or the replacement of a credential. Any other deployment has to correct them.

use serde_json::{Map, Value};
use tidegate_check::edition::{spell_out_old_defaults, write_safe_defaults};
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::{
    Kind, Violation,
    lenient::Lenient as _,
    outline::Part,
    release::SUPPORTED,
    schema::{Secrecy, is_blank},
};
use tidegate_policies::{controls_access, secrets::visit_secrets};
use tidegate_state::{ApiId, EnvironmentId, StateReader};

/// The lists of an API in which each entry admits clients.
const ACCESS_LISTS: &[&str] = &[
    ".plans",
    ".listeners",
    ".listeners.paths",
    ".listeners.allow",
    ".listeners.allow.namespaces",
];

/// The fields of a flow that have no effect without others.
const FLOW_HEADER: &[&str] = &["id", "name", "enabled", "selectors"];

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

/// Returns the definition that an API runs, if it and `next` satisfy `is_exempt`.
pub fn exempting_definition(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &ApiId,
    next: &Value,
    is_exempt: fn(Kind, &Value, &Value) -> bool,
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
    Ok(definitions.find(|definition| is_exempt(Kind::Api, definition, next)))
}

/// Returns whether the definition `next` differs from `running`, and only by withdrawn access or by its credentials.
pub fn only_restricts(kind: Kind, running: &Value, next: &Value) -> bool {
    running != next
        && is_within(
            &without_credentials(kind, next),
            &without_credentials(kind, running),
            "",
        )
}

/// As [`only_restricts`], but the rules of access can change in any way, because their direction cannot always be told.
pub fn only_changes_access(kind: Kind, running: &Value, next: &Value) -> bool {
    // A file gets the safe defaults, and an export spells out the old ones. Neither is a change by its author.
    let completions: [fn(Kind, &mut Value); 2] = [spell_out_old_defaults, |kind, definition| {
        write_safe_defaults(kind, definition, SUPPORTED);
    }];
    let remainder =
        |definition: &Value| without_access_rules(without_credentials(kind, definition));
    let completed = completions.map(|complete| {
        let (mut running, mut next) = (running.clone(), next.clone());
        complete(kind, &mut running);
        complete(kind, &mut next);
        (running, next)
    });
    completed.iter().all(|(running, next)| running != next)
        && completed
            .iter()
            .any(|(running, next)| is_within(&remainder(next), &remainder(running), ""))
}

/// Removes the resources, which hold users and identity providers, the plans' paths and security settings, and the steps
/// that control access.
fn without_access_rules(mut definition: Value) -> Value {
    let Value::Object(root) = &mut definition else {
        return definition;
    };
    root.remove("resources");
    remove_access_steps(root);
    remove_access_flows(root);
    let plans = root.get_mut("plans").and_then(Value::as_array_mut);
    for plan in plans.into_iter().flatten().filter_map(Value::as_object_mut) {
        plan.remove("paths");
        plan.remove("exceptPaths");
        if let Some(Value::Object(security)) = plan.get_mut("security") {
            security.remove("configuration");
        }
        remove_access_flows(plan);
    }
    definition
}

/// Removes such steps from the flows of `owner`, and the flows that had nothing else.
fn remove_access_flows(owner: &mut Map<String, Value>) {
    if let Some(Value::Array(mut flows)) = owner.remove("flows") {
        flows.retain_mut(|flow| {
            flow.as_object_mut().is_none_or(|flow| {
                remove_access_steps(flow);
                flow.iter()
                    .any(|(name, field)| !FLOW_HEADER.contains(&name.as_str()) && !is_blank(field))
            })
        });
        owner.extend((!flows.is_empty()).then(|| ("flows".to_owned(), flows.into())));
    }
}

/// Removes such steps from the lists in a flow or a shared policy group, and the lists that had nothing else.
fn remove_access_steps(owner: &mut Map<String, Value>) {
    owner.retain(|_name, field| {
        let Value::Array(steps) = field else {
            return true;
        };
        let removed = steps.extract_if(.., |step| {
            Part::of(step).policy.is_some_and(controls_access)
        });
        removed.count() == 0 || !steps.is_empty()
    });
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
