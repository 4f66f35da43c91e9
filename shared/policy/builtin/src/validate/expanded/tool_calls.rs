//! Finds the steps that depend on the MCP path, and so miss tool calls, whose requests have the paths of their tools.

use serde_json::Value;
use tidegate_expression::Comparison;
use tidegate_model::{
    Notice, NoticeCode,
    api::{Selector, Step},
    lenient::Lenient as _,
    lenient_structs,
};
use tidegate_policy::{Phase, Protection};

use super::{
    comparisons::conditions,
    steps::{PlacedStep, enabled},
};
use crate::{compile::Safeguard, registry::find, support::caller_value::SEARCHED_MAX};

lenient_structs! {
    /// The configuration of `resource-filtering`.
    struct Filter<'a> {
        blacklist: Vec<FilterEntry<'a>> = "blacklist",
    }

    struct FilterEntry<'a> {
        pattern: &'a str = "pattern",
        methods: Vec<&'a str> = "methods",
    }
}

/// Checks a step of an API that serves tools on `mcp_path`.
pub(super) fn skipped_for_tools(
    placed: &PlacedStep<'_>,
    configuration: &Value,
    mcp_path: &str,
) -> Option<Notice> {
    let (flow, _) = placed.flow.as_ref()?;
    let is_request = placed.phase == Phase::Request;
    let selects_path = flow.selectors.iter().any(|selector| match selector {
        Selector::Http { path, .. } => path.trim_end_matches('/') == mcp_path,
        Selector::Condition { condition, .. } => names_path(condition, mcp_path),
        _ => false,
    });
    let condition = placed
        .step
        .condition
        .as_deref()
        .filter(|text| names_path(text, mcp_path));
    let is_skipped = if selects_path {
        !is_request
            || !enabled(&flow.request)
                .take(SEARCHED_MAX)
                .any(|(_, step)| is_guard(step))
    } else if let Some(condition) = condition {
        let reads_path = condition.contains("#request.path") && !condition.contains("pathParams");
        !(is_request && reads_path && is_guard(placed.step))
    } else {
        is_guard(placed.step) && has_path(configuration, mcp_path)
    };
    is_skipped.then(|| {
        let message = format!(
            "the step depends on the path {mcp_path}, but a tool call has the path of its tool"
        );
        let remedy = "Give its flow a selector of type `mcp` instead, or the paths of the tools.";
        Notice::new(NoticeCode::SkippedForTools, &placed.path, message).with_remedy(remedy)
    })
}

/// Returns what is expected instead of a step from [`skipped_for_tools`], if it denies, limits or removes something and
/// certainly names the path of MCP messages.
pub(super) fn unprotected_tools(
    placed: &PlacedStep<'_>,
    configuration: &Value,
    mcp_path: &str,
) -> Option<String> {
    let (flow, _) = placed.flow.as_ref()?;
    let is_post = |method: &str| method.eq_ignore_ascii_case("POST");
    let is_selected = flow.selectors.iter().any(|selector| match selector {
        Selector::Http { path, methods, .. } => {
            path.trim_end_matches('/') == mcp_path
                && (methods.is_empty() || methods.iter().map(String::as_str).any(is_post))
        }
        _ => false,
    });
    let is_required = conditions(placed).iter().any(|(source, _)| {
        !source.contains(['!', '|'])
            && matches!(
                Comparison::of_condition(source).as_slice(),
                [only] if only.property.starts_with("path") && only.literal.ends_with(mcp_path)
            )
    });
    let is_denied = Filter::of(configuration).blacklist.iter().any(|entry| {
        entry.pattern.trim_matches(['/', '*']) == mcp_path.trim_matches('/')
            && (entry.methods.is_empty() || entry.methods.iter().copied().any(is_post))
    });
    let withholds =
        Safeguard::of_policy(&placed.step.policy, configuration) == Safeguard::Withholds;
    (withholds && (is_selected || is_required || is_denied)).then(|| {
        format!(
            "a step that does not depend on the path {mcp_path}, because a tool call has the path of its tool. \
             Give its flow the selector `{{type: mcp}}`, with `methods` for only some messages, or the paths of the tools"
        )
    })
}

fn is_guard(step: &Step) -> bool {
    find(&step.policy).is_some_and(|policy| policy.declaration().protection != Protection::None)
}

/// Whether an expression or a script has a literal that ends with the path. One that excludes the path means tool calls.
fn names_path(source: &str, path: &str) -> bool {
    let pieces = source.split(['\'', '"']);
    pieces.clone().zip(pieces.skip(1)).any(|(before, literal)| {
        let is_path = (literal.starts_with('/') && literal.ends_with(path))
            || (path.strip_prefix('/') == Some(literal) && source.contains("path"));
        is_path && !before.trim_end_matches([' ', '=']).ends_with('!')
    })
}

fn has_path(value: &Value, path: &str) -> bool {
    match value {
        Value::String(text) => {
            (text.starts_with('/') && text.trim_end_matches(['/', '*']).ends_with(path))
                || names_path(text, path)
        }
        Value::Array(items) => items.iter().any(|item| has_path(item, path)),
        // A list of what is allowed needs the path for the other messages.
        Value::Object(fields) => fields
            .iter()
            .any(|(name, field)| name != "whitelist" && has_path(field, path)),
        _ => false,
    }
}
