use serde_json::{Value, json};
use tidegate_model::NoticeCode;

/// An API with one endpoint for each of `models`.
fn api(kind: &str, security: &str, models: &[&str]) -> Value {
    let endpoints = models.iter().enumerate().map(|(index, name)| {
        let mut configuration = json!({"target": "https://backend.test"});
        if kind == "llm-proxy" {
            configuration["models"] = json!([{"name": name, "aliases": [format!("{name}-alias")]}]);
        }
        json!({"name": format!("e{index}"), "type": kind, "configuration": configuration})
    });
    json!({
        "id": "ai", "name": "ai", "apiVersion": "1", "type": kind,
        "listeners": [{"type": "http", "paths": [{"path": "/ai"}], "entrypoints": [{"type": kind}]}],
        "endpointGroups": [{"name": "default", "type": kind, "endpoints": endpoints.collect::<Value>()}],
        "plans": [{"id": "p", "name": "p", "status": "published", "security": {"type": security}}],
    })
}

fn warns(document: &Value, code: NoticeCode) -> bool {
    let checked = crate::api::check(document, &[]);
    assert!(checked.violations.is_empty(), "{:?}", checked.violations);
    checked.notices.iter().any(|notice| notice.code == code)
}

#[test]
fn an_allowed_model_that_the_api_lacks_gets_a_warning() {
    for (name, is_enabled, expected) in [
        ("a", true, false),
        ("a-alias", true, false),
        ("a*", true, true),
        ("a*", false, false),
    ] {
        let mut document = api("llm-proxy", "api-key", &["a"]);
        let step = json!({"policy": "llm-acl", "enabled": is_enabled, "configuration": {"models": [name]}});
        document["plans"][0]["flows"] = json!([{"request": [step]}]);
        assert_eq!(warns(&document, NoticeCode::NoEffect), expected, "{name}");
    }
}

#[test]
fn a_shared_id_that_matches_nothing_gets_a_warning() {
    for (entries, expected) in [
        (["file_1", "vs_*", "file-*", "skill_*"], false),
        (["file_*", "vs_a*", "vs_1 ", ""], true),
    ] {
        for entry in entries {
            let mut document = api("llm-proxy", "api-key", &["a"]);
            document["listeners"][0]["entrypoints"][0]["configuration"] =
                json!({"signIds": true, "sharedIds": [entry]});
            assert_eq!(warns(&document, NoticeCode::NoEffect), expected, "{entry}");
        }
    }
}

#[test]
fn an_authorisation_service_without_a_user_gets_a_warning() {
    for kind in ["llm-proxy", "mcp-proxy"] {
        for (signs_ids, attribute, expected) in [
            (true, "team", true),
            (true, "user", false),
            (false, "team", false),
        ] {
            let mut document = api(kind, "key-less", &["a"]);
            document["listeners"][0]["entrypoints"][0]["configuration"] =
                json!({"signIds": signs_ids});
            document["flows"] = json!([{"request": [
                {"policy": "ssl-enforcement", "configuration": {}},
                {"policy": "external-auth", "configuration": {"protocol": "forward-auth", "target": "https://auth.test"}},
                {"policy": "policy-assign-attributes", "configuration": {"attributes": [{"name": attribute, "value": "a"}]}},
            ]}]);
            assert_eq!(
                warns(&document, NoticeCode::UnsignedIds),
                expected,
                "{document}"
            );
        }
    }
}
