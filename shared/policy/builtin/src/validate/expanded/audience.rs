//! Warns of searches in a token's `aud`, which can mean a whole audience or a part of one.
//!
//! The claim is not followed through variables. A text that reads it gets the warning if it has any search, or passes the claim on
//! to other steps, which may be in another document.

use serde_json::Value;
use tidegate_expression::Template;
use tidegate_model::{
    Notice, NoticeCode, NoticeSeverity,
    api::{Api, PlanStatus, Selector},
};
use tidegate_policy::{Phase, Protection};

use super::{comparisons::conditions, steps::PlacedStep};
use crate::{
    configuration::normalized, registry::find, scripting::javascript::AttributeWrites,
    validate::flows::is_guard,
};

/// Checks a step and the condition of its flow.
pub(super) fn in_step(placed: &PlacedStep<'_>) -> impl Iterator<Item = Notice> {
    let step = placed.step;
    let configuration = normalized(&step.configuration).unwrap_or_default();
    let may_set_attributes = find(&step.policy)
        .is_some_and(|policy| policy.declaration().protection == Protection::Custom);
    let of_step = step
        .condition
        .iter()
        .chain(&step.message_condition)
        .any(|text| searches(text))
        || has_text(&configuration, searches);
    let copy = (!of_step && may_set_attributes && has_text(&configuration, copies)).then(|| {
    let message = "the step may copy aud into an attribute, where a search can mean a whole audience or a part of a single one";
    Notice::new(NoticeCode::AudienceSearch, &placed.path, message).with_remedy("Copy `aud.toString()`, and search for whole audiences in the claim itself.")
});
    let of_flow = placed.flow.iter().filter(|(flow, _)| {
        flow.selectors
            .iter()
            .any(|selector| matches!(selector, Selector::Condition { condition, .. } if searches(condition)))
    });
    let severity = severity(placed);
    of_flow
        .map(|(_, path)| format!("{path}.selectors"))
        .chain(of_step.then(|| placed.path.clone()))
        .map(move |path| notice(path).with_severity(severity))
        .chain(copy)
}

/// An HTTP request is checked under both meanings. A guard of records or messages gets only one, so `tidegate/v2` must say which.
fn severity(placed: &PlacedStep<'_>) -> NoticeSeverity {
    let has_search = |source: &str| {
        ["['aud'].contains(", ".aud.contains("]
            .iter()
            .any(|search| source.contains(*search))
    };
    let is_ambiguous = !matches!(placed.phase, Phase::Request | Phase::Response)
        && conditions(placed)
            .iter()
            .any(|(source, _)| has_search(source))
        && is_guard(placed.step);
    if is_ambiguous {
        NoticeSeverity::ErrorInV2
    } else {
        NoticeSeverity::Warning
    }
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
    let has_word = |word: &str| {
        text.split(word)
            .skip(1)
            .any(|rest| !rest.starts_with(is_in_word))
    };
    // The position of a separator, such as `'/'`, is one in the text.
    let locates_word = |rest: &str| {
        rest.chars()
            .take_while(|next| *next != ')')
            .any(char::is_alphanumeric)
    };
    (has_word("contains") || has_word("includes") || text.split("ndexOf").skip(1).any(locates_word))
        && reads_audience(text)
}

fn copies(text: &str) -> bool {
    reads_audience(text)
        && (Template::compile(text)
            .is_ok_and(|template| !template.is_literal() && !template.is_mixed())
            || AttributeWrites::of(text) != AttributeWrites::None
            || ["message.attribute", "message.setAttribute"]
                .iter()
                .any(|call| text.contains(call) && !text.contains("#message")))
}

/// Returns whether a text may read the claim, other than in a form that has one meaning.
fn reads_audience(text: &str) -> bool {
    // An introspected token's `aud` is plain text.
    if !text.contains("ttribute") || (text.contains("oauth.payload") && !text.contains("jwt")) {
        return false;
    }
    let mut around = text.split("aud").zip(text.split("aud").skip(1));
    around.any(|(before, after)| {
        !before.ends_with(is_in_word)
            && !after.starts_with(is_in_word)
            && !has_one_meaning(before, after)
    }) || text.split("claims").skip(1).any(reads_any_claim)
}

/// Judges the name `aud` by the text around it.
fn has_one_meaning(before: &str, after: &str) -> bool {
    const USES: [&str; 9] = [
        ".toString(",
        ".containsAll(",
        ".equals",
        ".startsWith(",
        ".endsWith(",
        ".size(",
        "[0]",
        "==",
        "!=",
    ];
    let is_in_array = before
        .rsplit_once("[].concat(")
        .is_some_and(|(_, argument)| !argument.contains(')'));
    is_in_array
        || USES
            .iter()
            .any(|usage| after_name(after).starts_with(usage))
}

/// Returns whether the text after `claims` reads a claim without naming it.
fn reads_any_claim(after: &str) -> bool {
    let after = after_name(after);
    let key = after
        .strip_prefix('[')
        .or_else(|| after.strip_prefix(".get("));
    key.is_some_and(|key| !key.trim_start().starts_with(['\'', '"']))
        || [".values", ".entrySet", ".![", ".?[", ".^[", ".$["]
            .iter()
            .any(|accessor| after.starts_with(accessor))
}

/// Skips the quote and the bracket that close a name, and the `?` of a safe access.
fn after_name(text: &str) -> &str {
    let closed = text
        .strip_prefix(['\'', '"'])
        .and_then(|rest| rest.strip_prefix([']', ')']));
    closed.unwrap_or(text).trim_start_matches([' ', '?'])
}

fn is_in_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

fn has_text(value: &Value, accepts: fn(&str) -> bool) -> bool {
    match value {
        Value::String(text) => accepts(text),
        Value::Array(items) => items.iter().any(|item| has_text(item, accepts)),
        Value::Object(fields) => fields.values().any(|field| has_text(field, accepts)),
        _ => false,
    }
}

fn notice(path: String) -> Notice {
    let message =
        "the search in aud can mean a whole audience, as in Gravitee, or a part of a single one";
    Notice::new(NoticeCode::AudienceSearch, path, message)
}
