//! Finds uses of the client address in a deployed definition.

use serde_json::Value;
use tidegate_control_admin_core::definition::text;
use tidegate_model::{lenient::Lenient as _, outline::Part};
use tidegate_policies::{CallerUse, Placement};

/// False for TCP and Kafka APIs, which never read `X-Forwarded-For`.
pub(super) fn is_http(definition: &Value) -> bool {
    let listeners = definition.get("listeners").and_then(Value::as_array);
    let speaks_http = |one: &Value| has_type(one, "http") || has_type(one, "route");
    listeners.is_none_or(|listeners| listeners.iter().any(speaks_http))
}

/// Names the first use of the client address in an API, a shared policy group or the organisation.
pub(super) fn first_use(definition: &Value) -> Option<String> {
    let plans = definition.get("plans").and_then(Value::as_array);
    let plans = || plans.into_iter().flatten();
    let is_keyless = |plan: &Value| {
        plan.get("security")
            .is_some_and(|one| has_type(one, "keyless"))
    };
    let has_keyless = plans().any(is_keyless);
    let mut fields = definition
        .as_object()?
        .iter()
        .filter(|(name, _)| *name != "plans");
    fields
        .find_map(|(_, value)| find(value, has_keyless))
        .or_else(|| plans().find_map(|plan| find(plan, is_keyless(plan))))
}

/// Returns whether an enabled step looks up the location of the address.
pub(super) fn needs_geoip(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(needs_geoip),
        Value::Object(fields) if Part::of(value).is_enabled() => {
            match text(value, "policy").and_then(tidegate_policies::find) {
                Some(policy) => policy.needs_geoip_database(),
                None => fields.values().any(needs_geoip),
            }
        }
        _ => false,
    }
}

/// `is_keyless` is set where anonymous clients are admitted, which limits count by address.
fn find(value: &Value, is_keyless: bool) -> Option<String> {
    match value {
        Value::String(text) => {
            // Scripts may also call `getRemoteAddress()`.
            let reads = text.contains("remoteAddress") || text.contains("RemoteAddress");
            reads.then(|| "request.remoteAddress".to_owned())
        }
        Value::Array(items) => items.iter().find_map(|item| find(item, is_keyless)),
        Value::Object(_) if value.get("enabled") == Some(&Value::Bool(false)) => None,
        Value::Object(fields) => of_step(value, is_keyless)
            .or_else(|| fields.values().find_map(|field| find(field, is_keyless))),
        Value::Null | Value::Bool(_) | Value::Number(_) => None,
    }
}

fn of_step(step: &Value, is_keyless: bool) -> Option<String> {
    let policy = tidegate_policies::find(text(step, "policy")?)?;
    let is_protective = policy.declaration().protection.is_protective();
    let report = policy.check(Part::of(step).configuration, &Placement::default());
    match report.caller {
        _ if report.sends_client_address => Some(policy.name().to_owned()),
        CallerUse::UsesAddress => Some(policy.name().to_owned()),
        CallerUse::NeedsSubscription | CallerUse::UsesSubscription
            if is_keyless && is_protective =>
        {
            Some(format!("{} on a keyless plan", policy.name()))
        }
        _ => None,
    }
}

/// Compares types ignoring case and separators: `KEY_LESS` and `key-less` match `keyless`.
fn has_type(value: &Value, expected: &str) -> bool {
    text(value, "type")
        .is_some_and(|kind| kind.replace(['-', '_'], "").eq_ignore_ascii_case(expected))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn detects_filters_expressions_and_keyless_limits() {
        let flows = |step: Value| json!([{"request": [step]}]);
        let plan =
            |security: &str, flows: Value| json!({"security": {"type": security}, "flows": flows});
        let limit = || flows(json!({"policy": "rate-limit"}));
        let by_key = json!({"policy": "quota", "configuration": {"quota": {"useKeyOnly": true}}});
        let reads = json!({"policy": "mock", "condition": "{#request.remoteAddress == '::1'}"});
        let keyless = || plan("KEY_LESS", json!([]));
        let limited = Some("rate-limit on a keyless plan");
        for (definition, expected) in [
            (
                json!({"steps": [{"policy": "ip-filtering"}]}),
                Some("ip-filtering"),
            ),
            (
                json!({"steps": [{"policy": "ip-filtering", "enabled": false}]}),
                None,
            ),
            (
                json!({"flows": flows(reads)}),
                Some("request.remoteAddress"),
            ),
            (json!({"flows": limit(), "plans": [keyless()]}), limited),
            (json!({"plans": [plan("key-less", limit())]}), limited),
            (
                json!({"plans": [keyless(), plan("api-key", limit())]}),
                None,
            ),
            (json!({"flows": flows(by_key), "plans": [keyless()]}), None),
        ] {
            assert_eq!(first_use(&definition).as_deref(), expected, "{definition}");
        }
    }

    #[test]
    fn detects_a_service_that_gets_an_unverified_address() {
        for (protocol, header, is_found) in [
            ("grpc", "Cookie", true),
            ("http", "X-Real-IP", true),
            ("http", "X-Forwarded-*", true),
            ("http", "X-*", true),
            ("http", "Cookie", false),
            ("forward-auth", "X-Real-IP", false),
        ] {
            let configuration = json!({"protocol": protocol, "http": {"allowedHeaders": [header]}});
            let step = json!({"policy": "external-auth", "configuration": configuration});
            assert_eq!(
                first_use(&json!({"steps": [step]})).is_some(),
                is_found,
                "{step}"
            );
        }
    }

    #[test]
    fn only_http_reads_forwarded_addresses() {
        let api = |kind: &str| json!({"listeners": [{"type": kind}]});
        let definitions = [api("http"), api("kafka"), json!({"steps": []})];
        assert_eq!(definitions.map(|one| is_http(&one)), [true, false, true]);
        assert!(is_http(&api("route")));
    }
}
