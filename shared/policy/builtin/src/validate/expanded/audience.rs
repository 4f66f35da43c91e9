//! Warns of searches in a token's `aud`, which can mean a whole audience or a part of one.

use serde_json::Value;
use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, PlanStatus, Selector},
};

use super::steps::PlacedStep;
use crate::{configuration::normalized, scripting::javascript::audience_searches};

/// Checks a step and the condition of its flow.
pub(super) fn in_step(placed: &PlacedStep<'_>) -> impl Iterator<Item = Notice> {
    let step = placed.step;
    let of_step = step
        .condition
        .iter()
        .chain(&step.message_condition)
        .any(|text| searches(text))
        || normalized(&step.configuration).is_ok_and(|value| has_search(&value));
    let of_flow = placed.flow.iter().filter(|(flow, _)| {
        flow.selectors
            .iter()
            .any(|it| matches!(it, Selector::Condition { condition } if searches(condition)))
    });
    of_flow
        .map(|(_, path)| format!("{path}.selectors"))
        .chain(of_step.then(|| placed.path.clone()))
        .map(notice)
}

pub(super) fn in_selection_rules(api: &Api) -> impl Iterator<Item = Notice> {
    api.plans
        .iter()
        .enumerate()
        .filter(|(_, plan)| {
            plan.status != PlanStatus::Closed
                && plan.selection_rule.as_deref().is_some_and(searches)
        })
        .map(|(index, _)| notice(format!("plans[{index}].selectionRule")))
}

fn searches(text: &str) -> bool {
    !audience_searches(text).is_empty()
}

fn has_search(value: &Value) -> bool {
    match value {
        Value::String(text) => searches(text),
        Value::Array(items) => items.iter().any(has_search),
        Value::Object(fields) => fields.values().any(has_search),
        _ => false,
    }
}

fn notice(path: String) -> Notice {
    let message = "the search in aud can mean a whole audience, as in Gravitee, or a part of a single one, as on edges before 0.3.0";
    Notice::new(NoticeCode::AudienceSearch, path, message)
}
