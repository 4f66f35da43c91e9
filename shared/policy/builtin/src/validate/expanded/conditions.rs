//! Warns of conditions that can skip a step by mistake.

use tidegate_expression::UnguardedValues;
use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, Flow, Listener, OnExpressionError, Selector},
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

/// Warns of comparisons in the conditions of a step and its flow that have the same result for every request.
pub(super) fn constant_comparisons(api: Option<&Api>, placed: &PlacedStep<'_>) -> Vec<Notice> {
    let own = placed
        .step
        .condition
        .iter()
        .map(|source| (source, format!("{}.condition", placed.path)));
    let of_messages = placed
        .step
        .message_condition
        .iter()
        .map(|source| (source, format!("{}.messageCondition", placed.path)));
    let of_flow = placed
        .flow
        .iter()
        .flat_map(|(flow, path)| flow_conditions(flow, path));
    let conditions = own.chain(of_messages).chain(of_flow);
    conditions
        .filter_map(|(source, path)| constant_comparison(api, source, &path))
        .collect()
}

/// Warns of the same in selection rules, and in the flows that need no step because they route.
pub(super) fn constant_selections(api: &Api) -> Vec<Notice> {
    let mut conditions = Vec::new();
    for (index, plan) in api
        .plans
        .iter()
        .enumerate()
        .filter(|(_, plan)| plan.status.is_served())
    {
        let path = format!("plans[{index}].selectionRule");
        conditions.extend(plan.selection_rule.as_ref().map(|rule| (rule, path)));
    }
    for (path, flow) in api
        .all_flows()
        .filter(|(_, flow)| flow.endpoint_group.is_some())
    {
        conditions.extend(flow_conditions(flow, &path));
    }
    let notices = conditions
        .iter()
        .filter_map(|(source, path)| constant_comparison(Some(api), source, path));
    notices.collect()
}

fn flow_conditions<'a>(flow: &'a Flow, path: &str) -> impl Iterator<Item = (&'a String, String)> {
    let selectors = flow.selectors.iter().enumerate();
    selectors.filter_map(move |(index, selector)| match selector {
        Selector::Condition { condition, .. } => {
            Some((condition, format!("{path}.selectors[{index}].condition")))
        }
        _ => None,
    })
}

fn constant_comparison(api: Option<&Api>, source: &str, path: &str) -> Option<Notice> {
    list_comparison(source, path).or_else(|| path_without_listener(api?, source, path))
}

/// Warns if `#request.path`, which begins with the listener's path, is compared with a path that does not.
fn path_without_listener(api: &Api, source: &str, path: &str) -> Option<Notice> {
    let mut compared = source.split("#request.path").skip(1).filter_map(|rest| {
        let operators = [".startsWith(", ".equals(", "==", "!="];
        let rest = operators
            .iter()
            .find_map(|operator| rest.trim_start().strip_prefix(operator))?;
        rest.trim_start()
            .strip_prefix(['\'', '"'])?
            .split(['\'', '"'])
            .next()
    });
    let prefixes = || {
        let listeners = api.listeners.iter().filter_map(|listener| match listener {
            Listener::Http(http) => Some(&http.paths),
            _ => None,
        });
        listeners
            .flatten()
            .map(|one| one.path.trim_end_matches('/'))
    };
    let prefix = prefixes()
        .next()
        .filter(|_| api.route_listener().is_none())?;
    let text = compared
        .find(|text| prefixes().all(|own| !text.starts_with(own) && !own.starts_with(text)))?;
    let message = format!("`#request.path` begins with {prefix}, so it never matches {text:?}");
    let remedy = "Use a selector with a `path`, or compare `#request.pathInfo`.";
    Some(Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy))
}

/// Warns if the list of a header's or a parameter's values is compared with a text.
fn list_comparison(source: &str, path: &str) -> Option<Notice> {
    let lists = [
        "#request.headers[",
        "#request.params[",
        "#request.pathParams[",
    ];
    let mut operators = lists
        .iter()
        .flat_map(|list| source.split(list).skip(1))
        .filter_map(|rest| rest.split_once(']')?.1.trim_start().split_at_checked(2));
    let message = "the condition compares a list of values with a text, which are never equal";
    let remedy = "Use a selector with `headers`, or compare one value, as in `#request.headers.getFirst('X') == 'a'`.";
    operators
        .any(|(operator, rest)| {
            matches!(operator, "==" | "!=") && rest.trim_start().starts_with(['\'', '"'])
        })
        .then(|| Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy))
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
