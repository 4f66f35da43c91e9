//! What of a draft edges run, and what only management knows.

use serde_json::{Map, Value};

use crate::{read::is_same_label, validate::unserved, violation::Violation};

/// Prefix of members that Tidegate itself keeps beside a definition.
pub const OWN_PREFIX: &str = "x-tidegate";
/// Members that only management knows: they are no part of what an edge runs, and a rollback keeps
/// them as they are in the draft (as in Gravitee APIM 4.6).
const MANAGEMENT_MEMBERS: &[&str] = &[
    "_links",
    "apiBackground",
    "apiMedia",
    "apiPicture",
    "background",
    "categories",
    "createdAt",
    "crossId",
    "definitionContext",
    "deployedAt",
    "deploymentState",
    "description",
    "disableMembershipNotifications",
    "groups",
    "labels",
    "lifecycleState",
    "members",
    "metadata",
    "notifyMembers",
    "originContext",
    "pages",
    "picture",
    "primaryOwner",
    "state",
    "updatedAt",
    "visibility",
    "workflowState",
];
/// Members of a plan that only management knows (as in Gravitee APIM 4.6).
const MANAGEMENT_PLAN_MEMBERS: &[&str] = &[
    "characteristics",
    "closedAt",
    "commentMessage",
    "commentRequired",
    "createdAt",
    "description",
    "excludedGroups",
    "generalConditions",
    "needRedeployAt",
    "order",
    "publishedAt",
    "type",
    "updatedAt",
    "validation",
];

/// True for a member of a definition that no edge gets.
#[must_use]
pub fn is_management(member: &str) -> bool {
    MANAGEMENT_MEMBERS.contains(&member) || member.starts_with(OWN_PREFIX)
}

/// True for a member of a plan that no edge gets.
#[must_use]
pub fn is_plan_management(member: &str) -> bool {
    MANAGEMENT_PLAN_MEMBERS.contains(&member) || member.starts_with(OWN_PREFIX)
}

/// True for a plan that edges get: published or deprecated.
#[must_use]
pub fn is_served(plan: &Value) -> bool {
    let status = plan.get("status").and_then(Value::as_str);
    let served = ["published", "deprecated"];
    status.is_some_and(|status| served.iter().any(|label| is_same_label(label, status)))
}

/// The part of a draft that edges run: no members of management, only published and deprecated plans.
#[must_use]
pub fn deployed_part(draft: &Value) -> Value {
    let Value::Object(members) = draft else {
        return draft.clone();
    };
    let mut part = Map::new();
    for (name, value) in members {
        if name == "plans" {
            part.insert(name.clone(), Value::Array(served_plans(value)));
        } else if !is_management(name) {
            part.insert(name.clone(), value.clone());
        }
    }
    Value::Object(part)
}

fn served_plans(plans: &Value) -> Vec<Value> {
    let plans = plans.as_array().into_iter().flatten();
    let served = plans.filter(|plan| is_served(plan)).cloned();
    served
        .map(|mut plan| {
            if let Value::Object(members) = &mut plan {
                members.retain(|name, _| !is_plan_management(name));
            }
            plan
        })
        .collect()
}

/// What is wrong with the [`deployed_part`] of a draft, with the places that plans have in the draft: others may stand before
/// them there.
#[must_use]
pub fn in_draft(draft: &Value, violations: Vec<Violation>) -> Vec<Violation> {
    let plans = || {
        draft
            .get("plans")
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
    };
    let served = plans().enumerate().filter(|(_, plan)| is_served(plan));
    let places: Vec<usize> = served.map(|(place, _)| place).collect();
    let placed = |violation: Violation| match violation.path.as_str() {
        // What the draft has instead is no part of what edges get.
        "plans" => Violation {
            value: unserved(plans().map(status)),
            ..violation
        },
        path => Violation {
            path: path_in_draft(path, &places).unwrap_or_else(|| path.to_owned()),
            ..violation
        },
    };
    violations.into_iter().map(placed).collect()
}

/// The status of a plan; staging unless it says otherwise.
fn status(plan: &Value) -> &str {
    let status = plan.get("status").and_then(Value::as_str);
    status.unwrap_or("staging")
}

/// `None` for a path that leads to no plan.
fn path_in_draft(path: &str, places: &[usize]) -> Option<String> {
    let (index, rest) = path.strip_prefix("plans[")?.split_once(']')?;
    let place = places.get(index.parse::<usize>().ok()?)?;
    Some(format!("plans[{place}]{rest}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Violation, deployed_part, in_draft};

    #[test]
    fn violations_name_plans_by_their_place_in_the_draft() {
        let plan = |status: &str| json!({"status": status});
        let plans = ["staging", "published", "closed", "deprecated"].map(plan);
        let draft = json!({"plans": plans});
        for (path, expected) in [
            ("plans[0].flows[0]", "plans[1].flows[0]"),
            ("plans[1]", "plans[3]"),
            ("plans", "plans"),
            ("flows[0].name", "flows[0].name"),
        ] {
            let found = in_draft(&draft, vec![Violation::new(path, "", "another")]);
            assert_eq!(found[0].path, expected);
        }
    }

    #[test]
    fn a_draft_without_served_plans_tells_those_that_it_has() {
        for (plans, expected) in [
            (json!([]), "none"),
            (
                json!([{"status": "closed"}, {"name": "new"}, {"name": "next"}]),
                "only plans that are closed or staging",
            ),
        ] {
            let none = Violation::new("plans", "none", "a plan");
            assert_eq!(
                in_draft(&json!({"plans": plans}), vec![none])[0].value,
                expected
            );
        }
    }

    #[test]
    fn only_served_plans_and_what_runs_are_deployed() {
        let draft = json!({
            "id": "a", "name": "A", "description": "d", "labels": ["x"], "x-tidegate-gko": {},
            "plans": [
                {"id": "p1", "name": "one", "status": "published", "order": 1},
                {"id": "p2", "name": "two", "status": "staging"},
                {"id": "p3", "name": "three", "status": "DEPRECATED"},
                {"id": "p4", "name": "four", "status": "closed"},
                {"id": "p5", "name": "five"},
            ],
            "unknown": 1,
        });
        let expected = json!({
            "id": "a", "name": "A",
            "plans": [
                {"id": "p1", "name": "one", "status": "published"},
                {"id": "p3", "name": "three", "status": "DEPRECATED"},
            ],
            "unknown": 1,
        });
        assert_eq!(deployed_part(&draft), expected);
    }
}
