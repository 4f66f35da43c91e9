//! Services: health checks, discovery and dynamic properties.

use serde_json::{Value, json};

use super::{
    conversion::Conversion,
    fields::{JsonObject, is_empty, move_field, take},
};
use crate::{
    api::CONSUL_DISCOVERY,
    read::{field_path, is_same_label},
};

/// The health check of version 4.
const HEALTH_CHECK: &str = "http-health-check";
/// Old names of Consul, the only discovery provider that both versions support.
const CONSUL: &[&str] = &["consul", "consul-service-discovery"];
/// Consecutive successes or failures that change an endpoint's health; not configurable in the old
/// format.
const THRESHOLD: u32 = 2;

/// The services of the root, which apply to every endpoint group.
#[derive(Default)]
pub(super) struct RootServices {
    health_check: Option<JsonObject>,
    discovery: Option<JsonObject>,
    dynamic_property: Option<(String, JsonObject)>,
}

impl RootServices {
    /// Takes `services` out of the root.
    pub(super) fn take(old: &mut JsonObject, conversion: &mut Conversion) -> Self {
        let path = "services";
        let Some(mut services) = conversion.take_object(old, &[path], "") else {
            return Self::default();
        };
        let health_check = conversion
            .take_object(&mut services, &["health-check", "healthCheck"], path)
            .map(|check| health_check(check, "services.health-check", conversion));
        let discovery = discovery(&mut services, path, conversion);
        let names = ["dynamic-property", "dynamicProperty"];
        let dynamic_property = conversion
            .take_object(&mut services, &names, path)
            .map(|service| (field_path(path, names[0]), service));
        conversion.report_dropped(&services, path);
        Self {
            health_check,
            discovery,
            dynamic_property,
        }
    }

    /// Returns `true` if endpoints are health-checked by default.
    pub(super) fn has_health_check(&self) -> bool {
        self.health_check.is_some()
    }

    /// The services of a group: its own, else those of the root.
    pub(super) fn for_group(
        &self,
        group: &mut JsonObject,
        path: &str,
        conversion: &mut Conversion,
    ) -> JsonObject {
        let mut own = conversion
            .take_object(group, &["services"], path)
            .unwrap_or_default();
        let path = field_path(path, "services");
        let check = conversion
            .take_object(&mut own, &["health-check", "healthCheck"], &path)
            .map(|check| health_check(check, &field_path(&path, "health-check"), conversion));
        let discovery = discovery(&mut own, &path, conversion);
        conversion.report_dropped(&own, &path);
        let mut new = JsonObject::new();
        for (name, own, inherited) in [
            ("healthCheck", check, &self.health_check),
            ("discovery", discovery, &self.discovery),
        ] {
            let inherited = || Some(conversion.copy(inherited.as_ref()?, &path));
            if let Some(service) = own.or_else(inherited) {
                new.insert(name.to_owned(), Value::Object(service));
            }
        }
        // A group with endpoints can run without an unknown provider. Other groups keep it, so that
        // deployment reports it.
        let has_endpoints = group
            .get("endpoints")
            .is_some_and(|list| list.get(0).is_some());
        if has_endpoints
            && let Some(provider) = new
                .get("discovery")
                .and_then(|found| found["type"].as_str())
            && provider != CONSUL_DISCOVERY
        {
            report_dropped_discovery(provider, field_path(&path, "discovery"), conversion);
            new.shift_remove("discovery");
        }
        new
    }

    /// Writes the service that fills properties.
    pub(super) fn dynamic_property(&self, new: &mut JsonObject, conversion: &mut Conversion) {
        let Some((path, service)) = &self.dynamic_property else {
            return;
        };
        if let Some(service) = dynamic_property(service.clone(), path, conversion) {
            new.insert("services".to_owned(), json!({"dynamicProperty": service}));
        }
    }
}

/// Converts a health check: one request, with its response assertions combined into one expression.
pub(super) fn health_check(
    mut old: JsonObject,
    path: &str,
    conversion: &mut Conversion,
) -> JsonObject {
    let enabled = take(&mut old, &["enabled"]).unwrap_or(Value::Bool(true));
    let mut configuration = JsonObject::new();
    if let Some(schedule) = schedule(&mut old, path, conversion) {
        configuration.insert("schedule".to_owned(), schedule);
    }
    let steps = conversion.take_objects(&mut old, &["steps"], path);
    if steps.len() > 1 {
        let message = "only the first step is kept: a v4 health check is one request";
        conversion.notice(field_path(path, "steps"), message);
    }
    if let Some((path, mut step)) = steps.into_iter().next() {
        if let Some(request) = conversion.take_object(&mut step, &["request"], &path) {
            check_request(
                request,
                &field_path(&path, "request"),
                &mut configuration,
                conversion,
            );
        }
        if let Some(response) = conversion.take_object(&mut step, &["response"], &path) {
            let path = field_path(&path, "response");
            check_response(response, &path, &mut configuration, conversion);
        }
        step.shift_remove("name");
        conversion.report_dropped(&step, &path);
    }
    configuration.insert("successThreshold".to_owned(), json!(THRESHOLD));
    configuration.insert("failureThreshold".to_owned(), json!(THRESHOLD));
    old.shift_remove("inherit");
    conversion.report_dropped(&old, path);
    service(HEALTH_CHECK, enabled, Value::Object(configuration))
}

fn service(kind: &str, enabled: Value, configuration: Value) -> JsonObject {
    JsonObject::from_iter([
        ("type".to_owned(), json!(kind)),
        ("enabled".to_owned(), enabled),
        ("configuration".to_owned(), configuration),
    ])
}

fn check_request(
    mut request: JsonObject,
    path: &str,
    configuration: &mut JsonObject,
    conversion: &mut Conversion,
) {
    move_field(&mut request, &["method"], configuration, "method");
    move_field(&mut request, &["path", "uri"], configuration, "target");
    move_field(&mut request, &["headers"], configuration, "headers");
    move_field(&mut request, &["body"], configuration, "body");
    let from_root = take(&mut request, &["fromRoot", "from_root"]);
    configuration.insert(
        "overrideEndpointPath".to_owned(),
        from_root.unwrap_or(Value::Bool(false)),
    );
    conversion.report_dropped(&request, path);
}

fn check_response(
    mut response: JsonObject,
    path: &str,
    configuration: &mut JsonObject,
    conversion: &mut Conversion,
) {
    let assertions: Vec<String> = take(&mut response, &["assertions"])
        .as_ref()
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .map(|text| without_braces(text).to_owned())
        .filter(|text| !text.is_empty())
        .collect();
    let assertion = match assertions.as_slice() {
        [] => None,
        [one] => Some(format!("{{{one}}}")),
        many => {
            let parts: Vec<String> = many.iter().map(|part| format!("({part})")).collect();
            Some(format!("{{{}}}", parts.join(" && ")))
        }
    };
    if let Some(assertion) = assertion {
        configuration.insert("assertion".to_owned(), json!(assertion));
    }
    conversion.report_dropped(&response, path);
}

/// Strips the enclosing braces of an assertion, if any.
fn without_braces(text: &str) -> &str {
    let text = text.trim();
    let inner = text.strip_circumfix('{', '}');
    // The outer braces of `{#a} and {#b}` are not a pair.
    inner
        .filter(|inner| {
            let opens = |close| inner.find('{').is_some_and(|open| open < close);
            inner.find('}').is_none_or(opens)
        })
        .unwrap_or(text)
        .trim()
}

fn discovery(
    services: &mut JsonObject,
    path: &str,
    conversion: &mut Conversion,
) -> Option<JsonObject> {
    let mut old = conversion.take_object(services, &["discovery"], path)?;
    let path = field_path(path, "discovery");
    let enabled = take(&mut old, &["enabled"]).unwrap_or(Value::Bool(true));
    let provider = take(&mut old, &["provider"]);
    let configuration = take(&mut old, &["configuration"]).unwrap_or_else(|| json!({}));
    conversion.report_dropped(&old, &path);
    let name = provider
        .as_ref()
        .and_then(Value::as_str)
        .unwrap_or_default();
    if CONSUL.iter().any(|known| is_same_label(known, name)) {
        let configuration = consul(configuration, &path, conversion);
        return Some(service(CONSUL_DISCOVERY, enabled, configuration));
    }
    if enabled == true && !name.is_empty() {
        return Some(service(name, enabled, configuration));
    }
    if !is_empty(&enabled) || !name.is_empty() {
        report_dropped_discovery(name, path, conversion);
    }
    None
}

fn report_dropped_discovery(provider: &str, path: String, conversion: &mut Conversion) {
    let message = format!("discovery by {provider:?} has no counterpart in v4 and is left out");
    conversion.notice(path, message);
}

/// Converts Consul options. Certificate stores move to `ssl`; without a trust store, the old
/// version did not verify the certificate.
fn consul(configuration: Value, path: &str, conversion: &mut Conversion) -> Value {
    let mut options = match configuration {
        Value::Object(options) => options,
        other => return other,
    };
    let mut ssl = JsonObject::new();
    for name in ["trustStore", "keyStore"] {
        let mut store = JsonObject::new();
        for (old, new) in [
            ("Type", "type"),
            ("Path", "path"),
            ("Content", "content"),
            ("Password", "password"),
        ] {
            move_field(&mut options, &[&format!("{name}{old}")], &mut store, new);
        }
        if store.get("type").is_some_and(|kind| kind != "NONE") {
            ssl.insert(name.to_owned(), Value::Object(store));
        }
    }
    let url = options.get("url").and_then(Value::as_str);
    if url.is_some_and(|url| url.starts_with("https://")) && !ssl.contains_key("trustStore") {
        let message = "Consul's certificate is now verified; its CA can be set in ssl.trustStore";
        conversion.notice(field_path(path, "configuration"), message);
    }
    if !ssl.is_empty() {
        options.insert("ssl".to_owned(), Value::Object(ssl));
    }
    Value::Object(options)
}

fn dynamic_property(mut old: JsonObject, path: &str, conversion: &mut Conversion) -> Option<Value> {
    let enabled = take(&mut old, &["enabled"]).unwrap_or(Value::Bool(true));
    let provider = take(&mut old, &["provider"]);
    let provider = provider.as_ref().and_then(Value::as_str).unwrap_or("HTTP");
    if !is_same_label(provider, "http") {
        let message = format!("properties from {provider:?} have no counterpart and are left out");
        conversion.notice(path, message);
        return None;
    }
    let mut configuration = JsonObject::new();
    if let Some(schedule) = schedule(&mut old, path, conversion) {
        configuration.insert("schedule".to_owned(), schedule);
    }
    let mut own = conversion
        .take_object(&mut old, &["configuration"], path)
        .unwrap_or_default();
    for (from, to) in [
        ("method", "method"),
        ("url", "url"),
        ("headers", "headers"),
        ("body", "body"),
        ("specification", "transformation"),
        ("useSystemProxy", "systemProxy"),
    ] {
        move_field(&mut own, &[from], &mut configuration, to);
    }
    configuration
        .entry("method")
        .or_insert_with(|| json!("GET"));
    conversion.report_dropped(&own, &field_path(path, "configuration"));
    conversion.report_dropped(&old, path);
    Some(
        json!({"type": "http-dynamic-properties", "enabled": enabled, "configuration": configuration}),
    )
}

/// Converts a service's schedule to six cron fields. The oldest definitions use
/// `trigger: {rate, unit}`.
fn schedule(old: &mut JsonObject, path: &str, conversion: &mut Conversion) -> Option<Value> {
    let trigger = conversion.take_object(old, &["trigger"], path);
    if let Some(schedule) = take(old, &["schedule"]) {
        return Some(schedule);
    }
    let mut trigger = trigger?;
    let path = field_path(path, "trigger");
    let rate = take(&mut trigger, &["rate"]).and_then(|rate| rate.as_u64());
    let unit = take(&mut trigger, &["unit"]);
    let unit = unit.as_ref().and_then(Value::as_str).unwrap_or("SECONDS");
    let schedule = rate.and_then(|rate| every(rate, unit));
    if schedule.is_none() {
        conversion.notice(
            path,
            "a trigger that cannot be converted to a schedule is left out",
        );
    }
    schedule.map(Value::String)
}

/// A schedule that runs every `rate` units, if the rate divides the next larger unit.
pub(super) fn every(rate: u64, unit: &str) -> Option<String> {
    let field = |whole: u64| match rate {
        1 => Some("*".to_owned()),
        rate if rate > 1 && rate < whole && whole.is_multiple_of(rate) => Some(format!("*/{rate}")),
        _ => None,
    };
    if is_same_label(unit, "seconds") {
        if rate > 0 && rate.is_multiple_of(60) {
            return every(rate / 60, "minutes");
        }
        return Some(format!("{} * * * * *", field(60)?));
    }
    if is_same_label(unit, "minutes") {
        if rate > 0 && rate.is_multiple_of(60) {
            return every(rate / 60, "hours");
        }
        return Some(format!("0 {} * * * *", field(60)?));
    }
    if is_same_label(unit, "hours") {
        return Some(format!("0 0 {} * * *", field(24)?));
    }
    None
}
