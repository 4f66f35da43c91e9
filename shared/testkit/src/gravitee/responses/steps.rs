//! Steps, and the v2 flow that APIs and the organisation share.

use serde_json::{Value, json};

pub(super) fn step(policy: &str, configuration: &Value) -> Value {
    json!({"name": policy, "enabled": true, "policy": policy, "configuration": configuration})
}

pub(super) fn add_header(name: &str, value: &str) -> Value {
    let headers = json!([{"name": name, "value": value}]);
    step(
        "transform-headers",
        &json!({"scope": "REQUEST", "addHeaders": headers}),
    )
}

pub(super) fn groovy() -> Value {
    let script = "request.headers.'X-Audit' = 'yes'";
    step(
        "groovy",
        &json!({"scope": "REQUEST", "onRequestScript": script}),
    )
}

pub(super) fn flow_v2(steps: &[Value]) -> Value {
    json!({
        "name": "All", "enabled": true, "path-operator": {"path": "/", "operator": "STARTS_WITH"},
        "condition": "", "consumers": [], "methods": [], "pre": steps, "post": [],
    })
}
