use serde_json::json;
use tidegate_model::Violation;

use super::{
    convert_to_v2,
    tests::{PROXY, api, assert_errors, manifest},
};

#[test]
fn the_object_form_is_stored_in_released_fields_and_exported_as_written() {
    let target = json!({
        "url": ["https://a.test", "https://b.test"], "timeout": "2m", "keepHost": true, "healthCheck": "/health", "ssl": {"trustAll": true},
    });
    let read = api(&format!("host: shop.example, path: /, target: {target}"));
    assert_eq!(crate::check(&read, &[]).notices, []);
    assert_eq!(crate::requirements(tidegate_model::Kind::Api, &read), []);
    let group = &read["endpointGroups"][0];
    let http = &group["sharedConfiguration"]["http"];
    assert_eq!([&http["readTimeout"], &http["idleTimeout"]], [120_000; 2]);
    assert_eq!(http["propagateClientHost"], true);
    let check = &group["services"]["healthCheck"]["configuration"];
    assert_eq!(
        check["headers"],
        json!([{"name": "Host", "value": "shop.example"}])
    );

    let stored = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": read});
    assert_eq!(convert_to_v2(stored).manifest["spec"]["target"], target);
    assert_eq!(api("path: /a, target: {url: 'http://a.test'}"), api(PROXY));
}

#[test]
fn an_error_names_the_written_field() {
    for (fields, error) in [
        ("timeout: 2m", "target.url: "),
        ("url: a.test", "target.url: "),
        ("url: ['http://a.test', b.test]", "target.url[1]: "),
        ("url: 'http://ada:secret@a.test'", "target.url: "),
        (
            "url: 'http://a.test', timeout: 30",
            "target.timeout: 30, expected a duration with its unit",
        ),
        ("url: 'http://a.test', timeout: 25h", "target.timeout: "),
        (
            "url: 'http://a.test', keephost: true",
            "target.keephost: an unknown field, expected `keepHost`",
        ),
        ("url: 'http://a.test', keepHost: maybe", "target.keepHost: "),
        (
            "url: 'http://a.test', healthCheck: health",
            "target.healthCheck: ",
        ),
        (
            "url: 'https://a.test', ssl: {trustall: true}",
            "target.ssl.trustall: ",
        ),
    ] {
        assert_errors(
            &manifest("Api", &format!("path: /, target: {{{fields}}}")),
            &[("4", error)],
        );
    }
}

#[test]
fn credentials_in_a_url_block_the_deployment() {
    for (url, is_blocked) in [
        ("http://ada:secret@a.test", true),
        ("http://ada:{#secrets.get('/files/a')}@a.test/", true),
        ("http://a.test/@scope?a=b@c", false),
    ] {
        let document = api(&format!("path: /, target: {url:?}"));
        let blockers = crate::undeployable(&document, &crate::check(&document, &[]).api.unwrap());
        let is_named = |blocker: &Violation| blocker.expected.contains("`Authorization`");
        assert_eq!(blockers.iter().any(is_named), is_blocked, "{url}");
    }
}

#[test]
fn failover_and_retries_bring_no_limit_of_their_own() {
    let retry = "{policy: retry, configuration: {condition: '{#response.status > 499}'}}";
    let read = api(&format!(
        "{PROXY}, failover: {{enabled: true}}, request: [{retry}]"
    ));
    assert_eq!(read["failover"]["slowCallDuration"], 86_400_000);
    assert_eq!(read["failover"]["maxFailures"], 10_000);
    assert_eq!(
        read["flows"][0]["request"][0]["configuration"]["timeout"],
        3_600_000
    );
    let with_circuit = api(&format!(
        "{PROXY}, failover: {{enabled: true, openStateDuration: 5000}}"
    ));
    assert_eq!(with_circuit["failover"].get("maxFailures"), None);
}

#[test]
fn a_kafka_api_is_stored_in_released_fields_and_exported_as_written() {
    let read = api("type: kafka, host: orders, port: 9192, target: ['a:9092', 'b:9092']");
    let long = "type: native, listeners: [{host: orders, port: 9192}], \
        endpointGroups: [{endpoints: [{configuration: {bootstrapServers: 'a:9092,b:9092'}}]}]";
    assert_eq!(read, api(long));
    assert_eq!(
        api("type: Kafka, host: orders, port: 9192, target: 'a:9092,b:9092'"),
        read
    );
    let stored = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": read});
    assert_eq!(
        convert_to_v2(stored).manifest["spec"],
        json!({"type": "kafka", "host": "orders", "port": 9192, "target": ["a:9092", "b:9092"],
            "name": "a", "plans": [], "definitionVersion": "4.0.0"})
    );
}

#[test]
fn an_error_of_a_kafka_api_names_the_written_field() {
    for (fields, error) in [
        ("target: 'a:9092'", "host: "),
        ("host: a", "target: "),
        ("host: a, target: {url: 'a:9092'}", "target: "),
        ("host: a, target: 'http://a.test/b'", "target: "),
        ("host: a, port: 0, target: 'a:9092'", "port: "),
        ("host: a, path: /a, target: 'a:9092'", "path: "),
    ] {
        let text = manifest("Api", &format!("type: kafka, {fields}"));
        let line = if fields.contains(error) { "4" } else { "1" };
        assert_errors(&text, &[(line, error)]);
    }
}

#[test]
fn a_filter_fails_for_records_that_it_cannot_read() {
    let filter = r#"{policy: kafka-message-filtering, configuration: {filter: "{#jsonPath(#message.content, '$.a') == 1}"}}"#;
    let read = api(&format!(
        "type: kafka, host: a, target: 'a:9092', flows: [{{subscribe: [{filter}]}}]"
    ));
    assert_eq!(
        read["flows"][0]["subscribe"][0]["onExpressionError"],
        "fail"
    );
}
