//! The checks of `tidegate:definition` that core functions cannot express.

use crate::{call::Call, value::Value};

/// A shared policy group may hold a limit. Its steps are not in the export.
const LIMITS: [&str; 5] = [
    "rate-limit",
    "quota",
    "spike-arrest",
    "kafka-quota",
    "shared-policy-group-policy",
];

fn is_enabled(flow_or_step: &&Value) -> bool {
    flow_or_step.get("enabled").is_none_or(Value::is_truthy)
}

fn has_limit(owner: &Value) -> bool {
    let phases = owner
        .items_of("flows")
        .iter()
        .filter(is_enabled)
        .flat_map(Value::members);
    let mut steps = phases
        .filter_map(|(_, steps)| steps.as_array())
        .flatten()
        .filter(is_enabled);
    steps.any(|step| {
        step.text("policy")
            .is_some_and(|policy| LIMITS.contains(&policy))
    })
}

pub(super) fn limited_keyless_plans(export: &Value, call: &mut Call<'_>) {
    if export.get("api").is_some_and(has_limit) {
        return;
    }
    for (index, plan) in export.items_of("plans").iter().enumerate() {
        let is_keyless = plan.at(&["security", "type"]).and_then(Value::as_str) == Some("KEY_LESS");
        if is_keyless && plan.text("status") != Some("CLOSED") && !has_limit(plan) {
            call.report(
                &[&"plans", &index, &"security", &"type"],
                "the plan has no limit",
            );
        }
    }
}
