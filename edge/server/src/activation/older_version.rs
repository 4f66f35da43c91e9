//! What an older version of an API may serve in place of the newest one.

use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_model::{ApiObject, ShardingTags, TagSelector, api::PHASE_FIELDS};
use tidegate_policy::Protection;

use super::{
    access_fields::{Definition, Deployment, Flows, Plan, Step, decode},
    older_consent::restrict_consent,
};

/// Why the newest version does not run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// It never ran, and its deployment has failed. Only the plans and the consent that it withdraws take effect.
    Rejected,
    /// It ran before a crash loop, so its author relies on all of its rules.
    Quarantined,
}

/// Returns `older` without what `newest` withdraws: the same `Arc` if that is nothing, and `None` if it is everything.
///
/// `newest` is the object as plain JSON, because this edge may be unable to decode it.
pub(super) fn restrict(
    older: &Arc<ApiObject>,
    newest: &Value,
    cause: Cause,
    tags: &TagSelector,
) -> Option<Arc<ApiObject>> {
    let (mut old, newest) = (older.definition.parse(), decode::<Deployment>(newest));
    let new: Definition = decode(&newest.definition);
    let has_same_rules = || {
        let (old, mut groups) = (decode::<Definition>(&old), newest.groups.iter());
        old.flows.execution == new.flows.execution
            && old.resources == new.resources
            && old.properties == new.properties
            && access_steps(&old.flows) == access_steps(&new.flows)
            && groups.all(|(name, id)| *id == json!(older.groups.get(name)))
    };
    if !newest.started || (cause == Cause::Quarantined && !has_same_rules()) {
        return None;
    }
    let has_less_consent = restrict_consent(&mut old, &newest.definition);
    if has_less_consent && old.get("listeners")?.as_array()?.is_empty() {
        return None;
    }
    let plans = old.get_mut("plans")?.as_array_mut()?;
    let before = plans.len();
    plans.retain(|plan| {
        let plan: Plan = decode(plan);
        let mut served = new.plans.iter().filter(|new| is_for(new, tags));
        !is_for(&plan, tags) || served.any(|new| is_continued(&plan, new, cause))
    });
    match plans.len() {
        0 => None,
        count if count == before && !has_less_consent => Some(Arc::clone(older)),
        _ => Some(Arc::new(ApiObject {
            definition: old.into(),
            ..ApiObject::clone(older)
        })),
    }
}

fn is_for(plan: &Plan, edge: &TagSelector) -> bool {
    edge.accepts_plan(&ShardingTags::from_json(&plan.tags, Some(&plan.tag_match)))
}

/// Whether the plan `new` still admits the clients of `old`.
fn is_continued(old: &Plan, new: &Plan, cause: Cause) -> bool {
    old.id == new.id
        && match cause {
            Cause::Rejected => old.rules.security_type() == new.rules.security_type(),
            Cause::Quarantined => {
                old.rules == new.rules && access_steps(&old.flows) == access_steps(&new.flows)
            }
        }
}

/// Returns the steps that can reject a client, each with where it applies.
fn access_steps(flows: &Flows) -> Vec<Value> {
    let mut found = Vec::new();
    for flow in &flows.list {
        let scope = (&flow.enabled, &flow.selectors);
        // If a match is required, even a flow without steps decides.
        if flows.execution["matchRequired"] == true {
            found.push(json!([scope]));
        }
        for phase in PHASE_FIELDS {
            let steps = flow.phases.get(*phase).and_then(Value::as_array);
            for step in steps.into_iter().flatten() {
                let head: Step = decode(step);
                let policy = tidegate_policies::find(&head.policy);
                let rule = match policy.map(|policy| policy.declaration().protection) {
                    Some(Protection::None) => continue,
                    // A mock or a redirect can block a path, whatever its content.
                    Some(Protection::Routing) => json!([head.policy, head.enabled, head.condition]),
                    _ => step.clone(),
                };
                found.push(json!([scope, phase, rule]));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_version_keeps_only_what_the_newest_allows() {
        let plan = |id, kind| json!({"id": id, "tags": [], "security": {"type": kind, "configuration": {}}});
        let object = json!({
            "id": "a", "environment": "DEFAULT", "started": true, "deployment_number": 1, "deployed_ms": 0,
            "definition": {"flows": [], "resources": [], "plans": [plan("free", "key-less"), plan("paid", "jwt")]},
        });
        let older = serde_json::from_value(object.clone())
            .map(Arc::new)
            .unwrap();
        let flows = |policy| json!([{"request": [{"policy": policy}]}]);
        let tags = TagSelector::parse(&["eu"]).unwrap();
        // The number of plans after a rejection, and in quarantine.
        for (field, value, expected) in [
            ("/deployment_number", json!(2), [2, 2]),
            ("", Value::Null, [0, 0]),
            ("/started", json!(false), [0, 0]),
            ("/definition/plans/0/id", json!("other"), [1, 1]),
            (
                "/definition/plans/0/security/type",
                json!("api-key"),
                [1, 1],
            ),
            ("/definition/plans/0/tags", json!(["us"]), [1, 1]),
            ("/definition/plans/0/tags", json!(["EU"]), [2, 2]),
            (
                "/definition/plans/1/security/configuration",
                json!({"key": 2}),
                [2, 1],
            ),
            ("/definition/plans/1/security/type", json!("JWT"), [2, 1]),
            (
                "/definition/plans/0/security/type",
                json!("KEY_LESS"),
                [2, 1],
            ),
            // A malformed field affects only itself.
            ("/definition/flows", json!(7), [2, 2]),
            ("/definition/plans/0/tags", json!("us"), [2, 2]),
            ("/definition/plans/0/tags", json!([7, "us"]), [1, 1]),
            ("/definition/plans/0", json!(["free"]), [1, 1]),
            ("/definition/resources", json!([{}]), [2, 0]),
            ("/definition/flows", flows("ip-filtering"), [2, 0]),
            ("/definition/flows", flows("mock"), [2, 0]),
            ("/definition/flows", flows("transform-headers"), [2, 2]),
        ] {
            let mut newest = object.clone();
            *newest.pointer_mut(field).unwrap() = value;
            let plans = [Cause::Rejected, Cause::Quarantined].map(|cause| {
                let served = restrict(&older, &newest, cause, &tags);
                served.map_or(0, |api| {
                    decode::<Definition>(&api.definition.parse()).plans.len()
                })
            });
            assert_eq!(plans, expected, "{newest}");
        }
    }
}
