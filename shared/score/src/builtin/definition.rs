//! The checks of `tidegate:definition` that core functions cannot express.

use tidegate_model::{Kind, schema::Secrecy};
use tidegate_policies::{
    routing::shared_policy_group::SharedPolicyGroupPolicy, secrets::visit_secrets,
};
use tidegate_policy::{Protection, RegisteredPolicy};

use crate::{
    call::{Call, Violation},
    value::Value,
};

/// A shared policy group may hold a limit. Its steps are not in the export.
fn may_limit(policy: &dyn RegisteredPolicy) -> bool {
    policy.declaration().protection == Protection::Limit
        || policy.name() == SharedPolicyGroupPolicy.name()
}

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
            .and_then(tidegate_policies::find)
            .is_some_and(may_limit)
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

pub(super) fn no_literal_secrets(export: &Value, call: &mut Call<'_>) {
    // Some fields of an API, such as its plans, stand beside `api`.
    let mut beside = export.to_json(&|| call.budget.spend(1));
    let api = beside
        .get_mut("api")
        .map(serde_json::Value::take)
        .unwrap_or_default();
    for (parent, part) in [(Some("api"), &api), (None, &beside)] {
        visit_secrets(Kind::Api, part, &mut |secret| {
            if secret.secrecy == Secrecy::Secret && secret.is_literal() {
                let path = parent
                    .map(str::to_owned)
                    .into_iter()
                    .chain(secret.path.iter().cloned());
                call.add(Violation {
                    message: "the secret is in clear text".to_owned(),
                    path: path.collect(),
                });
            }
        });
    }
}
