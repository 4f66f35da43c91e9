//! Errors that must name the spelling which works.

use serde_json::json;

use super::{
    convert_to_v2, parse_source,
    tests::{PROXY, api, manifest},
};

#[track_caller]
fn assert_names(kind: &str, spec: &str, spelling: &str) {
    let found = parse_source("a.yaml", manifest(kind, spec).as_bytes()).unwrap_err();
    assert!(
        found.iter().any(|error| error.expected.contains(spelling)),
        "{spec}: {found:#?}"
    );
}

#[test]
fn a_second_selector_of_a_type_names_what_to_write() {
    for (selectors, spelling) in [
        ("{path: /b}, {path: /c}", "one flow for each path"),
        (
            "{path: /b}, {methods: [GET]}",
            "`methods` and `headers` in the same selector",
        ),
        ("{condition: '{(true)}'}, {condition: '{(false)}'}", "`&&`"),
    ] {
        let flows = format!("flows: [{{selectors: [{selectors}]}}]");
        assert_names("Api", &format!("{PROXY}, {flows}"), spelling);
        assert_names("Organization", &flows, spelling);
    }
}

#[test]
fn a_selector_in_a_plan_names_the_selection_rule() {
    for field in [
        "methods: [GET]",
        "method: GET",
        "headers: {a: b}",
        "condition: a",
        "selectors: []",
    ] {
        let spec = format!("{PROXY}, plans: [{{name: p, security: api-key, {field}}}]");
        assert_names("Api", &spec, "`selectionRule: ");
    }
}

#[test]
fn the_key_of_a_jwt_under_another_name_names_its_field() {
    for field in ["secret", "key", "publicKey", "jwksUrl", "jwksUri"] {
        let configuration = format!("configuration: {{{field}: a, anyAudience: true}}");
        for part in [
            format!("plans: [{{name: p, security: {{type: jwt, {configuration}}}}}]"),
            format!("request: [{{policy: jwt, {configuration}}}]"),
        ] {
            assert_names(
                "Api",
                &format!("{PROXY}, {part}"),
                "`resolverParameter`, with",
            );
        }
    }
}

#[test]
fn a_rule_on_the_path_or_the_method_needs_a_decision_of_the_other_plans() {
    let spec = |users: &str, rule: &str| {
        format!(
            "{PROXY}, plans: [{{name: Users, security: api-key{users}}}, {{name: Admins, security: api-key, selectionRule: \"{rule}\"}}]"
        )
    };
    for rule in [
        "{#request.pathInfo.startsWith('/admin')}",
        "#request.method != 'GET'",
    ] {
        assert_names("Api", &spec("", rule), "`paths: [/]`");
        assert_names("Api", &spec("", rule), "opposite `selectionRule`");
        api(&spec(", exceptPaths: [/admin]", rule));
        api(&spec(
            ", selectionRule: \"{#request.method == 'GET'}\"",
            rule,
        ));

        let mut stored = api(&spec(", paths: [/]", rule));
        stored["plans"][0]
            .as_object_mut()
            .unwrap()
            .shift_remove("paths");
        let exported = convert_to_v2(
            json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": stored}),
        );
        assert_eq!(exported.rejected, []);
        assert_eq!(exported.manifest["spec"]["plans"][0]["paths"], json!(["/"]));
    }
    api(&spec("", "{#request.headers['X-Tier'][0] == 'gold'}"));
}

#[test]
fn a_step_in_another_notation_names_its_spelling() {
    for (step, spelling) in [
        (
            "{policy: json-validation, configuration: {schema: {type: object}}}",
            "`schema: |`",
        ),
        (
            "{policy: request-content-limit, configuration: {limit: 1KB}}",
            "`limit: 1024`",
        ),
        (
            "{policy: request-content-limit, configuration: {limit: 10 MiB}}",
            "`limit: 10485760`",
        ),
        (
            "{policy: api-key}",
            "`plans: [{name: Clients, security: api-key}]`",
        ),
    ] {
        assert_names("Api", &format!("{PROXY}, request: [{step}]"), spelling);
    }
}

#[test]
fn a_json_schema_has_only_known_keywords() {
    let spec = |schema: &str| {
        format!(
            "{PROXY}, request: [{{policy: json-validation, configuration: {{schema: '{schema}'}}}}]"
        )
    };
    for (schema, spelling) in [
        (r#"{"require": ["a"]}"#, "`required`"),
        (
            r#"{"properties": {"a": {"items": [{"maxlength": 3}]}}}"#,
            "`maxLength`",
        ),
        (
            r#"{"type": "object", "name": {"type": "string"}}"#,
            "`name` inside `properties`",
        ),
    ] {
        assert_names("Api", &spec(schema), spelling);
    }
    for schema in [
        r#"{"properties": {"require": {"x-a": {"b": 1}, "nullable": true, "example": {"c": 1}}}}"#,
        r##"{"items": {"$ref": "#/components/a"}, "components": {"a": {"enum": [{"d": 1}]}}}"##,
        r#"{"$schema":"http://json-schema.org/draft-07/schema#","anyOf":[{"own":1}],"definitions":{}}"#,
    ] {
        api(&spec(schema));
    }
}

#[test]
fn a_member_of_an_api_names_its_user_in_source_id() {
    let spec = |member: &str| format!("{PROXY}, members: [{member}]");
    assert_names("Api", &spec("{user: ada, role: owner}"), "`sourceId: ada`");
    assert_names("Api", &spec("{group: sales}"), "`groups: [sales]`");
    api(&spec("{sourceId: ada, role: owner}"));
}
