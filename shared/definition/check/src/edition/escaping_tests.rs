//! `tidegate/v2` escapes the values in templates.

use serde_json::json;
use tidegate_model::{Edition, Kind};

use super::defaults::write_defaults;

#[test]
fn v2_escapes_values_only_in_templates_that_have_some() {
    let step = |body: &str| json!({"policy": "policy-assign-content", "enabled": true, "configuration": {"body": body}});
    let mut api = json!({
        "type": "proxy",
        "flows": [{"enabled": true, "request": [step("<a>${request.id}</a>"), step("<a/>")]}],
        "responseTemplates": {"401": {
            "text/html": {"body": "<a>{#error.key}</a>"},
            "*/*": {"body": "{\"a\": 1}"},
        }},
    });
    write_defaults(Kind::Api, &mut api, Edition::V2);
    let steps = &api["flows"][0]["request"];
    let templates = &api["responseTemplates"]["401"];
    for (with_values, literal) in [
        (&steps[0]["configuration"], &steps[1]["configuration"]),
        (&templates["text/html"], &templates["*/*"]),
    ] {
        assert_eq!(with_values["escapeValues"], true, "{with_values}");
        assert_eq!(literal.get("escapeValues"), None, "{literal}");
    }
}
