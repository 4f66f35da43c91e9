use serde_json::{Value, json};
use tidegate_model::{Api, ApiDocument, Kind, SourceDocument, release::SUPPORTED};

use super::{
    changed_defaults, convert_to_v2, missing_safe_defaults, parse_for_level, read_unchecked,
    spell_out_old_defaults, without_new_defaults, write_safe_defaults,
};

const STEP: &str = "/flows/0/request/0/configuration";

fn spec(policy: &str, configuration: &Value) -> Value {
    json!({
        "type": "proxy", "apiVersion": "1",
        "listeners": [{"type": "http", "paths": [{"path": "/a"}], "entrypoints": [{"type": "http-proxy"}]}],
        "endpointGroups": [{"name": "default", "type": "http-proxy", "endpoints": [
            {"name": "a", "type": "http-proxy", "configuration": {"target": "http://a.test"}},
        ]}],
        "flows": [{"name": "all", "request": [{"policy": policy, "configuration": configuration}]}],
        "plans": [{"name": "Free", "status": "published", "security": {"type": "key-less"}}],
    })
}

fn manifest(edition: &str, spec: &Value) -> Value {
    json!({"apiVersion": format!("tidegate/{edition}"), "kind": "Api", "metadata": {"name": "a"}, "spec": spec})
}

fn read(document: &Value, level: u32) -> ApiDocument {
    let mut read = parse_for_level("a", document.to_string().as_bytes(), level).unwrap();
    match read.remove(0).0 {
        SourceDocument::Api(api) => api,
        other => panic!("{other:?}"),
    }
}

fn formats(spec: &Value) -> [Value; 3] {
    let mut gravitee = spec.clone();
    gravitee["name"] = json!("a");
    gravitee["definitionVersion"] = json!("4.0.0");
    let operator = json!({"apiVersion": "gravitee.io/v1alpha1", "kind": "ApiV4Definition", "metadata": {"name": "a"}, "spec": {
        "name": "a", "version": "1", "type": "PROXY", "flows": spec["flows"],
        "listeners": spec["listeners"], "endpointGroups": spec["endpointGroups"],
    }});
    [manifest("v1", spec), gravitee, operator]
}

#[test]
fn every_format_gets_the_safe_value_and_a_written_one_holds() {
    #[rustfmt::skip]
    let cases = [
        ("oauth2", json!({"oauthResource": "a", "requiredScopes": ["b"]}), "checkRequiredScopes", json!(true), json!(false)),
        ("jws", json!({}), "checkCertificateValidity", json!(true), json!(false)),
        ("ip-filtering", json!({"blacklistIps": ["10.0.0.0/24"]}), "isInclusiveHostCount", json!(true), json!(false)),
        ("cache", json!({"cacheName": "a"}), "useResponseCacheHeaders", json!(true), json!(false)),
        ("retry", json!({"condition": "{#true}"}), "idempotentOnly", json!(true), json!(false)),
        ("quota", json!({"quota": {"limit": 1}}), "onUnreachable", json!("local"), json!("open")),
    ];
    for (policy, mut configuration, field, safe, old) in cases {
        let pointer = format!("{STEP}/{field}");
        for document in formats(&spec(policy, &configuration)) {
            let canonical = read(&document, SUPPORTED).canonical;
            assert_eq!(canonical.pointer(&pointer), Some(&safe), "{document}");
            let mut again = canonical.clone();
            assert!(write_safe_defaults(Kind::Api, &mut again, SUPPORTED).is_empty());

            let mut stored = read(&document, 8).canonical;
            assert_eq!(stored.pointer(&pointer), None, "{document}");
            spell_out_old_defaults(Kind::Api, &mut stored);
            assert_eq!(stored.pointer(&pointer), Some(&old), "{document}");
        }
        configuration[field] = old.clone();
        let written = read(&manifest("v1", &spec(policy, &configuration)), SUPPORTED);
        assert_eq!(written.canonical.pointer(&pointer), Some(&old), "{policy}");
    }
}

#[test]
fn a_token_is_introspected_in_a_form_unless_another_way_is_written() {
    let fields = [
        "introspectionEndpointMethod",
        "tokenIsSuppliedByFormUrlEncoded",
        "tokenIsSuppliedByQueryParam",
    ];
    #[rustfmt::skip]
    let cases = [
        (json!({"clientId": "a"}), json!(["POST", true, false])),
        (json!({"introspectionEndpointMethod": "POST"}), json!(["POST", true, false])),
        (json!({"tokenIsSuppliedByFormUrlEncoded": true}), json!(["POST", true, false])),
        (json!({"tokenIsSuppliedByHttpHeader": true}), json!([null, null, false])),
        (json!({"tokenIsSuppliedByQueryParam": true}), json!([null, null, true])),
        (json!({"introspectionEndpointMethod": "GET"}), json!(["GET", null, null])),
    ];
    for (configuration, expected) in cases {
        let mut api = json!({"type": "proxy", "resources": [{"name": "a", "type": "oauth2", "configuration": configuration}]});
        write_safe_defaults(Kind::Api, &mut api, SUPPORTED);
        let written = &api["resources"][0]["configuration"];
        let values = Value::from_iter(fields.map(|name| written[name].clone()));
        assert_eq!(values, expected, "{configuration}");
    }
}

#[test]
fn a_consumer_reads_committed_records_and_misses_no_new_topic() {
    for (qos, mut consumer, reset) in [
        (
            "at-least-once",
            json!({"topicPattern": "a.*"}),
            json!("earliest"),
        ),
        ("none", json!({"topicPattern": "a.*"}), Value::Null),
        ("at-least-once", json!({"topics": ["a"]}), Value::Null),
    ] {
        consumer["enabled"] = json!(true);
        let endpoint = json!({"name": "a", "type": "kafka", "inheritConfiguration": true});
        let mut api = json!({
            "type": "message",
            "listeners": [{"type": "http", "entrypoints": [{"type": "sse", "qos": qos}]}],
            "endpointGroups": [{"type": "kafka", "sharedConfiguration": {"consumer": consumer}, "endpoints": [endpoint]}],
        });
        write_safe_defaults(Kind::Api, &mut api, SUPPORTED);
        let written = &api["endpointGroups"][0]["sharedConfiguration"]["consumer"];
        assert_eq!(written["isolationLevel"], "read_committed");
        assert_eq!(written["autoOffsetReset"], reset, "{api}");
    }
}

fn is_blocked(spec: &Value, field: &str) -> bool {
    let mut canonical = read(&manifest("v1", spec), SUPPORTED).canonical;
    canonical["id"] = json!("a");
    canonical["plans"][0]["id"] = json!("free");
    let blockers = crate::undeployable(&canonical, &Api::from_canonical(&canonical).unwrap());
    blockers.iter().any(|blocker| blocker.path.ends_with(field))
}

#[test]
fn input_without_a_safe_value_is_rejected() {
    for (denied, is_inclusive, expected) in [
        ("10.0.1.0/24", None, true),
        ("10.0.1.0/24", Some(false), false),
        ("10.0.1.1", None, false),
    ] {
        let lists = json!({"whitelistIps": ["10.0.0.0/8"], "blacklistIps": [denied], "isInclusiveHostCount": is_inclusive});
        let api = spec("ip-filtering", &lists);
        assert_eq!(
            is_blocked(&api, "isInclusiveHostCount"),
            expected,
            "{lists}"
        );
    }
    for (shared, inherits, expected) in [
        (
            json!({"headers": [{"name": "A", "value": "b"}]}),
            None,
            true,
        ),
        (json!({"ssl": {"trustAll": true}}), None, true),
        (json!({"ssl": {"trustAll": true}}), Some(false), false),
        (json!({"http": {"readTimeout": 1}}), None, false),
    ] {
        let mut api = spec("latency", &json!({"time": 1}));
        api["endpointGroups"][0]["sharedConfiguration"] = shared;
        api["endpointGroups"][0]["endpoints"][0]["inheritConfiguration"] = json!(inherits);
        assert_eq!(is_blocked(&api, "inheritConfiguration"), expected, "{api}");
    }
}

#[test]
fn only_the_defaults_that_the_running_version_lacks_are_taken_back() {
    let file = manifest("v1", &spec("quota", &json!({"quota": {"limit": 1}})));
    let (running, next) = (read(&file, 8).canonical, read(&file, SUPPORTED));
    assert_eq!(missing_safe_defaults(Kind::Api, &running).len(), 1);
    let kept = |defaulted: &[Vec<String>], running: &Value| {
        without_new_defaults(Kind::Api, &next.canonical, defaulted, running)
    };
    assert_eq!(kept(&next.defaulted, &running), Some(running.clone()));
    assert_eq!(kept(&next.defaulted, &next.canonical), None);
    assert_eq!(kept(&[], &running), None);
}

#[test]
fn only_an_export_of_the_previous_release_has_changed_defaults() {
    let changed = |manifest: Value| {
        let notices = changed_defaults(&read_unchecked(manifest).unwrap());
        Vec::from_iter(notices.into_iter().map(|notice| notice.path))
    };
    let mut api = spec("jws", &json!({}));
    assert!(changed(manifest("v2", &api)).is_empty());

    api["id"] = json!("a");
    assert_eq!(
        changed(manifest("v2", &api)),
        ["flows[0].request[0].configuration.checkCertificateValidity"]
    );
    for is_checked in [None, Some(true)] {
        api["flows"][0]["request"][0]["configuration"] =
            json!({"checkCertificateValidity": is_checked});
        assert!(changed(convert_to_v2(manifest("v1", &api)).manifest).is_empty());
    }
}
