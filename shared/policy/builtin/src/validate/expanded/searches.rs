//! Finds the calls of `contains` that can mean a whole value or a part of a text, and grant access in one of those meanings.

use tidegate_expression::AffirmedTest;
use tidegate_model::{Notice, NoticeCode, NoticeSeverity, api::Api};

use super::{comparisons::conditions, steps::PlacedStep};
use crate::validate::flows::is_guard;

/// Checks the conditions of a guard and of its flow. A search that can only make the guard run more often may stay.
pub(super) fn in_step(placed: &PlacedStep<'_>) -> Vec<Notice> {
    let mut notices = Vec::new();
    for (source, path) in conditions(placed) {
        let affirmed = AffirmedTest::of_condition(source);
        notices.extend(affirmed.iter().find_map(|test| in_values(test, &path)));
        let negated = AffirmedTest::of_negation(source);
        notices.extend(negated.iter().find_map(|test| in_scope(test, &path)));
    }
    notices.retain(|_| is_guard(placed.step));
    notices
}

/// Checks the rules of the plans that are served. A rule admits where a guard's condition denies.
pub(super) fn in_selection_rules(api: &Api) -> Vec<Notice> {
    let mut notices = Vec::new();
    for (index, plan) in api.plans.iter().enumerate() {
        let Some(rule) = plan
            .selection_rule
            .as_ref()
            .filter(|_| plan.status.is_served())
        else {
            continue;
        };
        let path = format!("plans[{index}].selectionRule");
        let negated = AffirmedTest::of_negation(rule);
        notices.extend(negated.iter().find_map(|test| in_values(test, &path)));
        let affirmed = AffirmedTest::of_condition(rule);
        notices.extend(affirmed.iter().find_map(|test| in_scope(test, &path)));
    }
    notices
}

/// Reports a search in the list of a header's or a parameter's values.
fn in_values(test: &AffirmedTest, path: &str) -> Option<Notice> {
    let (entry, wanted) = test.search("request")?;
    let [map, name] = entry.as_slice() else {
        return None;
    };
    if !matches!(map.as_str(), "headers" | "params" | "pathParams") {
        return None;
    }
    let wanted = wanted.replace('\'', "''");
    let message = format!(
        "`#request.{map}['{name}']` is a list, so `contains` misses a value that only contains the text"
    );
    let remedy = format!(
        "Write `[0] == '{wanted}'` for the whole value, or `[0].contains('{wanted}')` for a part of it."
    );
    Some(notice(path, message, remedy))
}

/// Reports a search for one scope in the text of all of a token's scopes.
fn in_scope(test: &AffirmedTest, path: &str) -> Option<Notice> {
    let (entry, wanted) = test.search("context")?;
    let [_, attribute, .., claim] = entry.as_slice() else {
        return None;
    };
    let attribute = attribute.trim_start_matches("gravitee.attribute.");
    let is_scope = matches!(attribute, "jwt" | "jwt.claims" | "oauth.payload")
        && matches!(claim.as_str(), "scope" | "scp");
    // A text such as `admin:` is meant as a part.
    if !is_scope || !wanted.ends_with(char::is_alphanumeric) {
        return None;
    }
    let message = format!(
        "`contains` searches the text of `{claim}`, so it also accepts a scope such as `{wanted}:read`"
    );
    let remedy = format!(
        "Use `requiredScopes` in the plan or step that checks the token, or write `.split(' ').contains('{wanted}')` for a whole word. If the claim is a list, write `.containsAll({{'{wanted}'}})`."
    );
    Some(notice(path, message, remedy))
}

fn notice(path: &str, message: String, remedy: String) -> Notice {
    Notice::new(NoticeCode::NeverMatches, path, message)
        .with_remedy(remedy)
        .with_severity(NoticeSeverity::ErrorInV2)
}
