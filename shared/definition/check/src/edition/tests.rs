use serde_json::{Value, json};
use tidegate_model::{
    DocumentFormat, Edition, ExportInfo, NoticeCode, SourceDocument, declared_kinds::plain_kind,
    export, manifests::SPECS,
};

use super::{parse_file, parse_source, parse_with_lines};

pub(super) const PROXY: &str = "path: /a, target: 'http://a.test'";
const LIMIT: &str = "{policy: rate-limit, configuration: {rate: {limit: 1, periodTime: 1}}}";

pub(super) fn manifest(kind: &str, spec: &str) -> String {
    format!("apiVersion: tidegate/v2\nkind: {kind}\nmetadata: {{name: a}}\nspec: {{{spec}}}\n")
}

fn canonical(text: &str) -> Value {
    match parse_source("a.yaml", text.as_bytes()).unwrap().remove(0) {
        SourceDocument::Api(api) => api.canonical,
        SourceDocument::Asset(asset) => asset.canonical,
        other => panic!("{other:?}"),
    }
}

pub(super) fn api(spec: &str) -> Value {
    canonical(&manifest("Api", spec))
}

/// Each error must have the position and contain the text of its pair.
#[track_caller]
pub(super) fn assert_errors(text: &str, expected: &[(&str, &str)]) {
    let found = parse_source("a.yaml", text.as_bytes()).unwrap_err();
    let found: Vec<_> = found.iter().map(ToString::to_string).collect();
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (error, (position, part)) in found.iter().zip(expected) {
        assert!(
            error.starts_with(&format!("a.yaml:{position}: ")) && error.contains(part),
            "{found:#?}"
        );
    }
}

#[test]
fn short_forms_become_an_ordinary_definition_without_warnings() {
    let read = api(&format!(
        "{PROXY}, host: a.example, plans: [{{name: p, security: api-key, rateLimit: 100/min, quota: 9/day}}]"
    ));
    assert_eq!(
        read["listeners"][0]["paths"],
        json!([{"path": "/a", "host": "a.example"}])
    );
    assert_eq!(
        read["listeners"],
        api("path: a.example/a, target: ['http://a.test']")["listeners"]
    );
    assert_eq!(
        read["endpointGroups"],
        json!([{
            "name": "default", "type": "http-proxy", "sharedConfiguration": {"http": {
                "readTimeout": 60_000, "maxConcurrentConnections": 1024, "useCompression": false, "propagateClientAcceptEncoding": true,
            }},
            "endpoints": [{"name": "default-1", "type": "http-proxy", "inheritConfiguration": true,
                           "configuration": {"target": "http://a.test"}}],
        }])
    );
    let plan = &read["plans"][0];
    assert_eq!(plan["status"], "published");
    assert_eq!(
        plan["flows"][0]["request"][1]["configuration"]["onUnreachable"],
        "local"
    );
    assert_eq!(crate::check(&read, &[]).notices, []);
    let exported = export(&read, DocumentFormat::Native, &ExportInfo::default());
    assert_eq!(canonical(&exported), read);
    assert_eq!(
        canonical(&exported.replace("tidegate/v1", "tidegate/v2")),
        read
    );
    assert_eq!(api(PROXY)["plans"], json!([]));
}

#[test]
fn only_this_reader_returns_the_edition() {
    let text = manifest("Api", PROXY);
    assert!(tidegate_model::parse_source("a", text.as_bytes()).is_err());
    assert_eq!(
        parse_source("a", text.as_bytes()).unwrap()[0].edition(),
        Edition::V2
    );
}

#[test]
fn infers_the_types_of_every_kind_of_api() {
    for (start, endpoint, kind, connector) in [
        (
            "type: mcp-proxy, path: /a",
            "configuration: {target: 'http://a.test'}",
            "mcp-proxy",
            "mcp-proxy",
        ),
        (
            "path: /a",
            "type: llm-proxy, configuration: {target: 'http://a.test', models: [{name: m}]}",
            "llm-proxy",
            "llm-proxy",
        ),
        (
            "listeners: [{hosts: [a.test]}]",
            "configuration: {target: {host: b.test, port: 1}}",
            "proxy",
            "tcp-proxy",
        ),
        (
            "type: native, listeners: [{host: a}]",
            "configuration: {bootstrapServers: 'b.test:9092'}",
            "native",
            "native-kafka",
        ),
        (
            "listeners: [{paths: [{path: /a}], entrypoints: [{type: sse}]}]",
            "type: mock",
            "message",
            "mock",
        ),
    ] {
        let read = api(&format!(
            "{start}, endpointGroups: [{{endpoints: [{{{endpoint}}}]}}]"
        ));
        assert_eq!(read["type"], kind);
        assert_eq!(read["endpointGroups"][0]["type"], connector);
    }
}

#[test]
fn a_default_fills_a_blank_value_and_keeps_a_written_one() {
    for (written, expected) in [("null", true), ("''", true), ("false", false)] {
        let read = api(&format!(
            "{PROXY}, failover: {{enabled: true, idempotentOnly: {written}}}"
        ));
        assert_eq!(read["failover"]["idempotentOnly"], expected);
    }
    assert_eq!(api(PROXY).get("failover"), None);
    let read = api(
        "path: /a, endpointGroups: [{endpoints: [{configuration: {target: 'http://a.test'}, \
                    sharedConfigurationOverride: {http: {readTimeout: 5}}}]}]",
    );
    let group = &read["endpointGroups"][0];
    assert_eq!(group.get("sharedConfiguration"), None);
    assert_eq!(
        group["endpoints"][0]["sharedConfigurationOverride"]["http"]["maxConcurrentConnections"],
        1024
    );
}

#[test]
fn shared_steps_get_the_defaults_too() {
    let group = canonical(&manifest(
        "SharedPolicyGroup",
        &format!("apiType: proxy, phase: request, steps: [{LIMIT}]"),
    ));
    assert_eq!(group["steps"][0]["configuration"]["addHeaders"], true);
    let flows = "flows: [{selectors: [{condition: '{#request.path != null}'}]}]";
    let organization = canonical(&manifest("Organization", flows));
    assert_eq!(
        organization["flows"][0]["selectors"][0]["onExpressionError"],
        "fail"
    );
}

const MISTAKES: &str = "apiVersion: tidegate/v2
kind: Api
metadata: {name: a, managedby: ci}
tags: [a]
spec:
  path: /a
  target:
    - http://a.test
    - ftp://b.test
  quota: 1/day
  failover: {maxRetries: 5}
  request:
    - policy: transform-headers
      configuration: {removeHeader: null}
    - policy: transform-headers
      configuration: {condition: x}
  flows:
    - request: [{policy: mok}]
  plans:
    - name: p
      security: api-key
      rateLimit: 100/minuet
      validation: manaul
---
apiVersion: tidegate/v2
kind: Aplication
---
apiVersion: tidgate/v2
kind: Api
";

#[test]
fn reports_all_mistakes_where_they_are_written() {
    for text in [
        MISTAKES.to_owned(),
        format!("\u{feff}{}", MISTAKES.replace('\n', "\r\n")),
    ] {
        assert_errors(
            &text,
            &[
                ("3: metadata.managedby", "`managedBy`"),
                ("4: tags", "inside `spec`"),
                ("9: target[1]", "ftp"),
                ("10: quota", "inside `plans`"),
                ("11: failover", "`enabled: true`"),
                (
                    "14: request[0].configuration.removeHeader",
                    "`removeHeaders`",
                ),
                ("16: request[1].configuration.condition", "one level higher"),
                ("18: flows[0].request[0].policy", "`mock`"),
                ("22: plans[0].rateLimit", "`minute`"),
                ("23: plans[0].validation", "`manual`"),
                ("26: kind", "`Application`"),
                ("28: apiVersion", "tidegate/v1 or tidegate/v2"),
            ],
        );
    }
    let with_valid = format!("{MISTAKES}---\n{}", manifest("Api", PROXY));
    assert_eq!(parse_file("a", with_valid.as_bytes()).documents.len(), 1);
}

#[test]
fn a_setting_in_the_wrong_place_points_to_its_short_form() {
    for (fields, position, part) in [
        ("timeout: 60s", "4: timeout", "`target: {url: URL, timeout"),
        (
            "flows: [{timeout: 60s}]",
            "4: flows[0].timeout",
            "`timeout` inside `target`",
        ),
        (
            "request: [{policy: cors}]",
            "4: request[0].policy",
            "the field `cors` of an API",
        ),
    ] {
        assert_errors(
            &manifest("Api", &format!("{PROXY}, {fields}")),
            &[(position, part)],
        );
    }
}

#[test]
fn rejects_a_short_form_that_could_not_keep_its_promise() {
    let plan = |fields: &str| format!("plans: [{{name: p, security: api-key, {fields}}}]");
    for (fields, position, part) in [
        (
            format!(
                "flowExecution: {{mode: BEST_MATCH}}, {}",
                plan("quota: 1/d")
            ),
            "4: plans[0].quota",
            "best-match",
        ),
        (
            format!("flowExecution: {{matchRequired: true}}, request: [{LIMIT}]"),
            "4: request",
            "matchRequired",
        ),
        (
            plan("rateLimit: null"),
            "4: plans[0].rateLimit",
            "100/minute",
        ),
        (
            "plans: [{name: p, security: apikey}]".to_owned(),
            "4: plans[0].security",
            "`api-key`",
        ),
        (
            "listeners: [{paths: [{path: /b}]}]".to_owned(),
            "4: path",
            "not both",
        ),
    ] {
        assert_errors(
            &manifest("Api", &format!("{PROXY}, {fields}")),
            &[(position, part)],
        );
    }
}

#[test]
fn lines_know_the_written_paths() {
    let text = manifest(
        "Api",
        &format!("{PROXY}, plans: [{{name: p, security: api-key, quota: 1/d, flows: [{{}}]}}]"),
    );
    let (_, lines) = parse_with_lines("a", text.as_bytes()).unwrap().remove(0);
    for (path, written) in [
        ("listeners[0].paths[0].path", "path"),
        (
            "plans[0].flows[0].request[0].configuration",
            "plans[0].quota",
        ),
        ("plans[0].flows[1].name", "plans[0].flows[0].name"),
    ] {
        assert_eq!(lines.written_path(path), written);
    }
}

#[test]
fn every_kind_is_strict_and_validated() {
    for (kind, _) in SPECS {
        let kind = kind.manifest_kind();
        let text = manifest(kind, "surplus: hunter2");
        let found = parse_source("a", text.as_bytes()).unwrap_err();
        assert!(
            found.iter().any(|one| one.path == "surplus"),
            "{kind}: {found:?}"
        );
        assert!(!format!("{found:?}").contains("hunter2"), "{kind}");
        let older = parse_source("a", text.replace("/v2", "/v1").as_bytes()).unwrap();
        assert_eq!(
            matches!(older[0], SourceDocument::Manifest(_)),
            plain_kind(kind).is_some(),
            "{kind}"
        );
    }
}

#[test]
fn the_older_edition_names_this_one_for_a_short_form() {
    let text = manifest("Api", PROXY).replace("/v2", "/v1");
    let SourceDocument::Api(read) = parse_source("a", text.as_bytes()).unwrap().remove(0) else {
        panic!("not an API");
    };
    assert!(read.notices[0].remedy.contains("tidegate/v2"));
    let violations = crate::check(&read.canonical, &[]).violations;
    assert!(
        violations
            .iter()
            .any(|one| one.expected.contains("tidegate/v2")),
        "{violations:?}"
    );
}

#[test]
fn a_configuration_in_a_text_is_checked_too() {
    let spec = r#"path: /a, endpointGroups: [{sharedConfiguration: '{"http": {"readTimout": 5}}',
        endpoints: [{configuration: {target: 'http://a.test'}}]}]"#;
    assert_errors(
        &manifest("Api", spec),
        &[(
            "4: endpointGroups[0].sharedConfiguration.http.readTimout",
            "`readTimeout`",
        )],
    );
}

#[test]
fn a_budget_can_be_for_one_plan_or_route() {
    for path in ["/", "/embeddings"] {
        let budget = json!({"policy": "token-ratelimit", "configuration": {"rate": {"limit": 9_000_000, "periodTime": 1, "periodTimeUnit": "DAYS"}}});
        let flow = json!({"selectors": [{"path": path}], "request": [budget]});
        let endpoint =
            json!({"configuration": {"target": "http://a.test", "models": [{"name": "m"}]}});
        let read = api(&format!(
            "type: llm-proxy, path: /a, endpointGroups: [{{endpoints: [{endpoint}]}}], \
             plans: [{{name: p, security: api-key, flows: [{flow}]}}, {{name: q, security: api-key}}]"
        ));
        let notices = crate::check(&read, &[]).notices;
        assert!(
            notices
                .iter()
                .any(|one| one.code == NoticeCode::UncoveredRoute),
            "{notices:?}"
        );
    }
}

#[test]
fn a_condition_that_is_text_is_an_error() {
    for condition in ["{request.ssl == null}", "{#request.ssl} == null"] {
        let spec = format!("{PROXY}, request: [{{policy: mock, condition: '{condition}'}}]");
        assert_errors(
            &manifest("Api", &spec),
            &[("4: request[0].condition", "text")],
        );
    }
}

#[test]
fn an_override_drops_settings_of_its_group_only_if_it_says_so() {
    let spec = "path: /a, endpointGroups: [{sharedConfiguration: {http: {connectTimeout: 7}}, endpoints: [\
        {configuration: {target: 'http://a.test'}}, \
        {configuration: {target: 'http://b.test'}, sharedConfigurationOverride: {http: {readTimeout: 5}}}]}]";
    let position = "4: endpointGroups[0].endpoints[1].sharedConfigurationOverride";
    assert_errors(
        &manifest("Api", spec),
        &[(position, "`http.connectTimeout`")],
    );
    api(&spec.replace("5}}", "5, connectTimeout: 7}}"));
    let read = api(&spec.replace("5}}", "5}}, inheritConfiguration: false"));
    let exported = export(&read, DocumentFormat::Native, &ExportInfo::default());
    let exported = tidegate_model::parse_value("a", exported.as_bytes()).unwrap();
    assert_eq!(super::convert_to_v2(exported).rejected, []);
}

#[test]
fn a_health_check_has_the_protocol_of_its_endpoints() {
    let read = api(
        "path: /a, endpointGroups: [{endpoints: [{configuration: {target: 'http://a.test'}}], \
         services: {healthCheck: {configuration: {schedule: '* * * * * *', target: /h}}}}]",
    );
    assert_eq!(
        read["endpointGroups"][0]["services"]["healthCheck"]["type"],
        "http-health-check"
    );
}

#[test]
fn only_v2_rejects_an_ambiguous_number() {
    let file = |edition: &str| {
        let text = format!(
            "apiVersion: tidegate/{edition}\nkind: Group\nmetadata: {{name: a}}\nspec: {{description: 007}}"
        );
        parse_file("a", text.as_bytes())
    };
    assert_eq!(
        file("v1").documents[0].1.notices()[0].code,
        NoticeCode::AmbiguousNumber
    );
    let (violation, line) = file("v2").violations.remove(0);
    assert_eq!((violation.path.as_str(), line), ("description", 4));
}

#[test]
fn an_expression_that_yaml_reads_as_a_comment_gets_a_warning() {
    for (value, warnings) in [
        ("#request.id", 1),
        ("#properties['a']", 1),
        ("#todo", 0),
        ("# see a.b", 0),
        ("#request.id\n    text", 0),
    ] {
        let text = format!(
            "apiVersion: tidegate/v1\nkind: Group\nmetadata: {{name: a}}\nspec:\n  description: {value}\n"
        );
        let file = parse_file("a", text.as_bytes());
        assert_eq!(file.documents[0].1.notices().len(), warnings, "{value}");
        let strict = parse_source("a", text.replace("/v1", "/v2").as_bytes());
        assert_eq!(strict.is_err(), warnings > 0, "{value}");
    }
}

const CONSENT: &str = "listeners: [{allow: [{cluster: eu, namespaces: [shop]}]}], plans: [{name: p, security: api-key, quota: 9/day}]";

fn error_paths(kind: &str, spec: &str) -> Vec<String> {
    let found = parse_source("a.yaml", manifest(kind, spec).as_bytes()).unwrap_err();
    found.into_iter().map(|one| one.path).collect()
}

#[test]
fn an_api_for_routes_needs_only_consent_and_plans() {
    let read = api(&format!("tags: [eu], {CONSENT}"));
    assert_eq!(read["listeners"][0]["type"], "route");
    let typed = tidegate_model::validate_api(&read, &[]).unwrap();
    assert!(crate::undeployable(&read, &typed).is_empty());
    assert!(tidegate_model::listener_claims(&typed).is_empty());
}

#[test]
fn an_api_for_routes_has_their_tags_and_no_target() {
    assert_eq!(
        error_paths("Api", CONSENT),
        ["listeners[0].allow[0].cluster"]
    );
    let with_target = format!("tags: [eu], target: 'http://a.test', {CONSENT}");
    assert_eq!(error_paths("Api", &with_target), ["target"]);
}

#[test]
fn the_name_of_a_gateway_begins_with_its_tag() {
    assert_eq!(error_paths("Gateway", "tag: eu"), ["name"]);
}
