//! The policies of requests and responses in the message phases.

use serde_json::{Value, json};
use tidegate_policy::{Message, Phase};

use crate::testing::{failure, message_exchange, run};

/// Runs a step in both message phases, which must agree, and returns the message.
fn after(policy: &str, configuration: &Value, content: &[u8]) -> Message {
    let [published, delivered] = [Phase::MessageRequest, Phase::MessageResponse].map(|phase| {
        let mut exchange = message_exchange(content, &[("X-Origin", "shop"), ("Secret", "a")]);
        let outcome = run(policy, configuration, phase, &mut exchange);
        assert!(outcome.is_continue(), "{policy}: {outcome:?}");
        assert!(
            exchange.request.content.bytes().is_none()
                && exchange.response.content.bytes().is_none()
        );
        *exchange.message.unwrap()
    });
    assert_eq!(
        (published.payload(), &published.headers),
        (delivered.payload(), &delivered.headers)
    );
    published
}

fn headers(message: &Message) -> Vec<String> {
    message
        .headers
        .texts()
        .map(|(name, value)| format!("{name}: {value}"))
        .collect()
}

#[test]
fn conversions_replace_the_content() {
    let shift = json!({"specification": r#"[{"operation":"shift","spec":{"a":"b"}}]"#});
    let template = json!({"body": "${message.content} from ${message.headers['x-origin'][0]}"});
    for (policy, configuration, content, expected) in [
        ("json-to-json", shift, r#"{"a":1}"#, r#"{"b":1}"#),
        ("json-xml", json!({}), r#"{"a":1}"#, "<root><a>1</a></root>"),
        ("xml-json", json!({}), "<a>b</a>", r#"{"a":"b"}"#),
        (
            "policy-assign-content",
            template,
            "hello",
            "hello from shop",
        ),
    ] {
        let message = after(policy, &configuration, content.as_bytes());
        assert_eq!(String::from_utf8_lossy(message.payload()), expected);
    }
}

#[test]
fn avro_is_converted_and_its_media_type_set() {
    let schema = r#"{"type":"record","name":"A","fields":[{"name":"a","type":"int"}]}"#;
    let configuration = json!({"conversion": "avro-to-json", "schemaDefinition": schema, "serializationFormat": "simple"});
    let message = after("avro-json", &configuration, &[2]);
    assert_eq!(message.payload(), br#"{"a":1}"#);
    assert_eq!(
        message.headers.text("Content-Type"),
        Some("application/json")
    );
}

#[test]
fn transformed_headers_keep_their_case() {
    let configuration = json!({
        "addHeaders": [{"name": "traceId", "value": "{#message.contentLength}"}],
        "appendHeaders": [{"name": "X-Origin", "value": "{#request.headers['x-tenant'][0]}"}],
        "removeHeaders": ["secret"],
    });
    let message = after("transform-headers", &configuration, b"abc");
    assert_eq!(
        headers(&message),
        ["X-Origin: shop", "traceId: 3", "X-Origin: acme"]
    );
}

#[test]
fn attributes_are_set_on_the_message() {
    let configuration =
        json!({"attributes": [{"name": "key", "value": "{#message.jsonContent.id}"}]});
    let message = after("policy-assign-attributes", &configuration, br#"{"id":"7"}"#);
    assert_eq!(message.attributes.get("key"), Some(&"7".into()));
}

#[test]
fn a_script_changes_the_message() {
    let script = "message.headers.set('traceId', message.headers.get('x-origin')); message.headers.remove('secret'); \
                  message.setAttribute('key', 'k'); message.content.toUpperCase()";
    let message = after(
        "javascript",
        &json!({"script": script, "overrideContent": true}),
        b"abc",
    );
    assert_eq!(message.payload(), b"ABC");
    assert_eq!(headers(&message), ["X-Origin: shop", "traceId: shop"]);
    assert_eq!(message.attributes.get("key"), Some(&"k".into()));
    let untouched = after("javascript", &json!({"script": "message.id"}), b"\xff");
    assert_eq!(untouched.payload(), b"\xff");
}

#[test]
fn an_invalid_or_empty_message_is_not_published() {
    let configuration = json!({"schema": r#"{"required":["id"]}"#});
    for (content, key) in [
        ("{}", "JSON_INVALID_MESSAGE_REQUEST_PAYLOAD"),
        ("", "JSON_INVALID_MESSAGE_REQUEST_FORMAT"),
    ] {
        let mut exchange = message_exchange(content.as_bytes(), &[]);
        let failure = failure(run(
            "json-validation",
            &configuration,
            Phase::MessageRequest,
            &mut exchange,
        ));
        assert_eq!(
            (failure.status.as_u16(), failure.key.as_deref()),
            (400, Some(key))
        );
    }
}

#[test]
fn the_signature_of_a_message_covers_its_headers() {
    let configuration =
        json!({"keyId": "k", "secret": "s", "scheme": "SIGNATURE", "headers": ["x-origin"]});
    let [first, second] = ["shop", "other"].map(|origin| {
        let mut exchange = message_exchange(b"", &[("X-Origin", origin)]);
        let outcome = run(
            "generate-http-signature",
            &configuration,
            Phase::MessageResponse,
            &mut exchange,
        );
        assert!(outcome.is_continue());
        exchange
            .message
            .unwrap()
            .headers
            .text("signature")
            .unwrap()
            .to_owned()
    });
    assert!(
        first.starts_with(r#"keyId="k",created=1700000000,"#),
        "{first}"
    );
    assert_ne!(first, second);
}
