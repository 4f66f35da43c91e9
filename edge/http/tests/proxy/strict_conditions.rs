//! `onExpressionError: fail`, wherever an HTTP API has a condition.

use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_edge_core::error_keys::CONDITION_EVALUATION_FAILED;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{
    add_header, api, key_plan, keyless_plan, object, snapshot,
};
use tidegate_model::{
    api::SHARED_POLICY_GROUP,
    config_snapshot::{OrganizationObject, SharedPolicyGroupObject},
};

use crate::{
    client::get,
    edge::{Edge, LogFile},
    traces::{request, trace},
    upstream::Upstream,
};

const NOT_ADMIN: &str = "{#request.headers['X-Role'][0] != 'admin'}";

/// Returns the path of each kind of condition, with an API on `/` that has it.
fn definitions(upstream: &Upstream, choice: &str) -> Vec<(&'static str, Value)> {
    let mut step = add_header("X-Ran", "yes");
    step["condition"] = json!(NOT_ADMIN);
    step["onExpressionError"] = json!(choice);
    let selected = json!([{"selectors": [
        {"type": "http", "path": "/"},
        {"type": "condition", "condition": NOT_ADMIN, "onExpressionError": choice}]}]);
    let running = |policy: &str, configuration: Value| json!([{"request": [{"policy": policy, "configuration": configuration, "onExpressionError": choice}]}]);
    let retry = running("retry", json!({"condition": NOT_ADMIN, "timeout": 20_000}));
    let cache = running(
        "cache",
        json!({"cacheName": "responses", "responseCondition": NOT_ADMIN}),
    );
    let resources = json!([{"name": "responses", "type": "cache", "configuration": {}}]);
    let mut plan = key_plan("gold");
    plan["selectionRule"] = json!(NOT_ADMIN);
    plan["onExpressionError"] = json!(choice);
    let cases = [
        (
            "flows[0].request[0].condition",
            json!({"flows": [{"request": [step]}]}),
        ),
        (
            "flows[0].response[0].condition",
            json!({"flows": [{"response": [step]}]}),
        ),
        (
            "flows[0].selectors[1].condition",
            json!({"flows": selected}),
        ),
        (
            "flows[0].selectors[1].condition",
            json!({"flows": selected, "flowExecution": {"mode": "best-match"}}),
        ),
        ("retry.condition", json!({"flows": retry})),
        (
            "cache.responseCondition",
            json!({"flows": cache, "resources": resources}),
        ),
        (
            "plans[0].selectionRule",
            json!({"plans": [plan, keyless_plan()]}),
        ),
    ];
    Vec::from(cases.map(|(path, fields)| {
        let mut definition = api("api", "/", &[&upstream.url()]);
        for (name, value) in fields.as_object().unwrap() {
            definition[name] = value.clone();
        }
        (path, definition)
    }))
}

#[test]
fn only_a_strict_condition_fails_the_request_and_every_failure_is_logged() {
    let upstream = Upstream::echo("a");
    let key = ("X-Gravitee-Api-Key", "any");
    for (choice, status) in [("fail", 500), ("default", 200)] {
        for (path, definition) in definitions(&upstream, choice) {
            let (log, file) = LogFile::start();
            let configuration = snapshot(1, vec![object(definition)], Vec::new());
            let edge = Edge::with(&configuration, WorkerSettings::default(), Some(log));
            let missing = get(edge.address, "/missing", &[key]);
            assert_eq!(missing.status, status, "{path}");
            assert!(!missing.body.contains(path), "{missing:?}");
            let given = get(edge.address, "/given", &[key, ("X-Role", "admin")]);
            assert_eq!(given.status, 200, "{path}");

            edge.wait_for(r#"tidegate_edge_http_failed_conditions_total{api="api"} 1"#);
            let logged = json!(file.records(edge)).to_string();
            assert!(logged.contains(path), "{logged}");
            assert_eq!(
                logged.contains(CONDITION_EVALUATION_FAILED),
                status == 500,
                "{logged}"
            );
        }
    }
}

#[test]
fn a_trace_shows_the_step_as_failed() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let (_, draft) = definitions(&upstream, "fail").remove(0);
    let trace = trace(&edge, draft, request("GET", "/")).unwrap();
    let step = &trace.steps[0];
    assert!(matches!(step.condition, Some(Err(_))));
    assert!(format!("{:?}", step.outcome).contains(CONDITION_EVALUATION_FAILED));
    assert!(trace.endpoint.is_none());
}

#[test]
fn groups_and_the_organization_have_strict_conditions_too() {
    let upstream = Upstream::echo("a");
    let places = ["X-Selector", "X-Organization", "X-Around", "X-Inside"];
    for (choice, status) in [("fail", 500), ("default", 200)] {
        let reading = |header: &str, mut part: Value| {
            part["condition"] = json!(NOT_ADMIN.replace("X-Role", header));
            part["onExpressionError"] = json!(choice);
            part
        };
        let step = |header: &str| reading(header, add_header("X-Ran", "yes"));
        let reference =
            json!({"policy": SHARED_POLICY_GROUP, "configuration": {"sharedPolicyGroupId": "g"}});
        let mut definition = api("api", "/", &[&upstream.url()]);
        definition["flows"] = json!([{"request": [reading("X-Around", reference)]}]);
        let mut deployed = Arc::unwrap_or_clone(object(definition));
        deployed.groups.insert("g".to_owned(), "g".to_owned());
        let mut configuration = snapshot(1, vec![Arc::new(deployed)], Vec::new());
        configuration.shared.groups = vec![Arc::new(SharedPolicyGroupObject {
            id: "g".to_owned(),
            definition: json!({"name": "g", "apiType": "proxy", "phase": "request", "steps": [step("X-Inside")]}),
            deployment_number: 1,
        })];
        let selector = reading("X-Selector", json!({"type": "condition"}));
        configuration.shared.organization = Some(Arc::new(OrganizationObject {
            id: "DEFAULT".to_owned(),
            definition: json!({"name": "o", "flows": [{"selectors": [selector], "request": [step("X-Organization")]}]}),
            deployment_number: 1,
        }));
        let edge = Edge::start(&configuration);
        let all = places.map(|name| (name, "guest"));
        assert_eq!(get(edge.address, "/", &all).status, 200);
        for missing in places {
            let others: Vec<_> = all
                .into_iter()
                .filter(|(name, _)| *name != missing)
                .collect();
            assert_eq!(get(edge.address, "/", &others).status, status, "{missing}");
        }
    }
}

#[test]
fn in_safe_mode_no_missing_or_malformed_value_skips_a_guard() {
    let upstream = Upstream::echo("a");
    let deny = json!({"policy": "ip-filtering", "configuration": {"whitelistIps": ["192.0.2.1"]}});
    let malformed = "{T(java.lang.Integer).parseInt(#request.headers['X-Pin'][0]) > 5}";
    for (step, condition, status) in [
        (&deny, NOT_ADMIN, 403),
        (&deny, "{#request.headers['X-Role'][0] == 'guest'}", 200),
        (&deny, "{#request.params['a'] != #request.params['b']}", 403),
        (&deny, malformed, 500),
        (&add_header("X-Ran", "yes"), malformed, 200),
    ] {
        let conditional = |mut part: Value| {
            part["condition"] = json!(condition);
            part["conditionMode"] = json!("safe");
            part
        };
        let selector = conditional(json!({"type": "condition"}));
        for flow in [
            json!({"request": [conditional(step.clone())]}),
            json!({"selectors": [selector], "request": [step]}),
        ] {
            let mut definition = api("api", "/", &[&upstream.url()]);
            definition["flows"] = json!([flow]);
            let edge = Edge::serving(vec![definition]);
            let response = get(edge.address, "/", &[("X-Pin", "text")]);
            assert_eq!(response.status, status, "{flow}");
        }
    }
}

#[test]
fn in_safe_mode_a_missing_value_selects_no_plan() {
    let upstream = Upstream::echo("a");
    for rule in [
        NOT_ADMIN,
        "{#request.headers.getFirst('X-Role') != 'admin'}",
    ] {
        let mut plan = keyless_plan();
        plan["selectionRule"] = json!(rule);
        plan["onExpressionError"] = json!("fail");
        plan["conditionMode"] = json!("safe");
        let mut definition = api("api", "/", &[&upstream.url()]);
        definition["plans"] = json!([plan]);
        let edge = Edge::serving(vec![definition]);
        assert_eq!(get(edge.address, "/", &[]).status, 401, "{rule}");
        assert_eq!(get(edge.address, "/", &[("X-Role", "a")]).status, 200);
    }
}
