//! Where `onExpressionError` and `conditionMode` matter.

use serde_json::Value;

use crate::{
    codes::NoticeCode,
    lenient::Lenient as _,
    schema::{
        ApiType,
        Applies::{self, If},
        Condition, Setting, is_blank,
    },
};

/// The fields of policies' configurations whose failure skips something. A test of the policies keeps it complete.
pub const POLICY_CONDITIONS: &[&str] = &["condition", "responseCondition", "filter"];

pub(super) const EVALUATES_CONDITIONS: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "to steps with a condition or a filter, and to steps on Kafka records",
    remedy: "Remove it, or set it on the step or selector that has the condition.",
    holds: |at| {
        let may_read_records = match at.api_type() {
            Some(ApiType::Kafka) => at
                .ancestor("publish")
                .or(at.ancestor("subscribe"))
                .is_some(),
            other => other.is_none(),
        };
        may_read_records || has_own_condition(at) || is_configured(at, POLICY_CONDITIONS)
    },
});

pub(super) const COULD_SKIP: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "to steps with a condition or a filter, and without `excludeMessagesOnError`",
    remedy: "Remove it.",
    holds: |at| {
        let is_conditional = match at.api_type() {
            // Its `condition` closes the connection in any case.
            Some(ApiType::Kafka) => !is_blank(at.sibling("messageCondition")),
            _ => has_own_condition(at),
        };
        (is_conditional || is_configured(at, POLICY_CONDITIONS))
            && !is_configured(at, &["excludeMessagesOnError"])
    },
});

pub(super) const READS_CLIENT_VALUES: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "to conditions that read a value which can be missing or malformed, and to Kafka filters",
    remedy: "Remove it.",
    holds: |at| {
        let reads = |name: &str| depends_on_client_values(<&str>::of(at.sibling(name)));
        if <&str>::of(at.sibling("policy")) == "kafka-message-filtering" {
            return <&str>::of(at.sibling("onExpressionError")) != "fail"
                && !is_configured(at, &["excludeMessagesOnError"]);
        }
        let is_in_request = at.ancestor("request").or(at.ancestor("response")).is_some();
        let of_step = reads("condition") || (reads("messageCondition") && !is_in_request);
        // No failure skips another step of a Kafka API.
        reads("selectionRule") || (of_step && at.api_type() != Some(ApiType::Kafka))
    },
});

/// Returns `false` if a condition reads nothing that a client can omit or malform. It errs towards `true`.
#[must_use]
pub fn depends_on_client_values(condition: &str) -> bool {
    let marks = [
        "[",
        "T(",
        "#message",
        "#subscription",
        ".attributes",
        ".content",
        "Content",
        ".headers",
        ".params",
        ".pathParams",
        ".remoteAddress",
        ".ssl",
        ".substring",
    ];
    marks.iter().any(|mark| condition.contains(*mark))
}

fn has_own_condition(at: &Setting<'_>) -> bool {
    !is_blank(at.sibling("condition")) || !is_blank(at.sibling("messageCondition"))
}

fn is_configured(at: &Setting<'_>, names: &[&str]) -> bool {
    match at.sibling("configuration") {
        Value::String(text) => {
            serde_json::from_str::<Value>(text).is_ok_and(|parsed| has_any(&parsed, names))
        }
        configuration => has_any(configuration, names),
    }
}

/// Returns whether a field with one of these names has a value, at any depth.
fn has_any(value: &Value, names: &[&str]) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|item| has_any(item, names)),
        Value::Object(fields) => fields.iter().any(|(name, value)| {
            (names.contains(&name.as_str()) && !is_blank(value)) || has_any(value, names)
        }),
        _ => false,
    }
}
