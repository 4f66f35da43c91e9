//! The transformed body, its content type, and failures.

use std::sync::Arc;

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use serde_json::{Value, json};
use tidegate_policy::{CompileContext, Exchange, Outcome, Phase, PolicyKind};

use crate::testing::fakes::BusyThreads;
use crate::testing::{compile_error, example, exchange, run, run_with, services};

const NAME: &str = "json-to-json";

fn of(body: &str, content_type: Option<&str>) -> Exchange {
    let mut exchange = exchange();
    exchange
        .request
        .content
        .set(Bytes::copy_from_slice(body.as_bytes()));
    exchange
        .response
        .content
        .set(Bytes::copy_from_slice(body.as_bytes()));
    for headers in [
        &mut exchange.request.headers,
        &mut exchange.response.headers,
    ] {
        if let Some(content_type) = content_type {
            headers.insert(CONTENT_TYPE, content_type.parse().unwrap());
        }
    }
    exchange
}

const JSON: Option<&str> = Some("application/json");

fn rename() -> Value {
    json!({"specification": r#"[{"operation": "shift", "spec": {"a": "b"}}]"#})
}

#[test]
fn documented_example_runs() {
    let mut exchange = of(r#"{"_id": 7, "user": {"name": "Ada"}, "secret": 1}"#, JSON);
    let configuration = example("json-to-json");
    assert!(run(NAME, &configuration, Phase::Response, &mut exchange).is_continue());
    let body: Value = serde_json::from_slice(exchange.response.content.bytes().unwrap()).unwrap();
    assert_eq!(body, json!({"id": 7, "name": "Ada", "tenant": "acme"}));
    assert_eq!(exchange.response.headers[CONTENT_TYPE], "application/json");
}

#[test]
fn only_json_is_transformed() {
    for (content_type, expected) in [
        (None, r#"{"a":1}"#),
        (Some("Application/JSON; charset=utf-8"), r#"{"b":1}"#),
        (Some("application/hal+json"), r#"{"b":1}"#),
        (Some("text/json"), r#"{"b":1}"#),
        (Some("text/plain"), r#"{"a":1}"#),
    ] {
        let mut exchange = of(r#"{"a":1}"#, content_type);
        assert!(run(NAME, &rename(), Phase::Request, &mut exchange).is_continue());
        assert_eq!(
            exchange.request.content.bytes().unwrap(),
            expected,
            "{content_type:?}"
        );
    }
    let mut exchange = of("", JSON);
    assert!(run(NAME, &rename(), Phase::Request, &mut exchange).is_continue());
    assert_eq!(exchange.request.content.bytes().unwrap(), "");
}

#[test]
fn the_content_type_can_be_kept() {
    let mut configuration = rename();
    configuration["overrideContentType"] = json!(false);
    let mut exchange = of(r#"{"a":1}"#, Some("application/hal+json"));
    assert!(run(NAME, &configuration, Phase::Request, &mut exchange).is_continue());
    assert_eq!(
        exchange.request.headers[CONTENT_TYPE],
        "application/hal+json"
    );
}

#[test]
fn invalid_body_or_specification_fails_with_key() {
    for (specification, body) in [
        (r#"[{"operation": "shift", "spec": {"a": "b"}}]"#, "{"),
        (r#"[{"operation": "default", "spec": {"a": "b"}}]"#, "[1]"),
        ("{#request.params['page'][0]}", "{}"),
        ("{#nothing.name}", "{}"),
    ] {
        let configuration = json!({"specification": specification});
        let outcome = run(NAME, &configuration, Phase::Response, &mut of(body, JSON));
        let Outcome::Fail(failure) = outcome else {
            panic!("{specification} did not fail");
        };
        assert_eq!(failure.status, 500);
        assert_eq!(failure.key.as_deref(), Some(super::FAILURE_KEY));
    }
}

#[test]
fn offloads_small_but_expensive_body() {
    let mut services = services();
    services.compute = Arc::new(BusyThreads);
    let specification =
        json!({"operation": "shift", "spec": {"items": {"*": {"@(2,note)": "[]"}}}});
    let configuration = json!({"specification": specification.to_string()});
    for (items, is_offloaded) in [(1, false), (1000, true)] {
        let body = json!({"note": "x".repeat(20_000), "items": vec![1; items]});
        let mut exchange = of(&body.to_string(), JSON);
        let phase = Phase::Request;
        let outcome = run_with(NAME, &configuration, phase, &mut exchange, &services);
        let cause = match &outcome {
            Outcome::Fail(failure) => failure.cause.as_deref(),
            _ => None,
        };
        let expected = is_offloaded.then_some("the API has used up its share of compute_jobs");
        assert_eq!(cause, expected, "{items} items");
    }
}

#[test]
fn the_body_of_the_own_phase_is_needed() {
    for phase in [Phase::Request, Phase::Response] {
        let ctx = CompileContext {
            phase,
            environment: "",
            api: "",
            files: None,
            has_strict_conditions: false,
            is_kafka: false,
        };
        let config = serde_json::from_value(rename()).unwrap();
        let needs = super::JsonToJson::compile(config, &ctx).unwrap().needs;
        assert_eq!(needs.request_content, phase == Phase::Request);
        assert_eq!(needs.response_content, phase == Phase::Response);
    }
}

#[test]
fn rejects_invalid_config_with_path() {
    for (specification, path) in [
        (json!("[{"), "specification"),
        (json!("{#a +}"), "specification"),
        (
            json!(r#"[{"operation": "fly"}]"#),
            "specification[0].operation",
        ),
        (json!([]), "specification"),
    ] {
        let configuration = json!({"specification": specification});
        assert_eq!(
            compile_error(NAME, &configuration).path,
            path,
            "{configuration}"
        );
    }
}

#[test]
fn numbers_keep_their_digits() {
    let numbers = "[12345678901234567890123,12345678901234567890124,-0.123456789012345678,0.1,0.10000000000000000001,7]";
    for (specification, name) in [
        (r#"{"operation": "remove", "spec": {"secret": ""}}"#, "a"),
        (r#"{"operation": "shift", "spec": {"a": "b"}}"#, "b"),
    ] {
        let mut exchange = of(&format!(r#"{{"secret": "\"1", "a": {numbers}}}"#), JSON);
        let configuration = json!({"specification": specification});
        assert!(run(NAME, &configuration, Phase::Response, &mut exchange).is_continue());
        let expected = format!(r#"{{"{name}":{numbers}}}"#);
        assert_eq!(exchange.response.content.bytes().unwrap(), &expected);
    }
}
