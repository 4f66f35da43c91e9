//! Tests for constraints, missing values and error responses.

use serde_json::{Value, json};
use tidegate_expression::EvalCost;
use tidegate_policy::{CompileContext, Failure, Phase, PolicyKind};

use crate::testing::{compile_error, example, exchange, failure, run};

const NAME: &str = "policy-request-validation";

fn checked(configuration: &Value, header: Option<&str>) -> Option<Failure> {
    let mut exchange = exchange();
    if let Some(value) = header {
        let value = http::HeaderValue::from_bytes(value.as_bytes()).unwrap();
        exchange.request.headers.insert("x-value", value);
    }
    let outcome = run(NAME, configuration, Phase::Request, &mut exchange);
    (!outcome.is_continue()).then(|| failure(outcome))
}

fn rule(kind: &str, parameters: &[&str]) -> Value {
    json!({"rules": [{"input": "{#request.headers['X-Value'][0]}",
        "constraint": {"type": kind, "parameters": parameters}}]})
}

#[test]
fn documented_example_reports_every_violation() {
    let configuration = example("request-validation");
    let failure = checked(&configuration, None).unwrap();
    assert_eq!(failure.status, 422);
    assert_eq!(failure.key.as_deref(), Some("REQUEST_VALIDATION_INVALID"));
    assert_eq!(
        failure.message.as_deref(),
        Some(
            r#"{"message":"Request is not valid according to constraint rules","constraints":["X-Value is needed","'2' must be higher or equals to '10'"]}"#
        )
    );
    assert_eq!(failure.parameters[0].0.as_str(), "violations");
}

#[test]
fn each_constraint_accepts_and_rejects() {
    for (kind, parameters, good, bad) in [
        ("NOT_NULL", &[][..], "x", " "),
        ("MIN", &["3"][..], "3", "2"),
        ("MIN", &["3"][..], "3.5", "x"),
        ("MIN", &["3"][..], "1e1", "inf"),
        ("MAX", &["3"][..], "-9", "3.5"),
        ("MAIL", &[][..], "a.b@example.org", "a@"),
        ("DATE", &["yyyy-MM-dd"][..], "2024-02-29", "2024-02-30"),
        ("PATTERN", &["a+"][..], "baab", "b"),
        ("PATTERN", &["^a+$"][..], "aa", "aab"),
        ("SIZE", &["1", "3"][..], "äöü", "abcd"),
        ("ENUM", &["a", "b"][..], "b", "c"),
        ("ENUM", &["{#request.params['page'][0]}"][..], "2", "3"),
        ("PATTERN", &["{#api.name}+"][..], "Shopp", "shop"),
        (
            "DATE",
            &["{('yyyy')}-MM-dd"][..],
            "2024-02-29",
            "2024-02-30",
        ),
    ] {
        let rule = rule(kind, parameters);
        assert!(checked(&rule, Some(good)).is_none(), "{kind} {good}");
        assert!(checked(&rule, Some(bad)).is_some(), "{kind} {bad}");
        assert!(checked(&rule, None).is_some(), "{kind} missing");
    }
}

#[test]
fn empty_message_uses_default() {
    let mut rule = rule("ENUM", &["a"]);
    rule["rules"][0]["constraint"]["message"] = "".into();
    let message = checked(&rule, Some("b")).unwrap().message.unwrap();
    assert!(message.contains("'b' not included in ENUM"), "{message}");
}

#[test]
fn a_pattern_of_the_client_is_compiled_on_another_thread() {
    let ctx = CompileContext {
        phase: Phase::Request,
        environment: "",
        api: "",
        files: None,
        has_strict_conditions: false,
        is_kafka: false,
    };
    for (pattern, evaluation) in [
        ("a+", EvalCost::Negligible),
        ("{#request.params['page'][0]}", EvalCost::Superlinear),
    ] {
        let config = serde_json::from_value(rule("PATTERN", &[pattern])).unwrap();
        let compiled = super::RequestValidation::compile(config, &ctx).unwrap();
        assert_eq!(compiled.needs.cost, evaluation, "{pattern}");
    }
}

#[test]
fn a_value_that_is_not_required_may_be_missing_or_empty() {
    let mut rule = rule("MIN", &["3"]);
    rule["rules"][0]["isRequired"] = false.into();
    assert!(checked(&rule, None).is_none());
    assert!(checked(&rule, Some("")).is_none());
    assert!(checked(&rule, Some("1")).is_some());
}

#[test]
fn an_optional_rule_passes_a_missing_value_but_not_a_body_that_does_not_parse() {
    let json = (
        ["", " ", "{}", r#"{"a": {}}"#, r#"{"a": {"n": 3}}"#],
        [
            r#"{"a": {"n": 1}}"#,
            r#"{"a": {"n": 1},}"#,
            "{'a': {'n': 1}}",
            r#"{"a": {}} x"#,
            "n=1",
        ],
    );
    let xml = (
        ["", " ", "<b/>", "<a><m/></a>", "<a><n>3</n></a>"],
        [
            "<a><n>1</n></a>",
            "<a><n>1</n>",
            "<a><n>1</a>",
            "<a><n>&one;</n></a>",
            "n=1",
        ],
    );
    for (input, (valid, invalid)) in [
        ("{#jsonPath(#request.content, '$.a.n')}", json),
        ("{#request.jsonContent.a.n}", json),
        ("{#request.jsonContent['a']?.n * 1}", json),
        ("{#xpath(#request.content, '/a/n')}", xml),
        ("{#request.xmlContent.a.n}", xml),
    ] {
        let configuration = json!({"rules": [{"input": input, "isRequired": false,
            "constraint": {"type": "MIN", "parameters": ["2"]}}]});
        let outcome = |body: &'static str| {
            let mut exchange = exchange();
            exchange.request.content.set(body.into());
            run(NAME, &configuration, Phase::Request, &mut exchange)
        };
        for body in valid {
            assert!(outcome(body).is_continue(), "{input} of {body:?}");
        }
        for body in invalid {
            assert_eq!(failure(outcome(body)).status, 400, "{input} of {body:?}");
        }
    }
}

#[test]
fn an_optional_rule_rejects_a_header_that_its_expression_cannot_read() {
    let mut rule = rule("MIN", &["3"]);
    rule["rules"][0]["input"] = "{T(Integer).parseInt(#request.headers['X-Value'][0])}".into();
    rule["rules"][0]["isRequired"] = false.into();
    assert!(checked(&rule, None).is_none());
    assert!(checked(&rule, Some("4")).is_none());
    let message = checked(&rule, Some("1x")).unwrap().message.unwrap();
    assert!(message.contains("A value cannot be read."), "{message}");
}

#[test]
fn the_scope_of_a_response_does_nothing_and_that_of_the_body_needs_it() {
    let mut configuration = rule("NOT_NULL", &[]);
    configuration["scope"] = "RESPONSE".into();
    assert!(checked(&configuration, None).is_none());
    for (scope, expected) in [("REQUEST_CONTENT", true), ("REQUEST", false)] {
        configuration["scope"] = scope.into();
        let config = serde_json::from_value(configuration.clone()).unwrap();
        let ctx = CompileContext {
            phase: Phase::Request,
            environment: "",
            api: "",
            files: None,
            has_strict_conditions: false,
            is_kafka: false,
        };
        let compiled = super::RequestValidation::compile(config, &ctx).unwrap();
        assert_eq!(compiled.needs.request_content, expected);
    }
}

#[test]
fn rejects_invalid_config_with_path() {
    for (kind, parameters, path) in [
        ("MIN", &[][..], "rules[0].constraint.parameters"),
        ("SIZE", &["1"][..], "rules[0].constraint.parameters"),
        ("MAX", &["x"][..], "rules[0].constraint.parameters[0]"),
        ("PATTERN", &["(a"][..], "rules[0].constraint.parameters[0]"),
        ("DATE", &["QQQ"][..], "rules[0].constraint.parameters[0]"),
    ] {
        assert_eq!(
            compile_error(NAME, &rule(kind, parameters)).path,
            path,
            "{kind}"
        );
    }
    assert_eq!(compile_error(NAME, &json!({"status": "9"})).path, "status");
}

#[test]
fn a_parameter_without_a_value_matches_nothing() {
    for kind in ["PATTERN", "DATE", "ENUM"] {
        for parameter in [
            "{#context.attributes['none']}",
            "{#request.headers['None'][0]}",
        ] {
            for value in ["", "a"] {
                assert!(
                    checked(&rule(kind, &[parameter]), Some(value)).is_some(),
                    "{kind} {parameter} {value}"
                );
            }
        }
    }
}

#[test]
fn a_message_can_number_its_arguments() {
    let mut rule = rule("MAX", &["3"]);
    rule["rules"][0]["constraint"]["message"] = "%2$s%% < %s, %3$s 5%".into();
    let message = checked(&rule, Some("4")).unwrap().message.unwrap();
    assert!(message.contains("3% < 4, %3$s 5%"), "{message}");
}

#[test]
fn a_rule_must_also_hold_for_an_overridden_method() {
    let mut rule = rule("ENUM", &["GET", "POST"]);
    rule["rules"][0]["input"] = "{#request.method}".into();
    for (method, passes) in [("POST", true), ("DELETE", false)] {
        let mut exchange = exchange();
        assert!(exchange.attributes.set_platform("request.method", method));
        assert_eq!(
            run(NAME, &rule, Phase::Request, &mut exchange).is_continue(),
            passes
        );
    }
}

#[test]
fn an_encoded_name_does_not_hide_an_optional_parameter() {
    let mut rule = rule("MIN", &["3"]);
    rule["rules"][0]["input"] = "{#request.params['e'][0]}".into();
    rule["rules"][0]["isRequired"] = false.into();
    let mut exchange = exchange();
    exchange.request.query = tidegate_policy::Query::new(Some("%65=2"));
    assert!(!run(NAME, &rule, Phase::Request, &mut exchange).is_continue());
}

#[test]
fn a_semicolon_hides_no_part_of_a_parameter() {
    let configuration =
        json!({"rules": [{"input": "{#request.params['e'][0]}", "constraint": {"type": "MAIL"}}]});
    for (query, passes) in [("e=a@b.co;zz", false), ("e=a@b.co&f=a;b", true)] {
        let mut exchange = exchange();
        exchange.request.query = tidegate_policy::Query::new(Some(query));
        let outcome = run(NAME, &configuration, Phase::Request, &mut exchange);
        assert_eq!(outcome.is_continue(), passes, "{query}");
    }
}

#[test]
fn full_matching_rejects_a_value_that_only_contains_a_match() {
    for pattern in [
        "[0-9]+",
        "[0-9]+|none",
        "{#request.method == null ? '' : '[0-9]+'}",
    ] {
        let mut configuration = rule("PATTERN", &[pattern]);
        assert!(
            checked(&configuration, Some("1 or 1")).is_none(),
            "{pattern}"
        );
        configuration["rules"][0]["constraint"]["fullMatching"] = json!(true);
        assert!(
            checked(&configuration, Some("1 or 1")).is_some(),
            "{pattern}"
        );
        assert!(checked(&configuration, Some("12")).is_none(), "{pattern}");
    }
}
