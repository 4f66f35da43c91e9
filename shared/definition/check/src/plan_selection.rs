//! Warns of plans that are never selected, or whose selection fails requests.

use tidegate_expression::UnguardedValues;
use tidegate_model::{
    Notice, NoticeCode,
    api::{OnExpressionError, Plan, SecurityKind},
};

use crate::lint::Lint;

pub(crate) fn check(lint: &mut Lint<'_>) {
    let (api, notices) = (lint.api, &mut lint.notices);
    let plans = api.plans.iter().enumerate();
    for (index, plan) in plans.filter(|(_, plan)| plan.status.is_served()) {
        let path = format!("plans[{index}]");
        notices.extend(failing_rule(plan, &path));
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

/// Returns whether the plan's selection rule fails a request that lacks a header, a claim or another value.
#[must_use]
pub fn selection_can_fail(plan: &Plan) -> bool {
    failing_rule(plan, "").is_some()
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

fn failing_rule(plan: &Plan, path: &str) -> Option<Notice> {
    // Otherwise the next plan is tried, which is what the author of such a rule wants.
    if !matches!(plan.on_expression_error, OnExpressionError::Fail) {
        return None;
    }
    let found = UnguardedValues::of_condition(plan.selection_rule.as_deref()?)?;
    // The rule of a JWT plan is evaluated only if there is a token.
    let is_token = |value: &str| {
        let value = value.trim_end_matches(['\'', '"', ']', ')']);
        plan.has_security(SecurityKind::Jwt)
            && (value.ends_with("jwt") || value.ends_with("claims"))
    };
    let value = found
        .values
        .iter()
        .find(|value| !is_token(value.as_str()))?;
    let message =
        format!("the rule fails without a usable {value}, and the request then fails with 500");
    let remedy = format!(
        "Write `{}` to try the next plan in that case.",
        found.guarded(false)
    );
    let path = format!("{path}.selectionRule");
    Some(Notice::new(NoticeCode::ConditionCanFail, path, message).with_remedy(remedy))
}
