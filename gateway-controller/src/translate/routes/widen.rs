//! Replaces an invalid match with a valid one for all requests that it may have been meant for.

use tidegate_model::gateway::{Match, PathMatch};

use super::matches::translate;
use crate::objects::route::{MatchSpec, MatchType, MethodSpec, ValueSpec};

const ANY_TEXT: &str = "(?s:.*)";

/// Keeps the valid conditions. An invalid pattern stays a pattern, and so keeps its precedence.
pub(super) fn widen(spec: &MatchSpec) -> Match {
    let mut wider = MatchSpec {
        headers: spec.headers.iter().map(widen_value).collect(),
        query_params: spec.query_params.iter().map(widen_value).collect(),
        ..spec.clone()
    };
    if let Ok(translated) = translate(&wider) {
        return translated;
    }
    let start = if let Some(MethodSpec::Grpc(method)) = &spec.method {
        wider.method = None;
        format!(
            "/{}",
            literal_start(method.service.as_deref().unwrap_or_default())
        )
    } else {
        literal_start(spec.path.value.as_deref().unwrap_or_default()).to_owned()
    };
    let pattern = format!("{start}{ANY_TEXT}");
    wider.path.r#type = Some(MatchType::RegularExpression);
    wider.path.value = Some(pattern.clone());
    translate(&wider).unwrap_or_else(|_| Match {
        path: PathMatch::Regex(pattern),
        ..Match::default()
    })
}

fn widen_value(spec: &ValueSpec) -> ValueSpec {
    let alone = MatchSpec {
        headers: vec![spec.clone()],
        ..MatchSpec::default()
    };
    if translate(&alone).is_ok() {
        return spec.clone();
    }
    ValueSpec {
        r#type: Some(MatchType::RegularExpression),
        name: spec.name.clone(),
        value: ANY_TEXT.to_owned(),
    }
}

/// Returns the start of a pattern that means the same in every dialect.
fn literal_start(pattern: &str) -> &str {
    if may_have_outer_alternative(pattern) {
        return "";
    }
    let pattern = pattern.trim_start_matches('^');
    let rest = pattern.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "/-_".contains(c));
    // A repetition can make the last character optional.
    let repeated = usize::from(rest.starts_with(['?', '*', '+', '{']));
    &pattern[..(pattern.len() - rest.len()).saturating_sub(repeated)]
}

/// A `|` counts as inside a group only between parentheses, with no escape or class before it.
fn may_have_outer_alternative(pattern: &str) -> bool {
    pattern.match_indices('|').any(|(position, _)| {
        let (before, after) = pattern.split_at(position);
        before.contains(['\\', '['])
            || before.matches('(').count() <= before.matches(')').count()
            || after.matches(')').count() <= after.matches('(').count()
    })
}
