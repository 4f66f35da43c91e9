//! Warns of steps that depend on the MCP path, and so miss tool calls, whose requests have the paths of their tools.

use serde_json::Value;
use tidegate_model::{
    Notice, NoticeCode,
    api::{Selector, Step},
};
use tidegate_policy::{Phase, Protection};

use super::steps::{PlacedStep, enabled};
use crate::{registry::find, support::caller_value::SEARCHED_MAX};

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
