//! Makes limits state their counters where these are not what the steps show.

use serde_json::Value;
use tidegate_model::{Api, SourceDocument, Violation};
use tidegate_policies::{UnstatedCounter, unstated_counters};

/// Lists the settings that `tidegate/v2` requires of a document's limits.
pub(super) fn violations(document: &SourceDocument) -> Vec<Violation> {
    let unstated = unstated(document).into_iter();
    unstated.map(|counter| counter.violation).collect()
}

/// Writes those settings into the canonical `spec` from which `document` was read, so that the limits count as before.
pub(super) fn confirm_counters(document: &SourceDocument, spec: &mut Value) {
    for counter in unstated(document) {
        let pointer = format!(
            "/{}",
            counter
                .violation
                .path
                .replace(['.', '['], "/")
                .replace(']', "")
        );
        if let Some((window, name)) = pointer.rsplit_once('/')
            && let Some(Value::Object(fields)) = spec.pointer_mut(window)
        {
            fields.insert(name.to_owned(), counter.value.into());
        }
    }
}

fn unstated(document: &SourceDocument) -> Vec<UnstatedCounter> {
    let SourceDocument::Api(read) = document else {
        return Vec::new();
    };
    let api = Api::from_canonical(&read.canonical);
    api.map(|api| unstated_counters(&api)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_model::document::recognise;

    use super::*;

    fn limit(policy: &str, window: &str, settings: &Value) -> Value {
        json!({"request": [{"policy": policy, "configuration": {window: settings}}]})
    }

    #[test]
    fn limits_state_the_counters_that_they_share_or_divide() {
        let rate = |count: u32| limit("rate-limit", "rate", &json!({"limit": count}));
        let quota = |count: u32| limit("quota", "quota", &json!({"limit": count}));
        let spike = limit("spike-arrest", "spike", &json!({"limit": 5}));
        let keyed = |key: &str| limit("rate-limit", "rate", &json!({"limit": 5, "key": key}));
        for (of_plan, of_api, count) in [
            (json!([]), json!([rate(5), rate(5)]), 2),
            (json!([rate(5)]), json!([rate(5)]), 2),
            (json!([quota(5), quota(9)]), json!([]), 2),
            (json!([]), json!([spike, spike, rate(5)]), 2),
            (
                json!([]),
                json!([keyed("{#context.attributes['user']}")]),
                1,
            ),
            (
                json!([rate(5)]),
                json!([rate(6), keyed("a"), keyed("a")]),
                0,
            ),
        ] {
            let mut manifest = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": {
                "apiVersion": "1", "type": "proxy", "flows": of_api,
                "listeners": [{"type": "http", "paths": [{"path": "/a"}], "entrypoints": [{"type": "http-proxy"}]}],
                "plans": [{"id": "p", "name": "p", "status": "published", "security": {"type": "key-less"}, "flows": of_plan}],
            }});
            let document = recognise(manifest.clone()).unwrap();
            assert_eq!(violations(&document).len(), count, "{manifest}");
            confirm_counters(&document, &mut manifest["spec"]);
            assert_eq!(violations(&recognise(manifest).unwrap()), []);
        }
    }
}
