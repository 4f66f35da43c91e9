//! Pure JSON transformations of canonical documents: restore, update and plan lookup.

use serde_json::{Map, Value};
pub(crate) use tidegate_model::deployed_part::deployed_part;
use tidegate_model::deployed_part::{
    EXTENSION_PREFIX, is_management_field, is_plan_management_field,
};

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

/// Returns the draft reset to `deployed`, and the IDs of the plans that this closes.
///
/// Management fields and staging plans are kept. Live plans that the deployment lacks are closed,
/// and the others are reset to it.
pub(super) fn restored(draft: &Value, deployed: &Value) -> (Value, Vec<String>) {
    let (Value::Object(draft), Value::Object(deployed)) = (draft, deployed) else {
        return (deployed.clone(), Vec::new());
    };
    let (plans, closed) = restored_plans(draft.get("plans"), deployed.get("plans"));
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
    (Value::Object(result), closed)
}

fn restored_plans(draft: Option<&Value>, deployed: Option<&Value>) -> (Vec<Value>, Vec<String>) {
    let list = |plans: Option<&Value>| plans.and_then(Value::as_array).cloned().unwrap_or_default();
    let (draft, deployed) = (list(draft), list(deployed));
    let mut closed = Vec::new();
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
            closed.extend(plan_id(&plan).map(str::to_owned));
            PlanStage::Closed.write(&mut plan);
        }
        plans.push(plan);
    }
    (plans, closed)
}

/// Removes the plans from a definition, and returns them.
pub(crate) fn take_plans(document: &mut Value) -> Vec<Value> {
    match document
        .as_object_mut()
        .and_then(|fields| fields.shift_remove("plans"))
    {
        Some(Value::Array(plans)) => plans,
        _ => Vec::new(),
    }
}

/// Merges a new definition with the plans and preserved fields of `stored`.
pub(super) fn updated(definition: &Value, stored: &Value) -> Value {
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

/// Lifecycle status of a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanStage {
    Staging,
    Published,
    Deprecated,
    Closed,
}

impl PlanStage {
    /// Reads the status of a plan. The default is staging.
    pub(crate) fn of(plan: &Value) -> Self {
        let status = plan
            .get("status")
            .and_then(Value::as_str)
            .unwrap_or_default();
        match status.to_ascii_lowercase().as_str() {
            "published" => Self::Published,
            "deprecated" => Self::Deprecated,
            "closed" => Self::Closed,
            _ => Self::Staging,
        }
    }

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Staging => "staging",
            Self::Published => "published",
            Self::Deprecated => "deprecated",
            Self::Closed => "closed",
        }
    }

    /// Returns whether a plan with this status is deployed to edges.
    pub(super) fn is_live(self) -> bool {
        matches!(self, Self::Published | Self::Deprecated)
    }

    /// Returns whether a plan may move from `self` to `next` (as in Gravitee APIM 4.6).
    pub(super) fn can_transition_to(self, next: Self) -> bool {
        match next {
            Self::Staging => false,
            Self::Published => self == Self::Staging,
            Self::Deprecated => self == Self::Published,
            Self::Closed => self != Self::Closed,
        }
    }

    pub(super) fn write(self, plan: &mut Value) {
        if let Value::Object(fields) = plan {
            fields.insert("status".to_owned(), Value::from(self.as_str()));
        }
    }
}

/// Returns the ID of a plan, if it has one.
pub(crate) fn plan_id(plan: &Value) -> Option<&str> {
    text(plan, "id")
}

/// Returns the name of a plan, or else its ID.
pub(super) fn plan_name(plan: &Value) -> &str {
    text(plan, "name").or(plan_id(plan)).unwrap_or_default()
}

/// The plans of a document.
pub(super) fn plans_of(document: &Value) -> &[Value] {
    let plans = document.get("plans").and_then(Value::as_array);
    plans.map_or(&[], Vec::as_slice)
}

/// Returns a string field, unless it is empty.
pub(crate) fn text<'a>(value: &'a Value, field: &str) -> Option<&'a str> {
    value
        .get(field)
        .and_then(Value::as_str)
        .filter(|text| !text.is_empty())
}

/// Finds a plan of a document by ID, then by name.
pub(crate) fn find_plan<'a>(document: &'a mut Value, plan: &str) -> Option<&'a mut Value> {
    let plans = document.get_mut("plans")?.as_array_mut()?;
    let at = plans
        .iter()
        .position(|candidate| plan_id(candidate) == Some(plan))
        .or_else(|| {
            plans
                .iter()
                .position(|candidate| text(candidate, "name") == Some(plan))
        })?;
    plans.get_mut(at)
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
        let (restored, closed) = restored(&later, &old);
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

    #[test]
    fn plans_move_forward_only() {
        use PlanStage::{Closed, Deprecated, Published, Staging};
        let check = |from: PlanStage, allowed: &[PlanStage]| {
            for next in [Staging, Published, Deprecated, Closed] {
                assert_eq!(
                    from.can_transition_to(next),
                    allowed.contains(&next),
                    "{from:?} {next:?}"
                );
            }
        };
        check(Staging, &[Published, Closed]);
        check(Published, &[Deprecated, Closed]);
        check(Deprecated, &[Closed]);
        check(Closed, &[]);
    }
}
