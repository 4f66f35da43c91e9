//! Validation of analytics settings. Source: Gravitee APIM 4.6.

use jiff::{Span, SpanRelativeTo};
use serde_json::Value;

use crate::{
    api::{Api, ApiKind},
    limits,
    read::{JsonCursor, ViolationCollector, is_same_label},
};

/// Logging flags by group.
const SWITCHES: &[(&str, &[&str])] = &[
    ("mode", &["entrypoint", "endpoint"]),
    ("phase", &["request", "response"]),
    (
        "content",
        &[
            "headers",
            "payload",
            "messageHeaders",
            "messagePayload",
            "messageMetadata",
        ],
    ),
];
/// Minimum interval of count sampling, in messages.
const COUNT_MIN: i64 = 10;
/// Maximum sampling probability.
const PROBABILITY_MAX: f64 = 0.5;

pub(super) fn check(root: &JsonCursor<'_>, api: &Api, collector: &ViolationCollector) {
    let Some(analytics) = object(root, "analytics") else {
        return;
    };
    if let Some(logging) = object(&analytics, "logging") {
        check_logging(&logging, api.kind);
    }
    if let Some(tracing) = object(&analytics, "tracing") {
        tracing.flag("enabled", false);
        tracing.flag("verbose", false);
    }
    if let Some(sampling) = object(&analytics, "messageSampling") {
        check_sampling(&sampling, api.kind, collector);
    }
}

/// Returns the field `name` if it is an object. Other types were reported when the document was
/// read.
fn object<'a>(at: &JsonCursor<'a>, name: &str) -> Option<JsonCursor<'a>> {
    at.field(name).filter(|field| field.value().is_object())
}

fn check_logging(logging: &JsonCursor<'_>, kind: ApiKind) {
    logging.text("condition", limits::LONG_TEXT);
    logging.text("messageCondition", limits::LONG_TEXT);
    for (group, names) in SWITCHES {
        let Some(group) = logging.field(group) else {
            continue;
        };
        if group.fields().is_none() {
            continue;
        }
        for name in *names {
            let is_on = group.flag(name, false);
            let is_allowed = match kind {
                ApiKind::Proxy | ApiKind::LlmProxy | ApiKind::McpProxy => {
                    !name.starts_with("message")
                }
                ApiKind::Message => *name != "payload",
                ApiKind::Native => true,
            };
            if let Some(switch) = group.field(name).filter(|_| is_on && !is_allowed) {
                switch.fail(format!("false in an API of type {}", kind.as_str()));
            }
        }
    }
}

/// Returns whether the `value` of a `messageSampling` begins as a duration, but is none. It can be stored, and edges reject it.
#[must_use]
pub fn has_invalid_duration(sampling: &Value) -> bool {
    let value = sampling
        .get("value")
        .and_then(Value::as_str)
        .unwrap_or_default()
        .trim();
    let duration = value
        .parse::<Span>()
        .and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()));
    value.starts_with('P') && duration.is_err()
}

/// Returns whether a message API can run with this `messageSampling`.
pub(crate) fn is_valid_sampling(sampling: &Value) -> bool {
    let collector = ViolationCollector::default();
    check_sampling(
        &JsonCursor::root(sampling, &collector),
        ApiKind::Message,
        &collector,
    );
    sampling.is_object() && !has_invalid_duration(sampling) && collector.finish(()).is_ok()
}

fn check_sampling(sampling: &JsonCursor<'_>, kind: ApiKind, collector: &ViolationCollector) {
    let Some(strategy) = sampling.text("type", limits::NAME) else {
        return;
    };
    if kind.is_proxy() {
        let path = sampling.path_of("type");
        collector.report_text(path, &strategy, "no sampling: a proxy API has no messages");
        return;
    }
    let Some(value) = sampling.field("value") else {
        return;
    };
    let is = |label: &str| is_same_label(label, &strategy);
    let text = match value.value() {
        Value::String(text) => text.trim().to_owned(),
        other => other.to_string(),
    };
    if is("count") {
        if !text.parse::<i64>().is_ok_and(|count| count >= COUNT_MIN) {
            value.fail(format!("a whole number of messages from {COUNT_MIN}"));
        }
    } else if is("probability") {
        let is_probability = |probability: f64| (0.0..=PROBABILITY_MAX).contains(&probability);
        if !text.parse::<f64>().is_ok_and(is_probability) {
            value.fail(format!("a share from 0 to {PROBABILITY_MAX}"));
        }
    } else if is("temporal") {
        if !text.starts_with('P') {
            value.fail("an ISO 8601 duration of at least a second, such as PT1S");
        }
    } else {
        let path = sampling.path_of("type");
        collector.report_text(path, &strategy, "count, probability or temporal");
    }
}
