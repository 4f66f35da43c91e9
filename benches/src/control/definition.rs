//! Definitions of APIs to fill a control plane with.

use serde_json::json;

/// Returns an API with an API key plan. `version` makes it differ from earlier ones; only edges
/// with one of `tags` receive it.
pub(crate) fn api(number: usize, version: &str, tags: &[&str]) -> Vec<u8> {
    json!({
        "id": format!("api-{number}"),
        "name": format!("API {number}"),
        "description": format!("Measures the control plane, version {version}"),
        "apiVersion": version,
        "definitionVersion": "4.0.0",
        "type": "proxy",
        "tags": tags,
        "listeners": [{
            "type": "http",
            "paths": [{"path": format!("/bench/{number}")}],
            "entrypoints": [{"type": "http-proxy"}],
        }],
        "endpointGroups": [{
            "name": "default",
            "type": "http-proxy",
            "endpoints": [{
                "name": "first",
                "type": "http-proxy",
                "configuration": {"target": "http://127.0.0.1:9"},
            }],
        }],
        "plans": [{
            "id": format!("plan-{number}"),
            "name": "Keys",
            "status": "published",
            "security": {"type": "api-key"},
        }],
        "flows": [{
            "name": "headers",
            "request": [{
                "name": "header",
                "policy": "transform-headers",
                "configuration": {"addHeaders": [{"name": "X-Api", "value": number.to_string()}]},
            }],
        }],
    })
    .to_string()
    .into_bytes()
}
