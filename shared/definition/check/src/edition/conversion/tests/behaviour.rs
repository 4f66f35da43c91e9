//! Describes what edges read of an API. It uses their parsers, and knows nothing of the marks of editions.

use std::fmt::Debug;

use serde_json::{Value, from_value, json};
use tidegate_model::{
    Api,
    api::{
        ApiKind, Endpoint, EndpointGroup, Flow, Listener, LoadBalancer, Step, WEBHOOK,
        is_http_connector,
    },
};
use tidegate_policies::{
    find,
    limits::{quota::QuotaConfig, rate_limit::RateLimitConfig, spike_arrest::SpikeArrestConfig},
    routing::{cache::CacheConfig, mock::MockConfig},
    transformation::{html_json::HtmlJsonConfig, transform_headers::TransformHeadersConfig},
};

/// Returns lines that are equal for two definitions that behave alike.
pub(super) fn behaviour(canonical: &Value) -> Vec<String> {
    let mut api = Api::from_canonical(canonical).unwrap();
    let mut lines = vec![show(&api.mcp()), show(&api.llm_entrypoint())];
    let is_tcp = matches!(api.listeners[..], [Listener::Tcp(_)]);
    for group in api
        .endpoint_groups
        .drain(..)
        .take(if is_tcp { 1 } else { usize::MAX })
    {
        lines.push(show(&(
            &group.name,
            &group.kind,
            group.load_balancer,
            &group.balancer_options,
            &group.services.discovery,
        )));
        lines.extend(group.endpoints.iter().map(|one| endpoint(one, &group)));
    }
    for listener in &mut api.listeners {
        let entrypoints = match listener {
            Listener::Http(one) => &mut one.entrypoints,
            Listener::Subscription(one) => &mut one.entrypoints,
            Listener::Tcp(one) => &mut one.entrypoints,
            Listener::Kafka(one) => &mut one.entrypoints,
            Listener::Route(_) => continue,
        };
        for one in entrypoints {
            one.configuration = match api.kind {
                ApiKind::Message if one.kind == WEBHOOK => show(&one.webhook_options("")).into(),
                ApiKind::Message => show(&one.message_configuration("")).into(),
                _ => Value::Null,
            };
        }
    }
    let is_http = api.runs_organization_flows();
    api.failover = api.failover.take().filter(|one| one.enabled && is_http);
    for plan in &mut api.plans {
        plan.paths = plan.restricted_paths().cloned();
    }
    let of_plans = api.plans.iter_mut().map(|plan| &mut plan.flows);
    for flows in of_plans.chain([&mut api.flows]) {
        lines.push("flows".to_owned());
        for one in flows.drain(..).filter(|_| !is_tcp) {
            flow(&one, &mut lines);
        }
    }
    lines.extend(api.properties.iter().map(|one| one.value.clone()));
    lines.extend(format!("{api:#?}").lines().map(str::to_owned));
    // Equal limits without a key share a counter, and an export gives that counter a name.
    let unnamed = |line: String| line.replace(r#"key: Some(\"shared\")"#, "key: None");
    lines.into_iter().map(unnamed).collect()
}

fn show(value: &dyn Debug) -> String {
    format!("{value:?}")
}

fn endpoint(one: &Endpoint, group: &EndpointGroup) -> String {
    // Parsed values name their paths, which depend on the inheritance.
    let one = Endpoint {
        inherit_configuration: false,
        shared_configuration_override: one.effective_shared_configuration(group).clone(),
        ..one.clone()
    };
    let connection = match one.kind.as_str() {
        "llm-proxy" => show(&(one.http_configuration(group), one.llm_configuration(group))),
        "tcp-proxy" => show(&one.tcp_configuration(group)),
        "native-kafka" => show(&one.kafka_configuration(group)),
        kind if is_http_connector(kind) => show(&one.http_configuration(group)),
        _ => show(&one.message_configuration(group, "", 0)),
    };
    let is_weighted = !matches!(
        group.load_balancer,
        LoadBalancer::RoundRobin | LoadBalancer::Random
    );
    let check = one.health_check(group).map(|check| {
        (
            check.http_health_check().ok(),
            check.tcp_health_check().ok(),
        )
    });
    show(&(
        &one.name,
        is_weighted.then_some(one.weight),
        one.secondary,
        &one.tenants,
        connection,
        check,
    ))
}

fn flow(flow: &Flow, lines: &mut Vec<String>) {
    lines.push(show(&(&flow.id, flow.enabled, &flow.selectors)));
    for (phase, steps) in flow.phases() {
        for step in steps {
            let phases = find(&step.policy).map(|policy| policy.declaration().phases);
            if phases.is_none_or(|all| all.iter().any(|own| own.flow_field() == phase)) {
                let read = Step {
                    configuration: configuration(step).into(),
                    message_condition: step
                        .message_condition
                        .clone()
                        .filter(|_| matches!(phase, "publish" | "subscribe")),
                    ..step.clone()
                };
                lines.push(show(&(phase, read)));
            }
        }
    }
}

fn configuration(step: &Step) -> String {
    let mut value = step.configuration.clone();
    if value["onUnreachable"].is_null() {
        let blocks = value["errorStrategy"] == "BLOCK_ON_INTERNAL_ERROR";
        value["onUnreachable"] = json!(if blocks { "closed" } else { "open" });
    }
    macro_rules! parsed {
        ($config:ty) => {
            from_value::<$config>(value.clone())
                .ok()
                .map(|one| show(&one))
        };
    }
    let parsed = match step.policy.as_str() {
        "rate-limit" => parsed!(RateLimitConfig),
        "quota" => parsed!(QuotaConfig),
        "spike-arrest" => parsed!(SpikeArrestConfig),
        "cache" => parsed!(CacheConfig),
        "mock" => parsed!(MockConfig),
        "html-json" => parsed!(HtmlJsonConfig),
        "transform-headers" => parsed!(TransformHeadersConfig),
        _ => None,
    };
    parsed.unwrap_or_else(|| declared_fields(&step.policy, value))
}

fn declared_fields(policy: &str, mut value: Value) -> String {
    if let Some(schema) = find(policy).map(|policy| policy.schema()) {
        value.as_object_mut().unwrap().retain(|name, value| {
            let field = schema["properties"].get(name);
            field.is_some_and(|field| field["default"] != *value)
        });
    }
    value.sort_all_objects();
    value.to_string()
}
