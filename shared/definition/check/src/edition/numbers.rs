//! Rejects the numbers that YAML reads differently from how they are spelled.

use serde_json::Value;
use tidegate_model::{
    Notice, NoticeCode, SourceDocument, Violation, document::Lines, lenient::Lenient as _,
    lenient_structs,
};
use tidegate_policies::Safeguard;

lenient_structs! {
    struct Step<'a> {
        policy: &'a str = "policy",
        enabled: &'a Value = "enabled",
        configuration: &'a Value = "configuration",
    }
}

/// Lists all of them, as `tidegate/v2` does, and the expressions that YAML reads as comments.
pub(super) fn all(lines: &Lines) -> Vec<Violation> {
    let notices = lines.notices().iter();
    notices
        .filter(|notice| notice.code.is_error_in_v2())
        .map(violation)
        .collect()
}

/// Lists those that every format rejects: a price, on which budgets depend, and a text that a protective step compares.
pub(super) fn in_protections(document: &SourceDocument, lines: &Lines) -> Vec<Violation> {
    let canonical = match document {
        SourceDocument::Api(api) => &api.canonical,
        SourceDocument::Asset(asset) => &asset.canonical,
        _ => return Vec::new(),
    };
    ambiguous(lines)
        .filter(|notice| is_price(&notice.path) || is_protective_text(canonical, &notice.path))
        .map(violation)
        .collect()
}

fn ambiguous(lines: &Lines) -> impl Iterator<Item = &Notice> {
    let notices = lines.notices().iter();
    notices.filter(|notice| notice.code == NoticeCode::AmbiguousNumber)
}

fn violation(notice: &Notice) -> Violation {
    let expected = "a plain decimal number, or a text in quotes";
    Violation::with_reason(notice.path.as_str(), &notice.message, expected)
}

fn is_price(path: &str) -> bool {
    path.contains(".models[") && path.ends_with("Price")
}

/// The items of a step's lists, and its fields named `value`, are texts. Other fields can be numbers, which `+5` spells correctly.
fn is_protective_text(canonical: &Value, path: &str) -> bool {
    let Some((owner, field)) = path.split_once(".configuration.") else {
        return false;
    };
    let pointer = format!("/{}", owner.replace(['.', '['], "/").replace(']', ""));
    let is_text = field.ends_with(']') || field.rsplit('.').next() == Some("value");
    is_text
        && canonical
            .pointer(&pointer)
            .map(Step::of)
            .is_some_and(|step| {
                step.enabled.as_bool() != Some(false)
                    && Safeguard::of_policy(step.policy, step.configuration) == Safeguard::Withholds
            })
}
