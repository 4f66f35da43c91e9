//! Deployment blockers and notices of message APIs.

use serde_json::{Value, json};
use tidegate_model::api::MessageConnector;

use crate::{check, undeployable};

fn document(entrypoint: &Value, connector: &str, own: &Value, shared: &Value) -> Value {
    json!({
        "id": "events", "name": "events", "apiVersion": "1", "definitionVersion": "4.0.0", "type": "message",
        "listeners": [{"type": "http", "paths": [{"path": "/events"}], "entrypoints": [entrypoint]}],
        "endpointGroups": [{
            "name": "default", "type": connector, "sharedConfiguration": shared,
            "endpoints": [{"name": "broker", "type": connector, "inheritConfiguration": true, "configuration": own}],
        }],
        "plans": [{"id": "free", "name": "free", "security": {"type": "key-less"}, "status": "published"}],
    })
}

/// Returns the paths of the blockers of a definition, which must be one that can be stored.
fn blockers(document: &Value) -> Vec<String> {
    let checked = check(document, &[]);
    assert_eq!(checked.violations, []);
    undeployable(document, &checked.api.unwrap())
        .into_iter()
        .map(|reason| reason.path)
        .collect()
}

#[test]
fn solace_messages_are_durable_unless_they_are_direct() {
    for (producer, expected) in [
        (json!({}), true),
        (json!({"deliveryMode": "DIRECT"}), false),
    ] {
        let (entrypoint, own) = (json!({"type": "http-post"}), json!({"url": "amqp://s"}));
        let document = document(&entrypoint, "solace", &own, &json!({"producer": producer}));
        let api = check(&document, &[]).api.unwrap();
        let group = &api.endpoint_groups[0];
        let endpoint = group.endpoints[0]
            .message_configuration(group, "", 0)
            .unwrap();
        assert!(matches!(
            endpoint.connector,
            MessageConnector::Solace { is_persistent, .. } if is_persistent == expected
        ));
    }
}

#[test]
fn strict_levels_need_an_endpoint_that_can_resume() {
    for (connector, own, can_resume) in [
        ("kafka", json!({"bootstrapServers": "k:9092"}), true),
        ("mock", json!({}), true),
        (
            "mqtt5",
            json!({"serverHost": "m", "serverPort": "-1"}),
            false,
        ),
        (
            "rabbitmq",
            json!({"serverHost": "r", "serverPort": 5672}),
            false,
        ),
        ("solace", json!({"url": "amqp://s"}), false),
    ] {
        for entrypoint in ["sse", "http-get"] {
            for (qos, is_strict) in [
                ("none", false),
                ("auto", false),
                ("at-most-once", true),
                ("at-least-once", true),
            ] {
                let found = blockers(&document(
                    &json!({"type": entrypoint, "qos": qos}),
                    connector,
                    &own,
                    &json!({}),
                ));
                let expected = Vec::from_iter(
                    (is_strict && !can_resume).then_some("listeners[0].entrypoints[0].qos"),
                );
                assert_eq!(found, expected, "{connector} {entrypoint} {qos}");
            }
        }
    }
}

#[test]
fn invalid_endpoints_are_stored_and_blocked_with_their_path() {
    let kafka = json!({"bootstrapServers": "k:9092"});
    let sasl = |sasl: Value| json!({"security": {"protocol": "SASL_SSL", "sasl": sasl}});
    let mqtt = json!({"serverHost": "m"});
    for (connector, own, shared, field) in [
        ("nats", json!({}), json!({}), "type"),
        (
            "kafka",
            json!({"bootstrapServers": "{#request.headers['k'][0]}"}),
            json!({}),
            "bootstrapServers",
        ),
        (
            "kafka",
            kafka.clone(),
            json!({"consumer": {"enabled": true, "topics": ["{#a +}"]}}),
            "topics[0]",
        ),
        (
            "kafka",
            kafka.clone(),
            json!({"producer": {"compressionType": "brotli"}}),
            "compressionType",
        ),
        (
            "kafka",
            kafka.clone(),
            sasl(json!({"saslMechanism": "PLAIN", "saslJaasConfig": "x"})),
            "saslJaasConfig",
        ),
        (
            "kafka",
            kafka,
            sasl(json!({"mechanism": {"type": "DELEGATE_TO_BROKER"}})),
            "mechanism.type",
        ),
        (
            "mqtt5",
            json!({"serverHost": "m", "serverPort": "mqtt"}),
            json!({}),
            "serverPort",
        ),
        (
            "mqtt5",
            mqtt.clone(),
            json!({"security": {"auth": {"password": "{#context.attributes['p']}"}}}),
            "password",
        ),
        (
            "mqtt5",
            mqtt.clone(),
            json!({"security": {"tls": true}}),
            "security.tls",
        ),
        (
            "mqtt5",
            mqtt,
            json!({"consumer": {"topic": "{#secrets.get('/env/a:b')}"}}),
            "topic",
        ),
    ] {
        let found = blockers(&document(&json!({"type": "sse"}), connector, &own, &shared));
        assert!(
            matches!(&found[..], [path] if path.ends_with(field)),
            "{field}: {found:?}"
        );
    }
}

#[test]
fn an_entrypoint_without_an_endpoint_for_it_is_reported() {
    let shared = json!({"consumer": {"enabled": true, "topic": "a"}});
    for (entrypoint, is_reported) in [("http-post", true), ("sse", false), ("websocket", false)] {
        let document = document(
            &json!({"type": entrypoint}),
            "mqtt5",
            &json!({"serverHost": "m"}),
            &shared,
        );
        let notices = check(&document, &[]).notices;
        assert_eq!(
            notices
                .iter()
                .any(|notice| notice.code.as_str() == "unserved-entrypoint"),
            is_reported,
            "{entrypoint}"
        );
    }
}

#[test]
fn a_page_that_cannot_return_its_messages_does_not_decrypt() {
    let step =
        json!({"policy": "kafka-record-encryption", "configuration": {"key": "/vault/transit/a"}});
    for (entrypoint, qos, is_blocked) in [
        ("http-get", "none", true),
        ("http-get", "auto", false),
        ("sse", "none", false),
    ] {
        let entrypoint = json!({"type": entrypoint, "qos": qos});
        let mut api = document(&entrypoint, "mock", &json!({}), &json!({}));
        api["flows"] = json!([{"name": "all", "publish": [step], "subscribe": [step]}]);
        let expected = Vec::from_iter(is_blocked.then_some("flows[0].subscribe[0].policy"));
        assert_eq!(blockers(&api), expected, "{entrypoint}");
    }
}
