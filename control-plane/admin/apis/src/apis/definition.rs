//! Pure JSON transformations of canonical documents: restore and update.

use std::collections::BTreeSet;

use serde_json::{Map, Value};
use tidegate_control_admin_core::definition::{PlanStage, plan_id};
pub(crate) use tidegate_model::deployed_part::deployed_part;
use tidegate_model::deployed_part::{
    EXTENSION_PREFIX, is_management_field, is_plan_management_field,
};
use tidegate_state::PlanId;

/// Fields that a definition-only update preserves, because they have their own calls or are
/// read-only.
const PRESERVED_FIELDS: &[&str] = &[
    "apiBackground",
    "apiMedia",
    "apiPicture",
    "background",
    "createdAt",
    "crossId",
    "definitionContext",
    "members",
    "metadata",
    "originContext",
    "pages",
    "picture",
    "primaryOwner",
];

/// Returns the draft reset to `deployed`, and the IDs of the live plans that it lacks.
///
/// Those are closed if they are among the `served` ones, and otherwise return to staging. The other live plans are reset.
/// Management fields and staging plans are kept.
pub fn restored(
    draft: &Value,
    deployed: &Value,
    served: &BTreeSet<PlanId>,
) -> (Value, Vec<String>) {
    let (Value::Object(draft), Value::Object(deployed)) = (draft, deployed) else {
        return (deployed.clone(), Vec::new());
    };
    let (plans, withdrawn) = restored_plans(draft.get("plans"), deployed.get("plans"), served);
    let mut result = Map::new();
    for (name, value) in deployed {
        result.insert(name.clone(), value.clone());
    }
    for (name, value) in draft {
        if is_management_field(name) {
            result.insert(name.clone(), value.clone());
        }
    }
    result.insert("plans".to_owned(), Value::Array(plans));
    (Value::Object(result), withdrawn)
}

fn restored_plans(
    draft: Option<&Value>,
    deployed: Option<&Value>,
    served: &BTreeSet<PlanId>,
) -> (Vec<Value>, Vec<String>) {
    let list = |plans: Option<&Value>| plans.and_then(Value::as_array).cloned().unwrap_or_default();
    let (draft, deployed) = (list(draft), list(deployed));
    let mut withdrawn = Vec::new();
    let mut plans = Vec::new();
    for mut plan in deployed.iter().cloned() {
        let existing = draft.iter().find(|other| plan_id(other) == plan_id(&plan));
        if let (Value::Object(plan), Some(Value::Object(existing))) = (&mut plan, existing) {
            for (name, value) in existing
                .iter()
                .filter(|(name, _)| is_plan_management_field(name))
            {
                plan.insert(name.clone(), value.clone());
            }
        }
        plans.push(plan);
    }
    for mut plan in draft {
        if deployed
            .iter()
            .any(|other| plan_id(other) == plan_id(&plan))
        {
            continue;
        }
        if PlanStage::of(&plan).is_live() {
            withdrawn.extend(plan_id(&plan).map(str::to_owned));
            let is_served =
                plan_id(&plan).is_some_and(|id| served.contains(&PlanId::unchecked(id)));
            let stage = if is_served {
                PlanStage::Closed
            } else {
                PlanStage::Staging
            };
            stage.write(&mut plan);
        }
        plans.push(plan);
    }
    (plans, withdrawn)
}

/// Merges a new definition with the plans and preserved fields of `stored`.
pub fn updated(definition: &Value, stored: &Value) -> Value {
    let (Value::Object(definition), Value::Object(stored)) = (definition, stored) else {
        return definition.clone();
    };
    let mut result = definition.clone();
    for (name, value) in stored {
        let is_preserved =
            PRESERVED_FIELDS.contains(&name.as_str()) || name.starts_with(EXTENSION_PREFIX);
        if name == "plans" || (is_preserved && !definition.contains_key(name)) {
            result.insert(name.clone(), value.clone());
        }
    }
    Value::Object(result)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn draft() -> Value {
        json!({
            "id": "a", "name": "A", "description": "d", "labels": ["x"], "x-tidegate-gko": {},
            "plans": [
                {"id": "p1", "name": "one", "status": "published", "order": 1},
                {"id": "p2", "name": "two", "status": "staging"},
                {"id": "p3", "name": "three", "status": "DEPRECATED"},
                {"id": "p4", "name": "four", "status": "closed"},
                {"id": "p5", "name": "five"},
            ],
            "unknown": 1,
        })
    }

    #[test]
    fn restored_draft_deploys_same_content() {
        let old = deployed_part(&draft());
        let mut later = draft();
        later["unknown"] = json!(2);
        later["added"] = json!(true);
        later["labels"] = json!(["y"]);
        later["plans"][0]["name"] = json!("renamed");
        later["plans"].as_array_mut().unwrap().remove(2);
        later["plans"]
            .as_array_mut()
            .unwrap()
            .push(json!({"id": "p6", "status": "published"}));
        let (restored, closed) = restored(&later, &old, &[PlanId::from("p6")].into());
        assert_eq!(deployed_part(&restored), old);
        assert_eq!(closed, ["p6"]);
        assert_eq!(restored["labels"], json!(["y"]));
        assert_eq!(restored["plans"][0]["order"], json!(1));
        assert!(restored.get("added").is_none());
    }

    #[test]
    fn update_preserves_plans_and_pages() {
        let stored = json!({
            "name": "A", "description": "old", "plans": [{"id": "p"}], "pages": [1], "crossId": "c",
        });
        let definition = json!({"name": "B", "plans": [], "crossId": "d"});
        let expected = json!({"name": "B", "plans": [{"id": "p"}], "crossId": "d", "pages": [1]});
        assert_eq!(updated(&definition, &stored), expected);
    }
}
