//! The condition of a guard lets no request pass that it cannot interpret.

use futures::executor::block_on;
use serde_json::json;
use tidegate_model::api::{ConditionMode, OnExpressionError, Step};
use tidegate_policy::{CompileContext, Exchange, Outcome, Phase};

use crate::{
    compile_steps,
    routing::shared_policy_group::NoGroups,
    testing::{exchange, services},
};

/// Returns the status after a step that denies with 403, with `conditionMode: safe` and with `gravitee`.
fn statuses(condition: &str, exchange: &Exchange) -> [u16; 2] {
    [ConditionMode::Safe, ConditionMode::Gravitee].map(|condition_mode| {
        let step = Step {
            policy: "policy-interrupt".to_owned(),
            name: String::new(),
            description: String::new(),
            enabled: true,
            configuration: json!({"statusCode": 403}),
            condition: Some(format!("{{({condition})}}")),
            message_condition: None,
            on_expression_error: OnExpressionError::Fail,
            condition_mode,
        };
        let ctx = CompileContext {
            phase: Phase::Request,
            environment: "DEFAULT",
            api: "shop",
            files: None,
            has_strict_conditions: false,
            is_kafka: false,
        };
        let chain = compile_steps(&[step], "steps", &ctx, &NoGroups).unwrap();
        match block_on(chain.run(Phase::Request, &mut exchange.clone(), &services())) {
            Outcome::Fail(failure) => failure.status.as_u16(),
            _ => 200,
        }
    })
}

fn with_body(body: &str) -> Exchange {
    let mut exchange = exchange();
    exchange.request.content.set(body.to_owned().into());
    exchange
}

fn with_query(query: &str) -> Exchange {
    let mut exchange = exchange();
    exchange
        .request
        .set_raw_target(format!("/shop/items?{query}").into());
    exchange
}

#[test]
fn a_comparison_fails_if_only_the_types_make_it_false() {
    for (test, value, expected) in [
        ("@ == 'guest'", r#"["a", "guest"]"#, [500, 200]),
        ("@ == 'guest'", r#"{"name": "guest"}"#, [500, 200]),
        ("@.equals('guest')", r#"["guest"]"#, [500, 200]),
        ("{'guest', 'b'}.contains(@)", r#"["guest"]"#, [500, 200]),
        ("@.contains('7')", "[7]", [500, 200]),
        ("@ == 'false'", "false", [500, 200]),
        ("@ == true", r#""true""#, [500, 200]),
        ("!(@ != 7)", r#""7""#, [500, 200]),
        ("@ == 'guest'", r#"["admin"]"#, [200, 200]),
        ("@ == 'guest'", "null", [200, 200]),
        ("@ == 'me'", "7", [200, 200]),
        ("@ == 7", "7.0", [403, 403]),
        ("@ == 'false' || @ == false", "false", [403, 403]),
        ("@ == 'false' || @ == false", "true", [200, 200]),
    ] {
        let condition = test.replace('@', "#request.jsonContent.a");
        let exchange = with_body(&format!(r#"{{"a": {value}}}"#));
        assert_eq!(statuses(&condition, &exchange), expected, "{test} {value}");
    }
    for (query, expected) in [
        ("debug=true", [500, 200]),
        ("debug=0&debug=true", [403, 200]),
    ] {
        let found = statuses("#request.params['debug'][0] == true", &with_query(query));
        assert_eq!(found, expected, "{query}");
    }
}

#[test]
fn a_body_that_does_not_parse_is_no_missing_value() {
    let json = "#request.jsonContent.role == 'admin'";
    let xml = "#request.xmlContent.role == 'admin'";
    let elsewhere = "#request.jsonContent.role == 'admin' && #request.method == 'PUT'";
    for (condition, body, expected) in [
        (json, "role=admin", [500, 200]),
        (json, "<role>admin</role>", [500, 200]),
        (xml, r#"{"role": "admin"}"#, [500, 200]),
        (json, r#"{"role": "admin"}"#, [403, 403]),
        (json, "{}", [200, 200]),
        (json, "", [200, 200]),
        (xml, "", [200, 200]),
        (elsewhere, "role=admin", [200, 200]),
    ] {
        assert_eq!(
            statuses(condition, &with_body(body)),
            expected,
            "{condition} {body}"
        );
    }
}

#[test]
fn the_address_of_an_unlisted_proxy_decides_nothing() {
    let condition = "#request.remoteAddress != '127.0.0.1'";
    let mut exchange = exchange();
    assert_eq!(statuses(condition, &exchange), [200, 200]);
    exchange.request.is_client_unknown = true;
    assert_eq!(statuses(condition, &exchange), [500, 200]);
    assert!(tidegate_model::api::depends_on_client_values(condition));
}

#[test]
fn each_value_of_a_repeated_header_or_parameter_is_tested() {
    for (values, expected) in [
        (&["a", "guest"][..], [403, 200]),
        (&["a", "guest", "b"][..], [403, 200]),
        (&["guest", "a"][..], [403, 403]),
        (&["a", "b"][..], [200, 200]),
    ] {
        let mut exchange = exchange();
        for value in values {
            exchange
                .request
                .headers
                .append("x-role", value.parse().unwrap());
        }
        for read in ["['X-Role'][0]", ".getFirst('X-Role')"] {
            let condition = format!("#request.headers{read} == 'guest'");
            assert_eq!(
                statuses(&condition, &exchange),
                expected,
                "{read} {values:?}"
            );
        }
    }
    let exchange = with_query("role=a&role=guest&role=b");
    assert_eq!(
        statuses("#request.params['role'][0] == 'guest'", &exchange),
        [403, 200]
    );
}
