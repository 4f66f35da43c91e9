//! Warns of conditions that compare the ID of the caller's plan with the name of a plan.

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, Selector},
};

use super::steps::PlacedStep;

const READS: [&str; 2] = ["attributes['plan']", "attributes[\"plan\"]"];

pub(super) fn in_step(api: &Api, placed: &PlacedStep<'_>) -> Option<Notice> {
    let mut conditions = placed
        .step
        .condition
        .iter()
        .chain(&placed.step.message_condition);
    conditions.find_map(|source| notice(api, source, &placed.path))
}

pub(super) fn in_flow(api: &Api, placed: &PlacedStep<'_>) -> Option<Notice> {
    let (flow, path) = placed.flow.as_ref()?;
    flow.selectors.iter().find_map(|selector| match selector {
        Selector::Condition { condition, .. } => notice(api, condition, path),
        _ => None,
    })
}

fn notice(api: &Api, source: &str, path: &str) -> Option<Notice> {
    let terms = source.split(['&', '|']);
    let name = terms
        .filter_map(|term| READS.iter().find_map(|read| term.split_once(*read)))
        .flat_map(|(before, after)| {
            [
                before.rsplit(['\'', '"']).nth(1),
                after.split(['\'', '"']).nth(1),
            ]
        })
        .flatten()
        .find(|text| {
            api.plans
                .iter()
                .any(|plan| plan.name.eq_ignore_ascii_case(text))
                && api.plans.iter().all(|plan| plan.id.as_str() != *text)
        })?;
    let message = format!("the attribute `plan` is an ID, so it never equals the name {name:?}");
    let remedy = "Move the step to the flows of that plan, or compare with the plan's ID.";
    Some(Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy))
}
