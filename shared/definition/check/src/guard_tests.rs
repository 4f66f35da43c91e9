//! Tests that a guard which cannot fire blocks a deployment in every format, and that other steps get only a notice.

use serde_json::{Value, json};
use tidegate_model::{Asset, AssetKind, NoticeSeverity};

use super::{check, tests::changed, undeployable, undeployable_asset};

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
