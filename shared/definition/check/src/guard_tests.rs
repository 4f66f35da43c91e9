//! Tests that a guard which cannot fire blocks a deployment in every format, and that other steps get only a notice.

use serde_json::{Value, json};
use tidegate_model::{Asset, AssetKind, NoticeSeverity};

use super::{check, parse_source, tests::changed, undeployable, undeployable_asset};

fn step(policy: &str, configuration: &Value) -> Value {
    json!({"policy": policy, "configuration": configuration})
}

fn guard() -> Value {
    step("rbac", &json!({"roles": ["a"]}))
}

/// Returns the paths of the blockers of the API `/orders` with one flow, and the highest severity of its notices.
fn verdict(flow: &Value) -> (Vec<String>, Option<NoticeSeverity>) {
    let document = changed("/flows", json!([flow]));
    let checked = check(&document, &[]);
    assert_eq!(checked.violations, [], "{flow}");
    let blockers = undeployable(&document, &checked.api.unwrap());
    let notices = checked.notices.iter();
    (
        blockers.into_iter().map(|blocker| blocker.path).collect(),
        notices.map(|notice| notice.severity).max(),
    )
}

#[test]
fn a_condition_with_a_known_result_blocks_only_a_guard() {
    for condition in [
        "{#request.headers['X-Tenant'] == 'gone'}",
        "{('gone' != #request.params['tenant'])}",
        "#request.method == 'GET' && !#request.pathParams['id'].equals('7')",
        "{#request.path == '/admin'}",
        "{#request.path == '/'}",
        "{#request['path'].startsWith('/admin')}",
        "{#request.pathInfo == '/orders/admin'}",
        "{#request.pathInfo == 'admin'}",
        "{#request.pathInfo == '/admin/*'}",
        "{({'PUT', 'delete'}.contains(#request.method))}",
        "{#request.remoteAddress == '10.0.0.0/8'}",
        "{#response.status == '404'}",
        "{#reqest.method == 'GET'}",
        "{#request.methd == 'GET'}",
        "request.method == 'GET'",
    ] {
        for (mut step, is_guard) in [(guard(), true), (step("latency", &json!({})), false)] {
            let selector = json!({"type": "condition", "condition": condition});
            let selected = json!({"selectors": [selector], "request": [step]});
            step["condition"] = json!(condition);
            for flow in [selected, json!({"request": [step]})] {
                let (blockers, severity) = verdict(&flow);
                assert_eq!(blockers.len(), usize::from(is_guard), "{flow}");
                assert_eq!(severity, Some(NoticeSeverity::BlockerInGuard), "{flow}");
            }
        }
    }
}

#[test]
fn a_condition_that_can_hold_is_deployed() {
    for condition in [
        "{#request.headers['X-Tenant'][0] == 'gone'}",
        "{#request.headers['X-Tenant'] != null}",
        "{#request.path == '/orders/admin'}",
        "{#request.path.startsWith('/ord')}",
        "{#request.pathInfo == '/orders-old'}",
        "{#request.uri == '/orders?a=*'}",
        "#request.method == 'GET'",
    ] {
        let mut step = guard();
        step["condition"] = json!(condition);
        let (blockers, _) = verdict(&json!({"request": [step]}));
        assert!(blockers.is_empty(), "{condition}: {blockers:?}");
    }
}

#[test]
fn a_selector_that_misses_its_requests_blocks_a_guard() {
    for (mut selector, is_blocked) in [
        (json!({"path": "/orders/admin"}), true),
        (json!({"path": "/admin/*", "pathOperator": "equals"}), true),
        (json!({"path": "/admin*", "pathOperator": "equals"}), true),
        (json!({"path": "/users/*/secrets"}), true),
        (json!({"path": "/", "methods": ["DELET"]}), true),
        (json!({"path": "/*.env"}), true),
        (json!({"path": r"/files/*\.(env|key)"}), true),
        (json!({"path": "/search?debug=true"}), true),
        (json!({"path": r"/search\?debug=true"}), true),
        (json!({"path": r"/.*\.env"}), false),
        (json!({"path": "/.*/*.env"}), false),
        (json!({"path": "/*.*"}), false),
        (json!({"path": "/users?/id=1"}), false),
        (json!({"path": "/(?=admin)"}), false),
        (json!({"path": "orders/admin"}), false),
        (json!({"path": "/admin/*"}), false),
        (
            json!({"path": "/admin/.*", "pathOperator": "equals"}),
            false,
        ),
    ] {
        selector["type"] = json!("http");
        let (blockers, _) = verdict(&json!({"selectors": [selector], "request": [guard()]}));
        assert_eq!(blockers.len(), usize::from(is_blocked), "{selector}");
    }
}

#[test]
fn an_ignored_restriction_blocks_an_api_a_group_and_the_organisation() {
    let paths = |list: &str, pattern: &str| json!({list: [{"pattern": pattern}]});
    let addresses = json!(["192.0.2.1"]);
    let misspelt = json!({"whitelistIp": addresses, "blacklistIps": addresses});
    let rate = |name: &str| json!({"rate": {"limit": 1, "key": "all", name: "HOURS"}});
    let certificates = json!({"whitelistClientCertificates": ["CN=a"]});
    for (policy, configuration, is_blocked) in [
        ("resource-filtering", paths("blacklist", "/users/:id"), true),
        ("resource-filtering", paths("blacklist", "/a/{*rest}"), true),
        ("resource-filtering", paths("allowed", "/a"), true),
        ("resource-filtering", paths("blacklist", "/**/.*"), false),
        ("resource-filtering", paths("whitelist", "/:id"), false),
        ("ip-filtering", misspelt, true),
        ("ip-filtering", json!({"whitelistIps": [""]}), true),
        ("ssl-enforcement", certificates, true),
        ("rate-limit", rate("periodTimeUnits"), true),
        ("rate-limit", rate("comment"), false),
        ("mock", json!({"header": ["a"]}), false),
    ] {
        let steps = json!([step(policy, &configuration)]);
        let flow = json!({"request": steps});
        let expected = usize::from(is_blocked);
        assert_eq!(verdict(&flow).0.len(), expected, "{flow}");
        let group = json!({"name": "g", "apiType": "proxy", "phase": "request", "steps": steps});
        for (kind, document) in [
            (AssetKind::SharedPolicyGroup, group),
            (
                AssetKind::Organization,
                json!({"name": "o", "flows": [flow]}),
            ),
        ] {
            let asset = Asset::from_canonical(kind, &document).unwrap();
            let blockers = undeployable_asset(&document, &asset);
            assert_eq!(blockers.len(), expected, "{document}");
        }
    }
}

#[test]
fn a_guard_in_a_phase_that_skips_it_blocks_unless_it_is_disabled() {
    let mut step = guard();
    let (blockers, _) = verdict(&json!({"response": [step]}));
    assert_eq!(blockers, ["flows[0].response[0]"]);
    let disabled = json!({"enabled": false, "response": [step]});
    step["enabled"] = json!(false);
    for flow in [disabled, json!({"response": [step]})] {
        assert!(verdict(&flow).0.is_empty(), "{flow}");
    }
}

#[test]
fn a_guard_that_reads_the_token_of_selection_rules_blocks_an_api_with_a_jwt_plan() {
    let mut step = guard();
    step["condition"] = json!("{#context.attributes['jwt'].claims['role'] == 'banned'}");
    let mut document = changed("/flows", json!([{"request": [step]}]));
    let settings = json!({"issuer": "https://id.test", "audiences": ["a"]});
    document["plans"][0]["security"] = json!({"type": "jwt", "configuration": settings});
    let blockers = undeployable(&document, &check(&document, &[]).api.unwrap());
    let paths: Vec<_> = blockers.into_iter().map(|blocker| blocker.path).collect();
    assert_eq!(paths, ["flows[0].request[0].condition"]);
}

fn blocked_paths(document: &Value) -> Vec<String> {
    let checked = check(document, &[]);
    assert_eq!(checked.violations, [], "{document}");
    let blockers = undeployable(document, &checked.api.unwrap());
    blockers.into_iter().map(|blocker| blocker.path).collect()
}

fn flow_on(path: &str, methods: &[&str], steps: &Value) -> Value {
    json!({"selectors": [{"type": "http", "path": path, "methods": methods}], "request": steps})
}

#[test]
fn a_guard_that_misses_an_overridden_method_blocks() {
    let change = step("policy-override-request-method", &json!({"method": "PUT"}));
    let limit = step("rate-limit", &json!({"rate": {"limit": 1, "key": "all"}}));
    let when = |condition: &str| {
        let mut step = limit.clone();
        step["condition"] = json!(condition);
        json!({"request": [step]})
    };
    let alone = json!([change]);
    let limits = json!([limit]);
    for (mode, first, second, is_blocked) in [
        ("default", &alone, flow_on("/", &["PUT"], &limits), true),
        ("default", &alone, when("{#request.method == 'PUT'}"), true),
        ("default", &alone, when("{#request.method != 'GET'}"), true),
        (
            "best-match",
            &alone,
            flow_on("/:id", &["PUT"], &json!([guard()])),
            true,
        ),
        ("default", &alone, when("{#request.method == 'GET'}"), false),
        (
            "default",
            &alone,
            flow_on("/", &["GET", "PUT"], &limits),
            false,
        ),
        ("default", &alone, flow_on("/bc", &["PUT"], &limits), false),
        (
            "default",
            &alone,
            flow_on("/", &["PUT"], &json!([guard()])),
            false,
        ),
        (
            "default",
            &json!([limit, change]),
            flow_on("/", &["PUT"], &limits),
            false,
        ),
    ] {
        let mut document = changed("/flows", json!([flow_on("/b", &["GET"], first), second]));
        document["flowExecution"] = json!({"mode": mode});
        let expected = Vec::from_iter(is_blocked.then_some("flows[1].request[0]"));
        assert_eq!(blocked_paths(&document), expected, "{mode} {second}");
    }
}

#[test]
fn a_step_that_would_withhold_nothing_from_tool_calls_blocks() {
    let strip = step("transform-headers", &json!({"removeHeaders": ["x"]}));
    let stamp = step(
        "transform-headers",
        &json!({"addHeaders": [{"name": "a", "value": "b"}]}),
    );
    let deny = |methods: &[&str]| {
        let list = json!({"blacklist": [{"pattern": "/mcp", "methods": methods}]});
        json!([{"request": [step("resource-filtering", &list)]}])
    };
    let on = |path: &str, step: &Value| json!({"selectors": [{"type": "http", "path": path}], "response": [step]});
    let mut conditional = strip.clone();
    conditional["condition"] = json!("{#request.pathInfo == '/mcp'}");
    for (flows, is_blocked) in [
        (json!([on("/mcp", &strip)]), true),
        (json!([flow_on("/mcp", &["POST"], &json!([strip]))]), true),
        (json!([{"response": [conditional]}]), true),
        (deny(&[]), true),
        (deny(&["GET"]), false),
        (json!([on("/mcp", &stamp)]), false),
        (json!([on("/mcp", &strip), on("/t", &strip)]), false),
        (json!([flow_on("/mcp", &[], &json!([guard()]))]), false),
    ] {
        let tool = json!({"toolDefinition": {"name": "t"}, "gatewayMapping": {"http": {"method": "GET", "path": "/t"}}});
        let mut document = changed("/flows", flows);
        document["listeners"][0]["entrypoints"] =
            json!([{"type": "http-proxy"}, {"type": "mcp", "configuration": {"tools": [tool]}}]);
        let paths = blocked_paths(&document);
        assert_eq!(
            paths.len(),
            usize::from(is_blocked),
            "{document}: {paths:?}"
        );
    }
}

#[test]
fn a_blacklist_from_a_property_that_the_api_lacks_blocks() {
    for (entry, is_blocked) in [
        ("{#api.properties['blokced']}", true),
        ("{#properties['blokced']}", true),
        ("{#api.properties['blocked']}", false),
        ("{#api.properties['other'] ?: ''}", false),
    ] {
        let filter = step(
            "ip-filtering",
            &json!({"blacklistIps": ["192.0.2.1", entry]}),
        );
        let mut document = changed("/flows", json!([{"request": [filter]}]));
        document["properties"] = json!([{"key": "blocked", "value": "192.0.2.2"}]);
        let expected = is_blocked.then_some("flows[0].request[0].configuration.blacklistIps[1]");
        assert_eq!(
            blocked_paths(&document),
            Vec::from_iter(expected),
            "{entry}"
        );
    }
}

#[test]
fn a_number_that_would_change_a_guard_or_a_price_is_rejected_in_every_format() {
    let flows = |policy: &str, settings: &str| {
        format!("flows: [{{request: [{{policy: {policy}, configuration: {{{settings}}}}}]}}]")
    };
    let priced =
        "endpointGroups: [{endpoints: [{configuration: {models: [{name: a, inputPrice: 0,15}]}}]}]";
    for (spec, is_rejected) in [
        (flows("rbac", "roles: [007]"), true),
        (flows("kafka-record-encryption", "topics: [a, 0x1F]"), true),
        (priced.to_owned(), true),
        (flows("rbac", "roles: ['007']"), false),
        (flows("rate-limit", "rate: {limit: +5}"), false),
        (flows("mock", "headers: [{name: a, value: 007}]"), false),
    ] {
        let text =
            format!("apiVersion: tidegate/v1\nkind: Api\nmetadata: {{name: a}}\nspec: {{{spec}}}");
        let read = parse_source("a.yaml", text.as_bytes());
        assert_eq!(read.is_err(), is_rejected, "{spec}: {read:?}");
    }
}

#[test]
fn an_expression_without_braces_blocks_a_guard_and_the_key_of_a_cache() {
    let user = "#request.headers['X-User'][0]";
    let rule =
        |input: &str| json!({"rules": [{"input": input, "constraint": {"type": "NOT_NULL"}}]});
    let header = |value: &str| json!({"addHeaders": [{"name": "X-Id", "value": value}]});
    let found = Some(NoticeSeverity::BlockerInGuard);
    for (policy, configuration, count, severity) in [
        (
            "rate-limit",
            json!({"rate": {"limit": 1, "key": user}}),
            1,
            found,
        ),
        ("policy-request-validation", rule(user), 1, found),
        ("policy-request-validation", rule("X-Token"), 1, found),
        ("policy-request-validation", rule(""), 0, None),
        (
            "policy-request-validation",
            rule(&format!("{{{user}}}")),
            0,
            None,
        ),
        ("transform-headers", header(user), 0, found),
        ("transform-headers", header("#api"), 0, None),
        ("transform-headers", header("#orders.new"), 0, None),
    ] {
        let flow = json!({"request": [step(policy, &configuration)]});
        let (blockers, highest) = verdict(&flow);
        assert_eq!((blockers.len(), highest), (count, severity), "{flow}");
    }
    let cache = step("cache", &json!({"cacheName": "c", "key": user}));
    let (blockers, _) = verdict(&json!({"request": [cache]}));
    assert!(
        blockers
            .iter()
            .any(|path| path == "flows[0].request[0].configuration.key"),
        "{blockers:?}"
    );
}

#[test]
fn a_path_is_one_path_and_nothing_else() {
    for (path, is_blocked) in [
        ("^/admin", true),
        ("/admin,/internal", true),
        ("/admin, /internal", true),
        ("GET /admin", true),
        ("/users/<id>/secret", true),
        ("https://shop.example/admin", true),
        ("/a,b", false),
        ("/books:purge", false),
        ("/my files", false),
    ] {
        let selected = json!({"selectors": [{"type": "http", "path": path}], "request": [guard()]});
        let blacklist = json!({"blacklist": [{"pattern": path}]});
        let filtered = json!({"request": [step("resource-filtering", &blacklist)]});
        for flow in [selected, filtered] {
            assert_eq!(verdict(&flow).0.len(), usize::from(is_blocked), "{flow}");
        }
    }
    for field in ["paths", "exceptPaths"] {
        let document = changed(&format!("/plans/0/{field}"), json!(["/admin,/internal"]));
        let blockers = undeployable(&document, &check(&document, &[]).api.unwrap());
        let paths: Vec<_> = blockers.into_iter().map(|blocker| blocker.path).collect();
        assert_eq!(paths, [format!("plans[0].{field}")]);
    }
}

#[test]
fn a_selector_is_no_glob() {
    for (path, is_blocked) in [
        ("*.php", true),
        ("/**/*.php", true),
        ("/**/secret", true),
        ("/v*/admin", true),
        ("/backup*.zip", true),
        ("/users/[^/]+/secret", false),
        (r"/v\d*/admin", false),
        ("/(?<area>admin|internal)/.*", false),
        ("/(.*/)?secret", false),
    ] {
        let flow = json!({"selectors": [{"type": "http", "path": path}], "request": [guard()]});
        assert_eq!(verdict(&flow).0.len(), usize::from(is_blocked), "{flow}");
    }
}
