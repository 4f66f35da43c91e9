//! Fills in the types and names that a manifest can leave out.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tidegate_model::{
    api::{
        ApiKind, HTTP_GET, HTTP_HEALTH_CHECK, HTTP_POST, HTTP_PROXY, KAFKA, LLM_PROXY,
        ListenerKind, MCP_PROXY, MOCK, MQTT5, NATIVE_KAFKA, RABBITMQ, SOLACE, SSE,
        TCP_HEALTH_CHECK, TCP_PROXY, WEBHOOK, WEBSOCKET,
    },
    is_same_label,
    lenient::Lenient as _,
    limits,
    outline::Part,
    schema::{ApiType, is_blank},
};
use tidegate_policies::Safeguard;

/// How much of its group's name an endpoint without a name gets.
const PREFIX_CHARACTERS_MAX: usize = 128;

/// Returns what an API serves: by its `type`, or else by the first type inside it that tells.
pub(super) fn api_type(spec: &Value) -> ApiType {
    let listeners = items(spec, "listeners");
    let groups = items(spec, "endpointGroups");
    let entrypoints = listeners.iter().flat_map(|one| items(one, "entrypoints"));
    let endpoints = groups.iter().flat_map(|one| items(one, "endpoints"));
    let of_listeners = listeners.iter().find_map(|one| match Part::of(one).kind {
        Some(kind) if is_same_label(kind, "kafka") => Some(ApiType::Kafka),
        Some(kind) => is_same_label(kind, "tcp").then_some(ApiType::Tcp),
        None => (has(one, "hosts") && !has(one, "paths")).then_some(ApiType::Tcp),
    });
    let mut parts = entrypoints.chain(groups).chain(endpoints);
    let implied = of_listeners.or_else(|| parts.find_map(implied_by));
    match Part::of(spec).kind.and_then(ApiKind::parse) {
        None => implied.unwrap_or(ApiType::Http),
        Some(ApiKind::Proxy) if implied == Some(ApiType::Tcp) => ApiType::Tcp,
        Some(ApiKind::Proxy) => ApiType::Http,
        Some(ApiKind::Message) => ApiType::Message,
        Some(ApiKind::Native) => ApiType::Kafka,
        Some(ApiKind::LlmProxy) => ApiType::Llm,
        Some(ApiKind::McpProxy) => ApiType::Mcp,
    }
}

fn implied_by(part: &Value) -> Option<ApiType> {
    Some(match Part::of(part).kind? {
        HTTP_PROXY => ApiType::Http,
        TCP_PROXY => ApiType::Tcp,
        NATIVE_KAFKA => ApiType::Kafka,
        LLM_PROXY => ApiType::Llm,
        MCP_PROXY => ApiType::Mcp,
        HTTP_GET | HTTP_POST | SSE | WEBSOCKET | WEBHOOK | KAFKA | MQTT5 | RABBITMQ | SOLACE
        | MOCK => ApiType::Message,
        _ => return None,
    })
}

/// Completes an API whose short forms are expanded.
pub(super) fn complete_api(spec: &mut Value, api: ApiType) {
    let (kind, protocol, connector) = match api {
        ApiType::Http => (ApiKind::Proxy, "http", Some(HTTP_PROXY)),
        ApiType::Tcp => (ApiKind::Proxy, "tcp", Some(TCP_PROXY)),
        ApiType::Message => (ApiKind::Message, "http", None),
        ApiType::Kafka => (ApiKind::Native, "kafka", Some(NATIVE_KAFKA)),
        ApiType::Llm => (ApiKind::LlmProxy, "http", Some(LLM_PROXY)),
        ApiType::Mcp => (ApiKind::McpProxy, "http", Some(MCP_PROXY)),
    };
    fill(spec, "type", kind.as_str());
    fill(spec, "apiVersion", "1");
    for listener in items_mut(spec, "listeners") {
        if is_route_listener(listener) {
            fill(listener, "type", ListenerKind::Route.as_str());
            continue;
        }
        let is_push = items(listener, "entrypoints")
            .iter()
            .any(|one| Part::of(one).kind == Some(WEBHOOK));
        fill(
            listener,
            "type",
            if is_push { "subscription" } else { protocol },
        );
        if let Some(connector) = connector {
            fill(listener, "entrypoints", json!([{}]));
            for entrypoint in items_mut(listener, "entrypoints") {
                fill(entrypoint, "type", connector);
            }
        }
    }
    complete_groups(items_mut(spec, "endpointGroups"), connector);
    complete_selectors(spec, api);
    for plan in items_mut(spec, "plans") {
        // Keeps the place for the edition's default: the canonical form takes an absent status as `staging`.
        fill(plan, "status", Value::Null);
        complete_selectors(plan, api);
    }
}

/// Returns whether a listener has the type `route`, or implies it.
pub(super) fn is_route_listener(listener: &Value) -> bool {
    match Part::of(listener).kind {
        Some(kind) => is_same_label(kind, ListenerKind::Route.as_str()),
        None => has(listener, "allow") && !has(listener, "paths"),
    }
}

fn complete_groups(groups: &mut [Value], connector: Option<&str>) {
    let name_of = |part: &Value| <&str>::of_field(part.get("name")).to_owned();
    let endpoints = groups.iter().flat_map(|one| items(one, "endpoints"));
    let written: BTreeSet<String> = groups.iter().chain(endpoints).map(name_of).collect();
    let unused = |name: String| {
        if written.contains(&name) {
            format!("{name}-unnamed")
        } else {
            name
        }
    };
    for (index, group) in groups.iter_mut().enumerate() {
        let name = match index {
            0 => "default".to_owned(),
            _ => format!("group-{}", index + 1),
        };
        fill(group, "name", unused(name));
        let of_endpoint = items(group, "endpoints")
            .iter()
            .find(|one| has(one, "type"));
        let typed = if has(group, "type") {
            Some(&*group)
        } else {
            of_endpoint
        };
        // An unknown type is reported where it is written, and not for each endpoint.
        let known = typed.filter(|one| implied_by(one).is_some());
        let kind = json!(known.and_then(|one| Part::of(one).kind).or(connector));
        let prefix: String = name_of(group).chars().take(PREFIX_CHARACTERS_MAX).collect();
        for (index, endpoint) in items_mut(group, "endpoints").iter_mut().enumerate() {
            fill(endpoint, "name", unused(format!("{prefix}-{}", index + 1)));
            fill(endpoint, "type", kind.clone());
            complete_health_check(endpoint);
        }
        fill(group, "type", kind);
        complete_health_check(group);
    }
}

/// Gives the health check of a group or an endpoint the protocol of its owner.
fn complete_health_check(owner: &mut Value) {
    let kind = match Part::of(owner).kind {
        Some(TCP_PROXY) => TCP_HEALTH_CHECK,
        _ => HTTP_HEALTH_CHECK,
    };
    if let Some(check) = owner
        .pointer_mut("/services/healthCheck")
        .filter(|check| !is_blank(check))
    {
        fill(check, "type", kind);
    }
}

/// Gives a type and an operator to the selectors of the flows of an API, a plan or the organisation.
pub(super) fn complete_selectors(owner: &mut Value, api: ApiType) {
    let types = [
        ("path", "http"),
        ("headers", "http"),
        ("channel", "channel"),
        ("operations", "channel"),
        ("entrypoints", "channel"),
        ("condition", "condition"),
    ];
    for flow in items_mut(owner, "flows") {
        for selector in items_mut(flow, "selectors") {
            if let Some((_, kind)) = types.iter().find(|(field, _)| has(selector, field)) {
                fill(selector, "type", *kind);
            } else if api != ApiType::Mcp && has(selector, "methods") {
                fill(selector, "type", "http");
            }
        }
    }
    fill_operators(owner, "SEGMENTS");
}

/// Writes the operator that edges assume into a stored API or organisation, wherever `tidegate/v2` has another default.
pub(super) fn confirm_prefixes(spec: &mut Value) {
    fill_operators(spec, "STARTS_WITH");
    for plan in items_mut(spec, "plans") {
        fill_operators(plan, "STARTS_WITH");
    }
}

/// Fills the operators of the selectors that match whole segments in `tidegate/v2`. A flow that protects keeps its prefix, so
/// that `/admin` still covers `/admin.json`. So does a regular expression, which says itself where it ends.
fn fill_operators(owner: &mut Value, operator: &str) {
    let is_plain = |path: &str| {
        let is_literal = |letter: char| letter.is_alphanumeric() || "/-_~:.%@".contains(letter);
        !path.trim_matches('/').is_empty() && path.chars().all(is_literal)
    };
    for flow in items_mut(owner, "flows") {
        if has_safeguard(flow) {
            continue;
        }
        for selector in items_mut(flow, "selectors") {
            for (path, field) in [("path", "pathOperator"), ("channel", "channelOperator")] {
                if is_plain(<&str>::of_field(selector.get(path))) {
                    fill(selector, field, operator);
                }
            }
        }
    }
}

fn has_safeguard(flow: &Value) -> bool {
    let phases = ["request", "response", "publish", "subscribe"];
    let mut steps = phases.into_iter().flat_map(|phase| items(flow, phase));
    steps.any(|step| {
        let policy = <&str>::of_field(step.get("policy"));
        Safeguard::of_policy(policy, &step["configuration"]) != Safeguard::None
    })
}

pub(super) fn has(object: &Value, name: &str) -> bool {
    !object[name].is_null()
}

/// Sets a field that is absent or null.
pub(super) fn fill(object: &mut Value, name: &str, value: impl Into<Value>) {
    if !has(object, name)
        && let Value::Object(fields) = object
    {
        fields.insert(name.to_owned(), value.into());
    }
}

pub(crate) fn take(object: &mut Value, name: &str) -> Option<Value> {
    object.as_object_mut()?.shift_remove(name)
}

pub(super) fn items<'a>(object: &'a Value, name: &str) -> &'a [Value] {
    <&[Value]>::of_field(object.get(name))
}

/// Returns the items of a list, unless it is too long to be valid. No list can be longer than that of flows.
pub(crate) fn items_mut<'a>(object: &'a mut Value, name: &str) -> &'a mut [Value] {
    let items = object.get_mut(name).and_then(Value::as_array_mut);
    items
        .filter(|items| items.len() <= limits::FLOWS)
        .map(Vec::as_mut_slice)
        .unwrap_or_default()
}
