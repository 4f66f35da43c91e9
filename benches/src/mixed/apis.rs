//! The APIs of the mixed traffic. None is configured like an API of the timed workloads.

use std::net::SocketAddr;

use serde_json::{Value, json};
use tidegate_testkit::kafka::NativeApi;

use crate::http::{HttpApi, Issuer, definition, jwt_security};

/// Ports of the Kafka APIs without and with authentication.
pub(super) const OPEN_PORT: u16 = 9092;
pub(super) const GOVERNED_PORT: u16 = 19092;

/// Returns all definitions. Those of two revisions differ, so that each is deployed again.
pub(super) fn definitions(
    upstream: SocketAddr,
    broker: SocketAddr,
    issuer: &Issuer,
    revision: u32,
) -> anyhow::Result<Vec<Value>> {
    let keyless = json!({"type": "key-less"});
    let mut all = vec![
        definition("assets", upstream, &keyless, &json!([])),
        shop(upstream),
        accounts(upstream, issuer)?,
        events(broker),
    ];
    for api in kafka_apis(broker) {
        all.push(serde_json::from_str(&api.definition())?);
    }
    for api in &mut all {
        api["spec"]["properties"] = json!([{"key": "revision", "value": revision.to_string()}]);
    }
    Ok(all)
}

fn step(policy: &str, configuration: &Value) -> Value {
    json!({"policy": policy, "configuration": configuration})
}

fn headers(name: &str, value: &str) -> Value {
    step(
        "transform-headers",
        &json!({"addHeaders": [{"name": name, "value": value}], "removeHeaders": ["X-Debug"]}),
    )
}

fn limit(requests: u32, seconds: u32) -> Value {
    let rate = json!({"limit": requests, "periodTime": seconds, "periodTimeUnit": "SECONDS"});
    step("rate-limit", &json!({"rate": rate}))
}

fn flow(path: &str, methods: &[&str], request: &[Value]) -> Value {
    let selector =
        json!({"type": "http", "path": path, "pathOperator": "STARTS_WITH", "methods": methods});
    json!({"name": path, "selectors": [selector], "request": request})
}

/// API keys, and flows by path and method.
fn shop(upstream: SocketAddr) -> Value {
    let schema = json!({"type": "object", "required": ["total"], "properties": {"total": {"type": "number"}}});
    let query = json!({"addQueryParameters": [{"name": "source", "value": "gateway"}], "removeQueryParameters": ["debug"]});
    let flows = json!([
        {"name": "all", "request": [limit(5_000_000, 10), headers("X-Channel", "partners")]},
        flow("/search", &["GET"], &[step("transform-queryparams", &query)]),
        flow("/orders", &["POST", "PUT"], &[
            step("request-content-limit", &json!({"limit": 100_000})),
            step("json-validation", &json!({"schema": schema.to_string()})),
        ]),
        flow("/status", &["GET"], &[step("mock", &json!({"status": "200", "content": "{\"path\": \"{#request.pathInfo}\"}"}))]),
    ]);
    definition("shop", upstream, &json!({"type": "api-key"}), &flows)
}

/// Tokens, a quota, expressions, CORS and path mappings.
fn accounts(upstream: SocketAddr, issuer: &Issuer) -> anyhow::Result<Value> {
    let quota = json!({"addHeaders": true, "quota": {"limit": 1_000_000_000, "periodTime": 1, "periodTimeUnit": "DAYS"}});
    let mut for_browsers = headers("X-Language", "{#request.headers['Accept-Language'][0]}");
    for_browsers["condition"] = json!("{#request.headers['Accept-Language'] != null}");
    let flows = json!([{
        "name": "all",
        "request": [step("quota", &quota), headers("X-User", "{#context.attributes['user']}"), for_browsers],
        "response": [headers("Cache-Control", "no-store")],
    }]);
    let mut api = HttpApi::proxy("accounts", upstream, &jwt_security(issuer)?, &flows);
    let listener = &mut api.listeners[0];
    listener.path_mappings = vec!["/users/:id"];
    listener.cors = Some(
        json!({"enabled": true, "allowOrigin": ["https://shop.example.com"], "allowMethods": ["GET"]}),
    );
    Ok(api.manifest())
}

/// A message API on Kafka. The mock broker has no groups, which the other levels of `qos` need.
fn events(broker: SocketAddr) -> Value {
    let side = json!({"enabled": true, "topics": ["events"]});
    let filter = step(
        "message-filtering",
        &json!({"filter": "{#jsonPath(#message.content, '$.total') > 100}"}),
    );
    json!({
        "apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "events"},
        "spec": {
            "type": "message", "apiVersion": "1.0",
            "listeners": [{"type": "http", "paths": [{"path": "/events"}], "entrypoints": [
                {"type": "http-post"}, {"type": "sse", "qos": "none"}, {"type": "http-get", "qos": "none"},
            ]}, {"type": "subscription", "entrypoints": [{"type": "webhook", "qos": "none"}]}],
            "endpointGroups": [{
                "name": "default", "type": "kafka", "sharedConfiguration": {"consumer": side, "producer": side},
                "endpoints": [{"name": "broker", "type": "kafka", "inheritConfiguration": true, "configuration": {"bootstrapServers": broker.to_string()}}],
            }],
            "flows": [{"name": "large orders", "publish": [filter]}],
            "plans": [
                {"name": "Free", "security": {"type": "key-less"}, "status": "published"},
                {"name": "Push", "mode": "push", "status": "published"},
            ],
        },
    })
}

fn kafka_apis(broker: SocketAddr) -> [NativeApi<'static>; 2] {
    let topics = json!({"type": "TOPIC", "resourcePatternType": "ANY", "operations": ["READ", "WRITE", "DESCRIBE"]});
    let quota = json!({"limit": {"value": 50_000, "unit": "MEGABYTES"}});
    let governed = NativeApi {
        port: Some(GOVERNED_PORT),
        plan: "api-key",
        interact: vec![
            (
                "kafka-acl",
                json!({"authorizations": [{"resources": [topics]}]}),
            ),
            (
                "kafka-topic-mapping",
                json!({"mappings": [
                    {"client": "clicks", "broker": "partner.clicks"},
                    {"client": "views-*", "broker": "partner.views-*"},
                ]}),
            ),
        ],
        publish: vec![("kafka-quota", quota.clone())],
        subscribe: vec![("kafka-quota", quota)],
        ..NativeApi::open("partners", broker.to_string())
    };
    [NativeApi::open("internal", broker.to_string()), governed]
}
