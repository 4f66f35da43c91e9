//! Warns of conditions that can skip a step by mistake.

use tidegate_expression::UnguardedValues;
use tidegate_model::{
    Notice, NoticeCode,
    api::{OnExpressionError, Selector},
};

use super::steps::PlacedStep;

/// The longest condition that a remedy repeats.
const QUOTED_BYTES_MAX: usize = 200;

pub(super) fn failing_step_conditions(placed: &PlacedStep<'_>) -> impl Iterator<Item = Notice> {
    let on_error = placed.step.on_expression_error;
    [
        ("condition", &placed.step.condition),
        ("messageCondition", &placed.step.message_condition),
    ]
    .into_iter()
    .filter_map(move |(field, source)| {
        failing_condition(
            source.as_deref()?,
            format!("{}.{field}", placed.path),
            on_error,
        )
    })
}

pub(super) fn failing_flow_condition(placed: &PlacedStep<'_>) -> Option<Notice> {
    let (flow, path) = placed.flow.as_ref()?;
    flow.selectors
        .iter()
        .enumerate()
        .find_map(|(index, selector)| match selector {
            Selector::Condition {
                condition,
                on_expression_error,
            } => failing_condition(
                condition,
                format!("{path}.selectors[{index}].condition"),
                *on_expression_error,
            ),
            _ => None,
        })
}

fn failing_condition(source: &str, path: String, on_error: OnExpressionError) -> Option<Notice> {
    let mut found = UnguardedValues::of_condition(source)?;
    if found.expression.len() > QUOTED_BYTES_MAX {
        found.expression = "…".to_owned();
    }
    found.values.dedup();
    let values = found.values.join(" or ");
    let result = match on_error {
        OnExpressionError::Default => "a protective step is then skipped",
        OnExpressionError::Fail => "the request or message then fails with 500",
    };
    let message = format!("the condition fails without a usable {values}, and {result}");
    let (run, skip) = (found.guarded(true), found.guarded(false));
    let remedy = format!("Write `{run}` to run the step in that case, or `{skip}` to skip it.");
    Some(Notice::new(NoticeCode::ConditionCanFail, path, message).with_remedy(remedy))
}
