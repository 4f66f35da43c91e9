//! Tests for the generated header, its verification by `http-signature`, and signing failures.

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{HeaderValue, Method};
use serde_json::{Value, json};
use tidegate_policy::{Exchange, Phase, SentHead};

use super::IMPOSSIBLE_GENERATION;
use crate::testing::{compile_error, example, exchange, failure, run};

const NAME: &str = "generate-http-signature";

fn request() -> Exchange {
    let mut exchange = exchange();
    exchange.request.timestamp_ms = 1_700_000_000_123;
    exchange
}

fn signature(configuration: &Value, header: &str) -> (String, Exchange) {
    let mut exchange = request();
    let outcome = run(NAME, configuration, Phase::Request, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
    let value = exchange.request.headers[header].to_str().unwrap();
    (value.to_owned(), exchange)
}

#[test]
fn documented_example_runs_and_verifies() {
    let mut configuration = example("generate-http-signature");
    // A property that the sample exchange has.
    configuration["secret"] = json!("{#api.properties['limit']}");
    let (value, mut exchange) = signature(&configuration, "authorization");
    let expected = "Signature keyId=\"gateway\",created=1700000000,expires=1700000003.123,\
        algorithm=\"hmac-sha512\",headers=\"(request-target) x-tenant (created) (expires)\",\
        signature=\"";
    assert!(value.starts_with(expected), "{value}");
    let check = json!({"secret": "10", "enforceHeaders": ["(created)", "(expires)", "x-tenant"]});
    let outcome = run("http-signature", &check, Phase::Request, &mut exchange);
    assert!(outcome.is_continue(), "{outcome:?}");
}

#[test]
fn the_header_signature_has_no_scheme() {
    let configuration = json!({
        "scheme": "SIGNATURE", "keyId": "k", "secret": "s", "headers": ["x-tenant"],
        "created": false, "expires": false
    });
    let (value, _) = signature(&configuration, "signature");
    let expected = "keyId=\"k\",algorithm=\"hmac-sha256\",headers=\"x-tenant\",signature=\"";
    assert!(value.starts_with(expected), "{value}");
}

#[test]
fn signing_failure_has_error_key() {
    for (configuration, status) in [
        (
            json!({"keyId": "k", "secret": "s", "headers": ["X-None"]}),
            400,
        ),
        (
            json!({"keyId": "k", "secret": "s", "created": false, "expires": false}),
            400,
        ),
        (json!({"keyId": "k", "secret": "{#nothing}"}), 500),
        (json!({"keyId": "a\"b", "secret": "s"}), 500),
        (
            json!({"keyId": "{#request.headers['X'][0]}", "secret": "s"}),
            500,
        ),
    ] {
        let outcome = run(NAME, &configuration, Phase::Request, &mut request());
        let failure = failure(outcome);
        assert_eq!(failure.status, status, "{configuration}");
        assert_eq!(failure.key.as_deref(), Some(IMPOSSIBLE_GENERATION));
    }
}

#[test]
fn rejects_invalid_config_with_path() {
    for (configuration, path) in [
        (json!({"secret": "s"}), "keyId"),
        (json!({"keyId": "k"}), "secret"),
        (
            json!({"keyId": "k", "secret": "s", "validityDuration": 0}),
            "validityDuration",
        ),
        (
            json!({"keyId": "k", "secret": "s", "headers": ["a b"]}),
            "headers[0]",
        ),
        (
            json!({"keyId": "k", "secret": "s", "algorithm": "MD5"}),
            "algorithm",
        ),
    ] {
        assert_eq!(
            compile_error(NAME, &configuration).path,
            path,
            "{configuration}"
        );
    }
}

#[test]
fn the_method_target_and_host_are_signed_as_they_are_sent() {
    let configuration = json!({
        "keyId": "k", "secret": "s", "headers": ["(request-target)", "host"], "created": false, "expires": false,
        "signSentRequest": true,
    });
    let mut exchange = request();
    exchange.request.authority = Some("api.test".parse().unwrap());
    assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
    let mut headers = exchange.request.headers.clone();
    headers.remove("host");
    let head = SentHead {
        method: &Method::PUT,
        target: "/v2/items?page=2",
        authority: &HeaderValue::from_static("backend.test:8080"),
        headers: &mut headers,
    };
    exchange.signers[0].sign(&exchange.request, head).unwrap();
    let text = "(request-target): put /v2/items?page=2\nhost: backend.test:8080";
    let key = hmac::Key::new(hmac::HMAC_SHA256, b"s");
    let expected = STANDARD.encode(hmac::sign(&key, text.as_bytes()));
    let found = headers["authorization"].to_str().unwrap();
    assert!(found.contains(&expected), "{found}");
}
