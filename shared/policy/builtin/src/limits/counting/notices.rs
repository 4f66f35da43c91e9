//! Warnings about limits that do not hold as their author may expect.

use serde::Deserialize;
use serde_json::Value;
use tidegate_model::Notice;

use super::{ErrorStrategy, OnUnreachable, SharingMode};
use crate::configuration::normalized;

/// Policies that reject requests beyond a limit.
const POLICIES: [&str; 4] = [
    "rate-limit",
    "quota",
    "spike-arrest",
    "policy-graphql-ratelimit",
];

/// The fields that all of them share.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Fields {
    mode: Option<SharingMode>,
    on_unreachable: Option<OnUnreachable>,
    error_strategy: Option<ErrorStrategy>,
}

/// Warns about mode `exact` in a step that fails open when the counter's owner is slow or
/// unreachable.
pub(crate) fn exact_but_open(policy: &str, configuration: &Value, path: &str) -> Option<Notice> {
    if !POLICIES.contains(&policy) {
        return None;
    }
    let fields = Fields::deserialize(&*normalized(configuration).ok()?).ok()?;
    let chosen = OnUnreachable::resolve(
        fields.on_unreachable,
        fields.error_strategy.unwrap_or_default(),
    );
    let message = "mode exact with onUnreachable: open (the default) admits requests beyond the limit whenever the \
                   control plane does not respond within 250 ms; set onUnreachable: closed for a limit that always holds";
    (fields.mode == Some(SharingMode::Exact) && chosen == OnUnreachable::Open)
        .then(|| Notice::new("exact-but-open", format!("{path}.onUnreachable"), message))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn exact_is_reported_whenever_it_fails_open() {
        for (policy, configuration, is_reported) in [
            ("quota", json!({"mode": "exact"}), true),
            (
                "rate-limit",
                json!({"mode": "exact", "onUnreachable": "open"}),
                true,
            ),
            ("spike-arrest", json!(r#"{"mode": "exact"}"#), true),
            (
                "quota",
                json!({"mode": "exact", "onUnreachable": "closed"}),
                false,
            ),
            (
                "quota",
                json!({"mode": "exact", "errorStrategy": "BLOCK_ON_INTERNAL_ERROR"}),
                false,
            ),
            ("quota", json!({"mode": "lease"}), false),
            ("mock", json!({"mode": "exact"}), false),
        ] {
            let notice = exact_but_open(policy, &configuration, "here");
            assert_eq!(notice.is_some(), is_reported, "{policy} {configuration}");
        }
    }
}
