use std::time::Duration;

use serde_json::{Value, json};

use super::*;

fn paths(spec: &Value) -> Vec<String> {
    let violations = (ALERT.validate)(spec).into_iter();
    violations.map(|found| found.path).collect()
}

#[test]
fn condition_has_defaults_and_reads_as_words() {
    for (condition, words) in [
        (
            json!({"type": "ERROR_RATE", "above": 0.5, "statuses": ["5XX", 429]}),
            "error rate (status 5xx, 429) above 0.5 % in 5m",
        ),
        (
            json!({"type": "latency", "above": "250", "window": "90s"}),
            "p95 latency above 250 ms in 1m30s",
        ),
        (
            json!({"type": "REQUEST_COUNT", "above": 90, "below": 10, "window": "1h"}),
            "request count below 10 or above 90 in 1h",
        ),
        (json!({"type": "no-traffic"}), "no traffic in 5m"),
        (
            json!({"type": "QUOTA_USAGE", "above": 80}),
            "quota usage above 80 %",
        ),
    ] {
        let spec =
            json!({"condition": condition, "dampening": {"for": "1h 30m", "resolveAfter": 0}});
        let alert = Alert::read(&spec).unwrap();
        assert_eq!(alert.condition.to_string(), words);
        assert_eq!((alert.enabled, alert.severity), (true, Severity::Warning));
        assert_eq!(alert.dampening.fire_after, Duration::from_secs(5400));
    }
}

#[test]
fn violations_of_a_condition_name_the_field() {
    for (kind, mut condition, field) in [
        ("BURNING", json!({}), "type"),
        ("ERROR_RATE", json!({}), "above"),
        ("ERROR_RATE", json!({"above": 100}), "above"),
        ("ERROR_RATE", json!({"above": "NaN"}), "above"),
        ("ERROR_RATE", json!({"above": 5, "below": 1}), "below"),
        (
            "ERROR_RATE",
            json!({"above": 5, "statuses": [500, "6xx"]}),
            "statuses[1]",
        ),
        ("LATENCY", json!({"above": "1s"}), "above"),
        (
            "LATENCY",
            json!({"above": 1, "percentile": 99.9}),
            "percentile",
        ),
        ("REQUEST_COUNT", json!({"below": ""}), "above"),
        ("REQUEST_COUNT", json!({"below": 0}), "below"),
        ("REQUEST_COUNT", json!({"above": 5, "below": 6}), "below"),
        ("NO_TRAFFIC", json!({"window": 300}), "window"),
        ("NO_TRAFFIC", json!({"window": "15s"}), "window"),
        ("NO_TRAFFIC", json!({"window": "2h"}), "window"),
        ("NO_TRAFFIC", json!({"window": "10ms"}), "window"),
        ("ENDPOINT_DOWN", json!({"window": "1m"}), "window"),
    ] {
        condition["type"] = kind.into();
        let spec = json!({"condition": condition});
        assert_eq!(paths(&spec), [format!("condition.{field}")], "{spec}");
    }
}

#[test]
fn other_violations_name_the_field() {
    assert_eq!(paths(&json!({})), ["condition"]);
    for (mut spec, path) in [
        (json!({"api": "orders"}), "api"),
        (json!({"severity": "FATAL"}), "severity"),
        (json!({"dampening": {"for": "25h"}}), "dampening.for"),
        (json!({"dampening": {"after": "1m"}}), "dampening.after"),
        (json!({"notifiers": "oncall"}), "notifiers"),
        (json!({"notifier": []}), "notifier"),
    ] {
        spec["condition"] = json!({"type": "EDGE_OFFLINE"});
        assert_eq!(paths(&spec), [path], "{spec}");
    }
}
