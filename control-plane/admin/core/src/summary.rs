//! The fields of a stored draft that the features read.
//!
//! A draft keeps whatever its author wrote, so a field of another type reads as if it were absent.

use serde::Deserialize;
use serde_json::Value;
use tidegate_model::{document::entry_key, lenient::Lenient as _, lenient_structs};
use tidegate_state::{ApiRecord, PlanId};

use crate::{AdminError, definition::PlanStage};

/// What describes an API and its plans, without its endpoints, flows and properties.
#[derive(Debug, Default)]
pub struct DraftSummary {
    /// The `type` as written; `proxy` by default.
    pub kind: String,
    pub description: String,
    pub is_public: bool,
    pub lifecycle: Lifecycle,
    pub labels: Vec<String>,
    /// Keys, names or IDs, as written.
    pub categories: Vec<String>,
    pub plans: Vec<PlanSummary>,
}

/// Whether the portal shows an API.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lifecycle {
    #[default]
    Hidden,
    Published,
    /// Only its subscribers see it.
    Deprecated,
}

/// A plan without its flows.
#[derive(Debug)]
pub struct PlanSummary {
    pub id: PlanId,
    pub name: String,
    /// Its key in the `plans` of a manifest.
    pub key: Option<String>,
    pub description: String,
    pub stage: PlanStage,
    /// The security type in lower case with hyphens, such as `api-key`; empty if it has none.
    pub security: String,
    pub is_push: bool,
    /// Whether a publisher decides on each subscription.
    pub is_manual: bool,
    /// Whether a consumer's own request is accepted at once. Without `validation`, only a publisher's is.
    pub is_automatic: bool,
    pub order: i64,
    pub tags: Vec<String>,
    pub characteristics: Vec<String>,
    pub excluded_groups: Vec<String>,
    /// The ID or name of the page with its terms and conditions; empty if it has none.
    pub terms: String,
}

/// Serde skips the other fields, which are most of a large definition.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Fields {
    r#type: Value,
    description: Value,
    visibility: Value,
    lifecycle_state: Value,
    labels: Value,
    categories: Value,
    plans: Value,
}

lenient_structs! {
    struct PlanFields<'a> {
        name: &'a str = "name",
        description: &'a str = "description",
        security: &'a str = "security" / "type",
        mode: &'a str = "mode",
        validation: &'a str = "validation",
        order: &'a Value = "order",
        tags: &'a Value = "tags",
        characteristics: &'a Value = "characteristics",
        excluded_groups: &'a Value = "excludedGroups",
        general_conditions: &'a str = "generalConditions",
        id: &'a str = "id",
    }
}

impl DraftSummary {
    pub fn of(record: &ApiRecord) -> Result<Self, AdminError> {
        let fields: Fields = serde_json::from_slice(&record.document).map_err(|error| {
            AdminError::Internal(format!("draft of API {}: {error}", record.id))
        })?;
        let kind = fields.r#type.as_str().filter(|kind| !kind.is_empty());
        let plans = fields.plans.as_array().into_iter().flatten();
        Ok(Self {
            kind: kind.unwrap_or("proxy").to_owned(),
            description: fields.description.as_str().unwrap_or_default().to_owned(),
            is_public: is(&fields.visibility, "public"),
            lifecycle: match &fields.lifecycle_state {
                state if is(state, "published") => Lifecycle::Published,
                state if is(state, "deprecated") => Lifecycle::Deprecated,
                _ => Lifecycle::Hidden,
            },
            labels: strings(&fields.labels),
            categories: strings(&fields.categories),
            plans: plans.map(PlanSummary::of).collect(),
        })
    }

    /// Finds a plan by ID, then by name.
    #[must_use]
    pub fn plan(&self, plan: &str) -> Option<&PlanSummary> {
        let mut plans = self.plans.iter().filter(|_| !plan.is_empty());
        plans
            .clone()
            .find(|one| one.id == plan)
            .or_else(|| plans.find(|one| one.name == plan))
    }

    /// Returns the name of the plan with this ID.
    #[must_use]
    pub fn plan_name(&self, id: &PlanId) -> Option<&str> {
        let plan = self.plans.iter().find(|plan| plan.id == *id)?;
        Some(&plan.name)
    }
}

impl PlanSummary {
    fn of(plan: &Value) -> Self {
        let fields = PlanFields::of(plan);
        Self {
            id: PlanId::unchecked(fields.id),
            name: fields.name.to_owned(),
            key: entry_key(plan),
            description: fields.description.to_owned(),
            stage: PlanStage::of(plan),
            security: fields.security.to_ascii_lowercase().replace('_', "-"),
            is_push: fields.mode.eq_ignore_ascii_case("push"),
            is_manual: fields.validation.eq_ignore_ascii_case("manual"),
            is_automatic: fields.validation.eq_ignore_ascii_case("auto"),
            order: fields.order.as_i64().unwrap_or_default(),
            tags: strings(fields.tags),
            characteristics: strings(fields.characteristics),
            excluded_groups: strings(fields.excluded_groups),
            terms: fields.general_conditions.to_owned(),
        }
    }

    /// Returns whether its subscriptions have API keys.
    #[must_use]
    pub fn has_keys(&self) -> bool {
        self.security == "api-key"
    }
}

fn is(field: &Value, expected: &str) -> bool {
    field
        .as_str()
        .is_some_and(|found| found.eq_ignore_ascii_case(expected))
}

fn strings(list: &Value) -> Vec<String> {
    let items = list.as_array().into_iter().flatten();
    items.filter_map(Value::as_str).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn summary(document: &Value) -> DraftSummary {
        let record = ApiRecord {
            document: document.to_string().into(),
            ..ApiRecord::default()
        };
        DraftSummary::of(&record).unwrap()
    }

    #[test]
    fn reads_any_letter_case_and_finds_a_plan_by_id_first() {
        let api = summary(
            &json!({"visibility": "PUBLIC", "lifecycleState": "Published", "plans": [
                {"id": "a", "name": "b"},
                {"id": "b", "name": "gold", "security": {"type": "API_KEY"}, "validation": "MANUAL"},
            ]}),
        );
        assert!(api.is_public && api.lifecycle == Lifecycle::Published);
        let plan = api.plan("b").unwrap();
        assert!(plan.name == "gold" && plan.has_keys() && plan.is_manual);
        assert_eq!(api.plan("gold").unwrap().id, "b");
    }

    #[test]
    fn field_of_another_type_reads_as_absent() {
        let api = summary(
            &json!({"type": 4, "labels": ["a", 1], "categories": "c", "plans": [{"security": "x", "order": "1"}]}),
        );
        assert_eq!(
            (api.kind.as_str(), api.labels.len(), api.categories.len()),
            ("proxy", 1, 0)
        );
        assert!(api.plans[0].security.is_empty() && api.plan("").is_none());
    }
}
