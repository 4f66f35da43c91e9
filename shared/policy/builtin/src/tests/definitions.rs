//! Tests for validation of whole definitions.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tidegate_model::api::{ApiKind, Resource, Step};
use tidegate_model::{Api, Asset, AssetKind};
use tidegate_policy::{CompileContext, Phase, resolved};

use crate::routing::shared_policy_group::NoGroups;
use crate::testing::example;
use crate::{
    POLICIES, SECURITY_KINDS, compile_steps, find, find_security, undeployable, undeployable_asset,
    validate_api,
};

fn api(flows: &Value, plans: &Value) -> Api {
    let document = json!({
        "id": "shop", "name": "Shop", "apiVersion": "1", "definitionVersion": "4.0.0",
        "type": "proxy",
        "listeners": [{"type": "http", "paths": [{"path": "/shop/"}],
            "entrypoints": [{"type": "http-proxy"}]}],
        "endpointGroups": [{"name": "default", "type": "http-proxy", "endpoints": [{
            "name": "one", "type": "http-proxy", "configuration": {"target": "http://localhost"}}]}],
        "flows": flows, "plans": plans
    });
    Api::from_canonical(&document).unwrap()
}

fn plan(kind: &str, configuration: &Value) -> Value {
    json!({"id": kind, "name": kind, "mode": "standard", "status": "published",
        "security": {"type": kind, "configuration": configuration}})
}

fn step(policy: &str, configuration: &Value) -> Value {
    json!({"policy": policy, "enabled": true, "configuration": configuration})
}

#[test]
fn every_wrong_configuration_is_reported_with_its_path() {
    let flows = json!([{
        "name": "f", "enabled": true,
        "selectors": [{"type": "condition", "condition": "{#a +}"}],
        "request": [
            step("mock", &json!({})),
            step("transform-headers", &json!({"addHeaders": [{"name": []}], "removeHeaders": "x"})),
            {"policy": "mock", "enabled": false, "condition": "{#b.}", "configuration": {}}
        ],
        "response": [step("policy-assign-attributes", &json!({"attributes": [{"name": " "}]}))]
    }]);
    let plans = json!([plan(
        "api-key",
        &json!({"enableCustomApiKeyHeader": true, "propagateApiKey": "yes"})
    )]);
    let (violations, _) = validate_api(&api(&flows, &plans));
    let mut paths: Vec<&str> = violations.iter().map(|found| found.path.as_str()).collect();
    paths.sort_unstable();
    assert_eq!(
        paths,
        [
            "flows[0].request[1].configuration.addHeaders[0].name",
            "flows[0].request[1].configuration.removeHeaders",
            "flows[0].request[2].condition",
            "flows[0].response[0].configuration.attributes[0].name",
            "flows[0].selectors[0].condition",
            "plans[0].security.configuration.propagateApiKey",
        ]
    );
}

#[test]
fn unknown_policies_block_deployment_only_when_enabled() {
    let flows = json!([{
        "name": "f", "enabled": true,
        "request": [
            step("mock", &json!({"scope": "REQUEST", "extra": 1})),
            step("unheard-of", &json!({})),
            {"policy": "unheard-of", "enabled": false}
        ],
        "response": [step("mock", &json!({}))]
    }, {"name": "g", "enabled": false, "request": [step("unheard-of", &json!({}))]}]);
    let api = api(
        &flows,
        &json!([
            plan("key-less", &Value::Null),
            plan("mtls", &json!({"a": 1}))
        ]),
    );
    let (violations, notices) = validate_api(&api);
    assert!(violations.is_empty(), "{violations:?}");
    let notices: Vec<(&str, &str)> = notices
        .iter()
        .map(|notice| (notice.code.as_str(), notice.path.as_str()))
        .collect();
    assert_eq!(
        notices,
        [
            ("unknown-field", "flows[0].request[0].configuration.extra"),
            ("undeployable", "flows[0].request[1].policy"),
            ("undeployable", "flows[0].request[2].policy"),
            ("unused-step", "flows[0].response[0]"),
            ("undeployable", "flows[1].request[0].policy"),
            ("unknown-field", "plans[1].security.configuration.a"),
        ]
    );
    let rejected: Vec<String> = undeployable(&api)
        .into_iter()
        .map(|found| found.path)
        .collect();
    assert_eq!(rejected, ["flows[0].request[1].policy"]);
}

#[test]
fn detects_unusable_openapi_spec_at_validation() {
    let step = step("oas-validation", &json!({"resourceName": "specification"}));
    let mut api = api(&json!([{"name": "f", "request": [step]}]), &json!([]));
    for (content, expected) in [
        ("{openapi: 3.0.3, paths: {}}", None),
        (
            "{swagger: '1.2', paths: {}}",
            Some("resources[0].configuration.content"),
        ),
    ] {
        api.resources = vec![Resource {
            name: "specification".to_owned(),
            kind: "content-provider-inline-resource".to_owned(),
            enabled: true,
            configuration: json!({"content": content}),
        }];
        let (violations, _) = validate_api(&api);
        let found = violations.first().map(|found| found.path.as_str());
        assert_eq!(found, expected, "{violations:?}");
    }
}

#[test]
fn reports_missing_resource_at_validation() {
    let flows = json!([{"name": "f", "request": [
        step("cache", &json!({"cacheName": "answers"})),
        step("cache", &json!({"cacheName": "anwsers"})),
        step("cache", &json!({"cacheName": "{#properties['cache']}"})),
        step("policy-basic-authentication", &json!({"authenticationProviders": ["users"]})),
        {"policy": "cache", "enabled": false, "configuration": {"cacheName": "later"}}
    ]}]);
    let mut api = api(
        &flows,
        &json!([plan("oauth2", &json!({"oauthResource": "identity"}))]),
    );
    api.resources = vec![Resource {
        name: "answers".to_owned(),
        kind: "cache".to_owned(),
        enabled: true,
        configuration: json!({}),
    }];
    let (violations, notices) = validate_api(&api);
    assert!(violations.is_empty(), "{violations:?}");
    let reported: Vec<(&str, &str)> = notices
        .iter()
        .map(|notice| (notice.path.as_str(), notice.message.as_str()))
        .collect();
    assert_eq!(
        reported,
        [
            (
                "flows[0].request[1].configuration.cacheName",
                "the API has no enabled resource 'anwsers'"
            ),
            (
                "flows[0].request[3].configuration.authenticationProviders",
                "the API has no enabled resource 'users'"
            ),
            (
                "plans[0].security.configuration.oauthResource",
                "the API has no enabled resource 'identity'"
            ),
        ]
    );
}

#[test]
fn chains_contain_only_active_steps() {
    let flows = json!([{"name": "f", "request": [
        {"policy": "mock", "name": "Answer", "configuration": {}, "condition": "{#request.content != ''}"},
        {"policy": "mock", "enabled": false}
    ]}]);
    let api = api(&flows, &json!([]));
    let steps: &[Step] = &api.flows[0].request;
    let ctx = |phase| CompileContext {
        phase,
        environment: "DEFAULT",
        api: "shop",
        files: None,
        has_strict_conditions: false,
        is_kafka: false,
    };
    let chain = compile_steps(steps, "flows[0].request", &ctx(Phase::Request), &NoGroups).unwrap();
    assert_eq!(chain.steps().len(), 1);
    assert_eq!(&*chain.steps()[0].name, "Answer");
    assert!(chain.needs().request_content);
    let elsewhere =
        compile_steps(steps, "flows[0].response", &ctx(Phase::Response), &NoGroups).unwrap();
    assert!(elsewhere.is_empty());
}

#[test]
fn names_are_unique_and_schemas_describe_every_field() {
    let policies: Vec<&str> = POLICIES.iter().map(|policy| policy.name()).collect();
    let kinds: Vec<&str> = SECURITY_KINDS.iter().map(|kind| kind.name).collect();
    for mut names in [policies, kinds] {
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
    }
    for policy in POLICIES {
        let schema = policy.schema();
        // A policy without a configuration has no properties.
        let fields = schema["properties"].as_object();
        for (name, field) in fields.into_iter().flatten() {
            assert!(field["description"].is_string(), "{}.{name}", policy.name());
        }
    }
}

/// Returns the schema of the field at a path such as `rules[].status`, and whether it is required.
fn field<'s>(root: &'s Value, path: &str) -> Option<(&'s Value, bool)> {
    let mut found = (root, false);
    for part in path.split('.') {
        let object = resolved(root, found.0);
        let object = resolved(root, object.get("items").unwrap_or(object));
        let name = part.trim_end_matches("[]");
        let mut required = object["required"].as_array().into_iter().flatten();
        let is_required = required.any(|one| one == name);
        found = (object["properties"].get(name)?, is_required);
    }
    Some(found)
}

fn written_default(field: &Value) -> Option<&Value> {
    field.get("x-v2-default").or(field.get("x-safe-default"))
}

/// Pages and schemas must agree on required fields and on the defaults of `tidegate/v2`.
#[test]
fn pages_and_schemas_have_same_defaults() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/policies");
    let pages = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let mut compared = 0;
    for page in pages.filter_map(|page| fs::read_to_string(page).ok()) {
        let name = page.lines().next().unwrap().trim_start_matches("# ");
        let security = || find_security(name).map(|kind| (kind.schema)());
        let schema = find(name).map(|policy| policy.schema()).or_else(security);
        let Some(schema) = schema else { continue };
        // Checks that the page's step names this policy.
        example(
            name.trim_start_matches("policy-")
                .trim_end_matches("-policy"),
        );
        for (option, field) in schema["properties"].as_object().into_iter().flatten() {
            if let Some(default) = written_default(field) {
                let start = format!("| `{option}` | {default} |").replace('"', "`");
                let row = page.lines().find(|row| row.starts_with(&start));
                assert!(row.is_some(), "{name}: {option}");
                let older = field.get("default").filter(|older| !older.is_null());
                if let Some(older) = older.filter(|_| field.get("x-safe-default").is_none()) {
                    let stated = format!("defaults to {older}.").replace('"', "`");
                    assert!(row.unwrap().contains(&stated), "{name}: {option}");
                }
            }
        }
        for row in page.lines().filter(|line| line.starts_with("| `")) {
            let cells: Vec<&str> = row.trim_matches('|').split(" | ").map(str::trim).collect();
            let &[option, default, _] = cells.as_slice() else {
                continue;
            };
            let Some((field, is_required)) = field(&schema, option.trim_matches('`')) else {
                continue;
            };
            let v2_default = written_default(field);
            let is_required = is_required && v2_default.is_none();
            assert_eq!(default == "required", is_required, "{name}: {option}");
            let code = default.trim_matches('`');
            let is_word = default.len() == code.len() + 2 && !code.contains('`');
            let documented: Option<Value> = serde_json::from_str(code).ok();
            let documented = documented.or_else(|| is_word.then(|| code.into()));
            // Defaults described in prose have no schema equivalent.
            let Some(documented) = documented.filter(|documented| !documented.is_null()) else {
                continue;
            };
            let reported = v2_default.or_else(|| field.get("default"));
            let reported = reported.or_else(|| resolved(&schema, field).get("default"));
            assert_eq!(
                reported.unwrap_or(&Value::Bool(false)),
                &documented,
                "{name}: {option}"
            );
            compared += 1;
        }
    }
    assert!(compared > 150, "{compared}");
}

#[test]
fn undeployable_step_is_stored_with_notice_and_rejected_on_deploy() {
    let flows = json!([{"name": "f", "enabled": true, "request": [
        step("groovy", &json!({"script": "1"})),
        {"policy": "groovy", "enabled": false, "configuration": {"script": "2"}}
    ]}]);
    let api = api(&flows, &json!([]));
    let (violations, notices) = validate_api(&api);
    assert!(violations.is_empty(), "{violations:?}");
    let places: Vec<(&str, &str)> = notices
        .iter()
        .map(|notice| (notice.code.as_str(), notice.path.as_str()))
        .collect();
    assert_eq!(
        places,
        [
            ("undeployable", "flows[0].request[0].configuration.script"),
            ("undeployable", "flows[0].request[1].configuration.script"),
        ]
    );
    let rejected = undeployable(&api);
    assert_eq!(rejected.len(), 1);
    assert_eq!(rejected[0].path, "flows[0].request[0].configuration.script");
    let ctx = CompileContext {
        phase: Phase::Request,
        environment: "DEFAULT",
        api: "shop",
        files: None,
        has_strict_conditions: false,
        is_kafka: false,
    };
    let steps: &[Step] = &api.flows[0].request;
    assert_eq!(
        compile_steps(steps, "s", &ctx, &NoGroups)
            .unwrap_err()
            .len(),
        1
    );
}

#[test]
fn rejects_unselectable_flow() {
    let selectors = json!([{"type": "http", "path": "/"}, {"type": "a2a"}]);
    let flow = |enabled: bool| json!({"name": "f", "enabled": enabled, "selectors": selectors});
    let flows = json!([flow(false), flow(true)]);
    let organization = json!({"id": "DEFAULT", "name": "Default", "flows": flows});
    let organization = Asset::from_canonical(AssetKind::Organization, &organization).unwrap();
    for rejected in [
        undeployable(&api(&flows, &json!([]))),
        undeployable_asset(&organization),
    ] {
        let paths: Vec<&str> = rejected.iter().map(|found| found.path.as_str()).collect();
        assert_eq!(paths, ["flows[1].selectors[1].type"]);
    }
}

#[test]
fn policies_of_another_protocol_cannot_be_deployed() {
    let acl = step("kafka-acl", &json!({}));
    let flows =
        json!([{"name": "f", "enabled": true, "interact": [acl, step("mock", &json!({}))]}]);
    let mut api = api(&flows, &json!([]));
    let rejected = |api: &Api| -> Vec<String> {
        let rejected = undeployable(api).into_iter();
        rejected.map(|found| found.path).collect()
    };
    assert_eq!(rejected(&api), ["flows[0].interact[0].policy"]);
    api.kind = ApiKind::Native;
    assert_eq!(rejected(&api), ["flows[0].interact[1].policy"]);
}
