//! The short forms of everyday jobs, and the warnings about their long forms.

use serde_json::{Value, json};
use tidegate_model::{Kind, Notice, SourceDocument};

use tidegate_pattern::Pattern;

use super::{
    convert_to_v2, parse_for_level,
    tests::{PROXY, api, assert_errors, manifest},
};
use crate::{check, requirements, to_gravitee_terms};

fn exported(canonical: &Value) -> Value {
    let stored = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": canonical});
    convert_to_v2(stored).manifest["spec"].take()
}

fn whole() -> Value {
    json!({
        "path": "/",
        "cors": {"allowOrigin": ["https://*.example.com", "http://localhost:*", "https://a.example"], "allowCredentials": true},
        "target": {
            "url": "https://a.test", "timeout": "2m", "keepHost": true, "ssl": {"trustAll": true},
            "oauth2": {"endpoint": "https://id.test/token", "clientId": "edge", "clientSecret": "{#secrets.get('/files/id:edge')}"},
        },
        "request": [{"policy": "grpc-web"}],
        "plans": [
            {"name": "Open", "security": "key-less", "paths": ["/health"]},
            {"name": "Keys", "security": "api-key", "rateLimit": "100/minute per user", "flows": [{"target": "http://keys.test"}]},
        ],
        "flows": [
            {"selectors": [{"path": "/api"}], "target": "http://api.test"},
            {"selectors": [{"headers": {"X-Version": "2"}}], "target": {"url": ["http://b.test", "http://c.test"], "healthCheck": "/up"}},
            {"selectors": [{"path": "/reports"}], "target": {"timeout": "5m"}},
            {"selectors": [{"path": "/login", "methods": ["POST"]}], "rateLimit": "5/minute per address"},
        ],
    })
}

fn read(spec: &Value) -> Value {
    let text = spec.to_string();
    api(&text[1..text.len() - 1])
}

#[test]
fn an_export_shows_what_was_written() {
    let canonical = read(&whole());
    assert_eq!(check(&canonical, &[]).notices, []);
    let exported = exported(&canonical);
    for (field, written) in whole().as_object().unwrap() {
        assert_eq!(&exported[field], written, "{field}");
    }
}

#[test]
fn a_target_with_its_own_url_inherits_no_credentials() {
    let canonical = read(&whole());
    let settings = |flow: usize| {
        let groups = canonical["endpointGroups"].as_array().unwrap();
        let group = groups
            .iter()
            .find(|group| group["name"] == canonical["flows"][flow]["endpointGroup"]);
        let shared = &group.unwrap()["sharedConfiguration"];
        json!([
            shared["http"]["readTimeout"],
            shared["ssl"].is_object(),
            shared["oauth2"].is_object()
        ])
    };
    assert_eq!(settings(1), json!([120_000, false, false]));
    assert_eq!(settings(3), json!([300_000, true, true]));
}

#[test]
fn a_limit_does_not_narrow_a_flow_that_denies_access() {
    let flow = |step: Value| json!({"selectors": [{"path": "/admin"}], "rateLimit": "1/s", "request": [step]});
    let guard = json!({"policy": "ip-filtering", "configuration": {"whitelistIps": ["192.0.2.1"]}});
    let flows = [flow(guard), flow(json!({"policy": "grpc-web"}))];
    let canonical = read(&json!({"path": "/", "target": "http://a.test", "flows": flows}));
    let operator = |flow: usize| &canonical["flows"][flow]["selectors"][0]["pathOperator"];
    assert_eq!(
        [operator(0), operator(1)],
        [&Value::Null, &json!("SEGMENTS")]
    );
}

#[test]
fn a_selector_matches_whole_segments_unless_its_flow_protects() {
    let mock = |status: &str| json!({"policy": "mock", "configuration": {"status": status}});
    let removal = json!({"policy": "transform-headers", "configuration": {"removeHeaders": ["A"]}});
    for (path, step, expected) in [
        ("/health", mock("200"), json!("SEGMENTS")),
        ("/a/:id", json!({"policy": "grpc-web"}), json!("SEGMENTS")),
        ("/(?!a)", mock("200"), Value::Null),
        ("/admin", mock("403"), Value::Null),
        ("/orders", removal, Value::Null),
    ] {
        let flows = json!([{"selectors": [{"path": path}], "request": [step]}]);
        let mut stored = read(&json!({"path": "/", "target": "https://a.test", "flows": flows}));
        let operator = |spec: &Value| spec["flows"][0]["selectors"][0]["pathOperator"].clone();
        assert_eq!(operator(&stored), expected, "{path}");
        assert_eq!(operator(&exported(&stored)), Value::Null, "{path}");

        let selector = stored["flows"][0]["selectors"][0].as_object_mut().unwrap();
        if selector.shift_remove("pathOperator").is_some() {
            assert_eq!(operator(&exported(&stored)), "STARTS_WITH", "{path}");
        }
    }
}

#[test]
fn cors_methods_can_be_in_lower_case() {
    let cors = json!({"allowOrigin": ["*"], "allowMethods": ["post"]});
    let canonical = read(&json!({"path": "/", "target": "http://a.test", "cors": cors}));
    assert_eq!(
        canonical["listeners"][0]["cors"]["allowMethods"],
        json!(["POST"])
    );
}

#[test]
fn an_error_names_the_written_field() {
    let jwt =
        "plans: [{name: p, security: {type: jwt, configuration: {issuer: 'https://id.test'}}}]";
    for (fields, error) in [
        (
            "cors: {allowOrigin: ['*'], allowCredentials: true}",
            "cors.allowOrigin[0]: ",
        ),
        (
            "cors: {allowOrigin: ['https://*example.com']}",
            "cors.allowOrigin[0]: ",
        ),
        (
            "cors: {allowOrigin: ['https://example.com/']}",
            "cors.allowOrigin[0]: ",
        ),
        ("cors: {allowOrigin: ['*'], maxAge: soon}", "cors.maxAge: "),
        ("cors: true", "cors.allowOrigin: "),
        ("maxBodySize: 1MB", "the policy `request-content-limit`"),
        (
            "request: [{policy: mirror}]",
            "the policy `traffic-shadowing`",
        ),
        ("rateLimit: 1/s", "`plans` or `flows`"),
        (
            "request: [{policy: retry, configuration: {delay: 1s}}]",
            "without a unit",
        ),
        ("flows: [{selectors: [{path: '/b/{id}'}]}]", "`:id`"),
        ("responseTemplates: {401: {body: a}}", "`*/*`"),
        (
            "plans: [{name: p, security: key-less, paths: [/docs/*]}]",
            "plans[0].paths[0]: ",
        ),
        (
            "plans: [{name: p, security: key-less, paths: []}]",
            "plans[0].paths: ",
        ),
        (
            "plans: [{name: p, security: key-less, rateLimit: 1/s per ip}]",
            "`per address`",
        ),
        (jwt, "plans[0].security.configuration.audiences: "),
        (
            "request: [{policy: grpc-web}], flows: [{target: b.test}]",
            "flows[0].target: ",
        ),
        (
            "flows: [{target: {timeout: 5}}]",
            "flows[0].target.timeout: ",
        ),
        (
            "flows: [{endpointGroup: other}]",
            "flows[0].endpointGroup: ",
        ),
        (
            "flows: [{rateLimit: 1/s, request: [{policy: none}]}]",
            "flows[0].request[0].policy: ",
        ),
        (
            "flows: [{selectors: [{headers: {Host: a}}]}]",
            "flows[0].selectors[0].headers: ",
        ),
    ] {
        assert_errors(
            &manifest("Api", &format!("{PROXY}, {fields}")),
            &[("4", error)],
        );
    }
}

#[test]
fn a_default_waits_for_its_feature_level() {
    let needs_level_8 = |step: &str, level| {
        let text = manifest("Api", &format!("{PROXY}, request: [{step}]"));
        let (SourceDocument::Api(read), _) = parse_for_level("a", text.as_bytes(), level)
            .unwrap()
            .remove(0)
        else {
            panic!("no API");
        };
        !requirements(Kind::Api, &read.canonical).is_empty()
    };
    for step in ["{policy: retry}", "{policy: policy-circuit-breaker}"] {
        assert!(!needs_level_8(step, 7) && needs_level_8(step, 8), "{step}");
    }
    assert!(needs_level_8(
        "{policy: retry, configuration: {idempotentOnly: true}}",
        7
    ));
}

#[test]
fn gravitee_gets_valid_rules_instead_of_paths_and_headers() {
    let mut canonical = read(&whole());
    to_gravitee_terms(&mut canonical);
    assert_eq!(check(&canonical, &[]).violations, []);
    let lacking = format!("{:?}", requirements(Kind::Api, &canonical));
    assert!(
        !lacking.contains("paths") && !lacking.contains("selectors"),
        "{lacking}"
    );
    assert!(lacking.contains("endpointGroup"), "{lacking}");
}

#[test]
fn a_keyless_plan_beside_a_protected_one_states_its_paths() {
    let plans = |paths: &str| {
        format!(
            "{PROXY}, plans: [{{name: k, security: api-key}}, {{name: o, security: key-less{paths}}}]"
        )
    };
    let errors = crate::parse_source("a.yaml", manifest("Api", &plans("")).as_bytes()).unwrap_err();
    assert!(
        matches!(&errors[..], [only] if only.path == "plans[1]" && only.expected.contains("paths: [/]")),
        "{errors:?}"
    );
    assert_eq!(
        check(&api(&plans(", exceptPaths: [/admin]")), &[]).notices,
        []
    );

    let mut stored = api(&plans(", paths: [/]"));
    stored["plans"][1].as_object_mut().unwrap().remove("paths");
    assert_eq!(
        check(&stored, &[]).notices[0].code.to_string(),
        "open-access"
    );
    assert_eq!(exported(&stored)["plans"][1]["paths"], json!(["/"]));
}

#[test]
fn gravitee_gets_a_rule_instead_of_excepted_paths() {
    let mut canonical = api(&format!(
        "{PROXY}, plans: [{{name: o, security: key-less, exceptPaths: [/admin]}}]"
    ));
    to_gravitee_terms(&mut canonical);
    let rule = canonical["plans"][0]["selectionRule"].as_str().unwrap();
    let pattern = Pattern::compile_whole(rule.split('\'').nth(1).unwrap()).unwrap();
    for path in ["", "/", "/administrators", "/a/admin", "/.well-known/a"] {
        assert!(pattern.is_match(path).unwrap(), "{path}");
    }
    for path in [
        "/admin",
        "/Admin/a",
        "//admin",
        "/%61dmin",
        "/admin;a",
        "/a/../admin",
        "/./admin",
    ] {
        assert!(!pattern.is_match(path).unwrap(), "{path}");
    }
}

/// Each specification must get one notice, with this code and with this text in its remedy. Only a warning lets it pass.
fn assert_warnings(cases: &[(String, &str, &str)]) {
    for (spec, code, remedy) in cases {
        let text = manifest("Api", spec);
        let written = tidegate_model::parse_value("a", text.as_bytes()).unwrap();
        let Ok(SourceDocument::Api(read)) = super::read_unchecked(written) else {
            panic!("{spec}");
        };
        let notices = check(&read.canonical, &[]).notices;
        let is_warning =
            |notice: &Notice| notice.severity == tidegate_model::NoticeSeverity::Warning;
        assert_eq!(
            super::parse_source("a", text.as_bytes()).is_ok(),
            notices.iter().all(is_warning),
            "{spec}"
        );
        let is_expected =
            |only: &Notice| only.code.to_string() == *code && only.remedy.contains(remedy);
        assert!(
            matches!(&notices[..], [only] if is_expected(only)),
            "{spec}: {notices:#?}"
        );
    }
}

fn step(policy: &str, settings: &str) -> String {
    format!("{PROXY}, request: [{{policy: {policy}, configuration: {{{settings}}}}}]")
}

#[test]
fn settings_of_access_that_misbehave_get_a_warning() {
    let plans = |plans: &str| format!("{PROXY}, plans: [{plans}]");
    let cors = |fields: &str| {
        format!(
            "target: 'http://a.test', listeners: [{{paths: [{{path: /a}}], cors: {{enabled: true, {fields}}}}}]"
        )
    };
    let users = "{name: u, type: auth-provider-inline-resource, configuration: {users: [{username: a, password: '$apr1$hash'}]}}";
    assert_warnings(&[
        (
            plans("{name: o, security: key-less, paths: [/a/up]}"),
            "never-matches",
            "`/up`",
        ),
        (
            cors("allowOrigin: ['https://*.a.test'], allowMethods: [GET]"),
            "never-matches",
            r"+\.a\.test",
        ),
        (cors("allowOrigin: ['*']"), "never-matches", "methods"),
        (
            step("resource-filtering", "blacklist: [{pattern: /actuator/.*}]"),
            "invalid-pattern",
            "**",
        ),
        (
            format!("{PROXY}, responseTemplates: {{API_KEY_MISSING: {{'*/*': {{body: a}}}}}}"),
            "never-matches",
            "`401`",
        ),
        (
            format!("{PROXY}, resources: [{users}]"),
            "never-matches",
            "#secrets",
        ),
    ]);
}

#[test]
fn routes_and_limits_that_misbehave_get_a_warning() {
    let route = |rule: &str| step("dynamic-routing", &format!("rules: [{rule}]"));
    let selector = |selector: &str| {
        format!("{PROXY}, flows: [{{selectors: [{selector}], target: 'http://b.test'}}]")
    };
    assert_warnings(&[
        (
            route("{pattern: '/api/(.*)', url: /b}"),
            "never-matches",
            "`target`",
        ),
        (
            route("{pattern: '/(.*)', url: /b/$1}"),
            "never-matches",
            "#group[0]",
        ),
        (
            route(r#"{pattern: '/(.*)', url: "{#endpoints['defualt']}/b"}"#),
            "never-matches",
            "'default'",
        ),
        (
            selector(r#"{condition: "{#request.headers['X'] == '2'}"}"#),
            "never-matches",
            "`headers`",
        ),
        (
            selector(r#"{condition: "{#request.path.startsWith('/secrets')}"}"#),
            "never-matches",
            "pathInfo",
        ),
        (
            selector("{path: /users/*/secrets}"),
            "never-matches",
            "/users/:name/secrets",
        ),
    ]);
}

#[test]
fn keyless_is_read_as_key_less() {
    let plan = |security: &str| {
        api(&format!(
            "{PROXY}, plans: [{{name: o, security: {security}}}]"
        ))
    };
    for security in ["keyless", "KEYLESS", "{type: keyless}"] {
        assert_eq!(plan(security), plan("key-less"), "{security}");
    }
}

#[test]
fn a_keyless_plan_is_told_which_paths_to_leave_out() {
    let plans =
        "plans: [{name: o, security: key-less}, {name: k, security: api-key, paths: [/admin]}]";
    assert_errors(
        &manifest("Api", &format!("{PROXY}, {plans}")),
        &[("4: plans[0]", "`exceptPaths: [/admin]`")],
    );
}
