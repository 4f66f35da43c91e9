//! Warns of plans that are never selected, and finds those whose selection fails requests.

use tidegate_model::{
    Notice, NoticeCode,
    api::{ConditionMode, Plan, SecurityKind, depends_on_client_values},
};

use crate::lint::Lint;

pub(crate) fn check(lint: &mut Lint<'_>) {
    let (api, notices) = (lint.api, &mut lint.notices);
    let plans = api.plans.iter().enumerate();
    for (index, plan) in plans.filter(|(_, plan)| plan.status.is_served()) {
        let path = format!("plans[{index}]");
        let mut earlier = api.plans.iter().take(index);
        if let Some(first) = earlier.find(|first| takes_all_requests(first, plan)) {
            let message = format!(
                "the plan gets no requests, because the keyless plan {:?} comes first",
                first.name
            );
            notices.push(Notice::new(NoticeCode::UnreachablePlan, path, message));
        }
    }
}

/// Returns whether the plan's selection rule may fail a request that lacks a header, a claim or another value.
#[must_use]
pub fn selection_can_fail(plan: &Plan) -> bool {
    plan.on_expression_error.fails()
        && plan.condition_mode == ConditionMode::Gravitee
        && plan
            .selection_rule
            .as_deref()
            .is_some_and(depends_on_client_values)
}

fn takes_all_requests(first: &Plan, later: &Plan) -> bool {
    first.status.is_served()
        && first.has_security(SecurityKind::KeyLess)
        && later.has_security(SecurityKind::KeyLess)
        && first.has_all_paths()
        && first
            .selection_rule
            .as_deref()
            .is_none_or(|rule| rule.trim().is_empty())
        && (first.tags.is_empty() || first.tags == later.tags)
}
