use std::collections::BTreeMap;

use serde_json::{Value, json};
use tidegate_model::{Api, Asset, AssetKind, Notice};

use super::*;

const CAN_FAIL: &str = "{#request.headers['X-Role'][0] != 'admin'}";

fn step(policy: &str, configuration: &Value) -> Value {
    json!({"policy": policy, "configuration": configuration})
}

fn rbac() -> Value {
    step("rbac", &json!({"roles": ["a"]}))
}

fn api(kind: &str, mode: &str, flows: &Value) -> Api {
    let listener =
        json!({"type": "http", "paths": [{"path": "/a"}], "entrypoints": [{"type": kind}]});
    Api::from_canonical(&json!({
        "id": "a", "name": "a", "apiVersion": "1", "type": kind, "listeners": [listener],
        "resources": [{"name": "c", "type": "cache"}], "flowExecution": {"mode": mode}, "flows": flows,
    })).unwrap()
}

fn organization(steps: &Value) -> Asset {
    Asset::from_canonical(
        AssetKind::Organization,
        &json!({"name": "o", "flows": [{"request": steps}]}),
    )
    .unwrap()
}

fn codes(notices: &[Notice]) -> String {
    notices
        .iter()
        .map(|notice| notice.code.as_str())
        .collect::<Vec<_>>()
        .join(" ")
}

fn through_group(api: &Api, step: &Value) -> Vec<Notice> {
    let group = json!({"name": "g", "apiType": "proxy", "phase": "request", "steps": [step]});
    let Ok(Asset::SharedPolicyGroup(group)) =
        Asset::from_canonical(AssetKind::SharedPolicyGroup, &group)
    else {
        panic!("{group}")
    };
    let groups = BTreeMap::from([("g".to_owned(), group)]);
    check_expanded(
        api,
        SharedFlows {
            groups: &groups,
            organization: None,
        },
    )
    .shared
    .into_warnings()
}

#[test]
fn a_step_has_the_same_findings_inline_and_in_a_group() {
    let path = |path| json!([{"type": "http", "path": path}]);
    let (none, mcp, acl) = (
        json!([]),
        json!([{"type": "mcp"}]),
        step("mcp-acl", &json!({})),
    );
    let condition = json!([{"type": "condition", "condition": CAN_FAIL}]);
    let budget = step("token-ratelimit", &json!({"rate": {"limit": 1}}));
    let cache = |key| {
        step(
            "cache",
            &json!({"cacheName": "c", "methods": ["post"], "key": key}),
        )
    };
    let login = step("oidc-login", &json!({"logoutPath": "/admin/logout"}));
    let shadow = step("traffic-shadowing", &json!({"target": "http://b"}));
    let (filter, latency) = (
        step("ip-filtering", &json!({"whitelistIps": ["192.0.2.1"]})),
        step("latency", &json!({})),
    );
    let conditional =
        json!({"policy": "rbac", "configuration": {"roles": ["a"]}, "condition": CAN_FAIL});
    let (blocked, best, all) = ("misplaced-step", "best-match", "default");
    for (kind, mode, selectors, step, expected) in [
        ("mcp-proxy", all, &path("/"), &acl, ""),
        ("mcp-proxy", all, &path("/mcp"), &acl, blocked),
        ("mcp-proxy", best, &path("/"), &acl, blocked),
        ("mcp-proxy", best, &mcp, &acl, ""),
        ("proxy", all, &none, &acl, blocked),
        ("llm-proxy", best, &none, &budget, blocked),
        ("llm-proxy", best, &path("/"), &budget, ""),
        ("llm-proxy", all, &none, &shadow, blocked),
        ("llm-proxy", all, &none, &cache(""), blocked),
        ("llm-proxy", all, &none, &cache("{#request.content}"), ""),
        ("proxy", all, &path("/admin"), &login, blocked),
        ("proxy", all, &path("/:any"), &login, ""),
        ("proxy", all, &none, &conditional, ""),
        ("proxy", all, &condition, &filter, ""),
        ("proxy", all, &condition, &latency, ""),
    ] {
        let with = |step: &Value| {
            api(
                kind,
                mode,
                &json!([{"selectors": selectors, "request": [step]}]),
            )
        };
        let inline = check_expanded(&with(step), SharedFlows::NONE)
            .own
            .into_warnings();
        let grouped = through_group(&with(&json!({"sharedPolicyGroupRef": {"name": "g"}})), step);
        assert_eq!(
            [codes(&inline), codes(&grouped)],
            [expected; 2],
            "{kind} {mode} {selectors} {step}"
        );
    }
}

/// Checks how the only blocker of a budget begins, inline and in a group; empty for none.
#[track_caller]
fn check_budget(policy: &str, model: &Value, expected: &str) {
    let patched = |mut base: Value, patch: &Value| {
        let fields = base.as_object_mut().unwrap();
        fields.extend(patch.as_object().unwrap().clone());
        fields.retain(|_, value| !value.is_null());
        base
    };
    let complete = json!({"name": "m", "contextWindow": 4000, "maxOutputTokens": 100, "inputPrice": 0, "outputPrice": 1, "cacheWritePrice": 1});
    let configuration = json!({"provider": "ANTHROPIC", "target": "http://127.0.0.1", "models": [patched(complete, model)]});
    let with = |step: &Value| {
        Api::from_canonical(&json!({
            "id": "a", "name": "a", "apiVersion": "1", "type": "llm-proxy", "flows": [{"request": [step]}],
            "listeners": [{"type": "http", "paths": [{"path": "/a"}], "entrypoints": [{"type": "llm-proxy"}]}],
            "endpointGroups": [{"name": "g", "type": "llm-proxy",
                                "endpoints": [{"name": "e", "type": "llm-proxy", "configuration": configuration}]}],
        })).unwrap()
    };
    let budget = step(policy, &json!({"rate": {"limit": 10_000}}));
    let inline = check_expanded(&with(&budget), SharedFlows::NONE).own;
    let reference = with(&json!({"sharedPolicyGroupRef": {"name": "g"}}));
    for found in [inline.into_warnings(), through_group(&reference, &budget)] {
        assert_eq!(found.len(), usize::from(!expected.is_empty()), "{found:?}");
        let is_named = |notice: &Notice| notice.message.contains(&format!("expected {expected}"));
        assert!(found.iter().all(is_named), "{found:?}");
    }
}

#[test]
fn a_budget_of_money_needs_the_prices_of_its_models() {
    check_budget("token-ratelimit", &json!({"inputPrice": null}), "");
    for (model, expected) in [
        (json!({}), ""),
        (
            json!({"inputPrice": null}),
            "`inputPrice` and `outputPrice`",
        ),
        (
            json!({"outputPrice": null}),
            "`inputPrice` and `outputPrice`",
        ),
        (json!({"cacheWritePrice": null}), "`cacheWritePrice`"),
        (json!({"inputPrice": 1.25e-6}), "prices of a million tokens"),
    ] {
        check_budget("cost-ratelimit", &model, expected);
    }
}

#[test]
fn a_route_that_escapes_a_budget_or_a_list_of_models_is_named() {
    let steps = [
        step("token-ratelimit", &json!({"rate": {"limit": 1}})),
        step("llm-acl", &json!({"models": ["m"]})),
    ];
    for (paths, missed) in [
        (&["/v1/chat"][..], "/responses, /messages, /embeddings"),
        (&["/chat/:any", "/responses/", "/messages"], "/embeddings"),
        (&["/messages", "/"], ""),
        (&["/v1"], ""),
    ] {
        let flows: Value = paths.iter().map(|path| json!({"selectors": [{"type": "http", "path": path, "pathOperator": "STARTS_WITH"}], "request": steps})).collect();
        let found = check_expanded(&api("llm-proxy", "default", &flows), SharedFlows::NONE)
            .own
            .notices;
        assert_eq!(
            found.len(),
            if missed.is_empty() {
                0
            } else {
                2 * paths.len()
            },
            "{found:?}"
        );
        assert!(
            found
                .iter()
                .all(|notice| notice.message.ends_with(&format!("through {missed}"))),
            "{found:?}"
        );
    }
}

#[test]
fn a_finding_in_a_group_points_at_the_step_that_names_it() {
    let flows =
        json!([{"request": [{"sharedPolicyGroupRef": {"name": "g"}, "condition": CAN_FAIL}]}]);
    let found = through_group(
        &api("proxy", "default", &flows),
        &step("oauth2", &json!({"oauthResource": "gone"})),
    );
    assert_eq!(codes(&found), "missing-resource");
    assert_eq!(found[0].path, "flows[0].request[0]");
    assert!(
        found[0]
            .message
            .starts_with("steps[0].configuration.oauthResource of the shared")
    );
}

#[test]
fn no_caller_is_known_in_the_flows_of_the_organization() {
    let limit = |policy, key| step(policy, &json!({"rate": {"limit": 1, "key": key}}));
    let per = |per| step("quota", &json!({"quota": {"limit": 1, "per": per}}));
    for (steps, count) in [
        (json!([limit("token-ratelimit", "")]), 1),
        (json!([limit("rate-limit", "")]), 1),
        (json!([limit("rate-limit", "{#subscription.id}")]), 1),
        (json!([limit("rate-limit", "{#request.remoteAddress}")]), 0),
        (json!([per("user")]), 1),
        (json!([per("address"), per("api")]), 0),
        (json!([rbac()]), 1),
        (json!([{"policy": "oauth2"}, rbac()]), 0),
    ] {
        let Asset::Organization(organization) = organization(&steps) else {
            panic!()
        };
        assert_eq!(steps_without_caller(&organization).len(), count, "{steps}");
    }
}

#[test]
fn the_organization_warns_only_the_apis_that_it_harms_and_blocks_none() {
    let steps = json!([{"policy": "retry"}, {"policy": "mcp-acl"}, rbac()]);
    let Asset::Organization(organization) = organization(&steps) else {
        panic!()
    };
    let shared = SharedFlows {
        organization: Some(&organization),
        ..SharedFlows::NONE
    };
    for (kind, expected) in [("proxy", ""), ("llm-proxy", "misplaced-step")] {
        let found = check_expanded(&api(kind, "default", &json!([])), shared).shared;
        assert_eq!(found.undeployable, []);
        assert_eq!(codes(&found.notices), expected);
    }
}

#[test]
fn an_api_is_told_of_a_protective_step_of_the_organization_that_misses_it() {
    for (path, expected) in [("/a/admin", "selector-path"), ("/admin", "")] {
        let flow = json!({"selectors": [{"type": "http", "path": path}], "request": [{"policy": "ip-filtering"}]});
        let Ok(Asset::Organization(organization)) = Asset::from_canonical(
            AssetKind::Organization,
            &json!({"name": "o", "flows": [flow]}),
        ) else {
            panic!()
        };
        let shared = SharedFlows {
            organization: Some(&organization),
            ..SharedFlows::NONE
        };
        let found = check_expanded(&api("proxy", "default", &json!([])), shared).shared;
        assert_eq!(codes(&found.notices), expected);
    }
}

#[test]
fn a_misspelt_mcp_method_blocks_the_deployment() {
    let flows = json!([{"selectors": [{"type": "mcp", "methods": ["ping", "TOOLS_CALL"]}]}]);
    let found = crate::undeployable(&api("mcp-proxy", "default", &flows));
    assert_eq!(
        found.iter().map(|one| &one.value).collect::<Vec<_>>(),
        ["TOOLS_CALL"]
    );
}

#[test]
fn a_check_that_reaches_its_limit_says_so() {
    let references = vec![json!({"sharedPolicyGroupRef": {"name": "g"}}); 70];
    let api = api("proxy", "default", &json!([{"request": references}]));
    let large = step("mock", &json!({"content": "x".repeat(1 << 20)}));
    assert_eq!(codes(&through_group(&api, &large)), "more-notices");
}

#[test]
fn the_configuration_and_the_condition_decide_on_a_warning() {
    let (admin, private) = (
        "{#request.pathInfo.startsWith('/admin')}",
        "{#request.pathInfo != '/public'}",
    );
    for (policy, configuration, condition, expected) in [
        (
            "oidc-login",
            json!({"logoutPath": "/admin/out"}),
            admin,
            "misplaced-step",
        ),
        ("oidc-login", json!({}), private, ""),
        (
            "policy-interrupt",
            json!({"scope": "RESPONSE"}),
            "",
            "unused-step",
        ),
    ] {
        let step =
            json!({"policy": policy, "configuration": configuration, "condition": condition});
        let found = check_expanded(
            &api("proxy", "default", &json!([{"request": [step]}])),
            SharedFlows::NONE,
        );
        assert_eq!(codes(&found.own.into_warnings()), expected, "{step}");
    }
}

#[test]
fn a_step_that_leaves_a_way_around_it_gets_a_warning() {
    for (steps, expected) in [
        (
            vec![step("javascript", &json!({"onResponseScript": "0"}))],
            "unused-step",
        ),
        (
            vec![step("ip-filtering", &json!({"whitelistIps": [" "]}))],
            "no-effect",
        ),
        (vec![step("rbac", &json!({}))], "no-effect"),
    ] {
        let found = check_expanded(
            &api("proxy", "default", &json!([{"request": steps}])),
            SharedFlows::NONE,
        );
        assert_eq!(codes(&found.own.notices), expected, "{steps:?}");
    }
}

#[test]
fn a_script_that_reads_the_method_after_an_override_gets_a_warning() {
    let change = step("policy-override-request-method", &json!({}));
    let group = step(
        tidegate_model::api::SHARED_POLICY_GROUP,
        &json!({"sharedPolicyGroupId": "g"}),
    );
    for (steps, script, expected) in [
        ([&change, &group], "request.method", "unchecked-method"),
        ([&change, &group], "request.path", ""),
        ([&group, &change], "request.method", ""),
    ] {
        let api = api("proxy", "default", &json!([{"request": steps}]));
        let notices = through_group(&api, &step("javascript", &json!({"script": script})));
        assert_eq!(codes(&notices), expected, "{script}");
    }
}

fn paths(notices: &[Notice], code: &str) -> String {
    let found = notices.iter().filter(|notice| notice.code.as_str() == code);
    found
        .map(|notice| notice.path.as_str())
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn a_step_that_edges_skip_for_an_overridden_method_gets_a_warning() {
    let change = step("policy-override-request-method", &json!({"method": "put"}));
    let assign = step(
        "policy-assign-attributes",
        &json!({"attributes": [{"name": "gravitee.attribute.request.method", "value": "PUT"}]}),
    );
    let (limit, deny) = (
        step("rate-limit", &json!({})),
        step(
            "javascript",
            &json!({"script": "result.state = State.FAILURE"}),
        ),
    );
    let mut conditional = limit.clone();
    conditional["condition"] = json!("{#request.method == 'PUT'}");
    let on = |path: &str, methods: &[&str], step: &Value| json!({"selectors": [{"type": "http", "path": path, "methods": methods}], "request": [step]});
    for (mode, first, second, warns) in [
        ("default", &change, on("/", &["PUT"], &limit), true),
        ("default", &assign, on("/", &["PUT"], &limit), true),
        ("default", &change, on("/", &[], &conditional), true),
        (
            "default",
            &assign,
            on("/", &[], &step("oas-validation", &json!({}))),
            true,
        ),
        ("best-match", &change, on("/:id", &["PUT"], &deny), true),
        ("default", &change, on("/", &["PUT"], &deny), false),
        ("default", &change, on("/", &["GET", "PUT"], &limit), false),
        ("default", &change, on("/", &["POST"], &limit), false),
        ("default", &change, on("/c", &["PUT"], &limit), false),
    ] {
        let api = api("proxy", mode, &json!([on("/b", &["GET"], first), second]));
        let found = check_expanded(&api, SharedFlows::NONE).own.notices;
        assert_eq!(
            paths(&found, "unchecked-method"),
            if warns { "flows[1].request[0]" } else { "" },
            "{mode} {second}"
        );
    }
    let Asset::Organization(organization) = organization(&json!([change])) else {
        panic!("not an organisation")
    };
    let shared = SharedFlows {
        organization: Some(&organization),
        ..SharedFlows::NONE
    };
    let found = check_expanded(
        &api("proxy", "default", &json!([on("/", &["PUT"], &limit)])),
        shared,
    );
    assert_eq!(found.shared.undeployable[0].path, "flows[0].request[0]");
}

#[test]
fn a_search_in_the_audience_gets_a_warning_unless_it_has_one_meaning() {
    let all = "flows[0].selectors flows[0].request[0] flows[0].request[1]";
    for (search, expected) in [
        ("@.contains('-test')", all),
        ("(@ ?: '').indexOf('a') >= 0", all),
        (
            "has(@, 'a') == true; has = (all, it) => all.includes(it)",
            all,
        ),
        ("#context.attributes['copy'].aud.contains('a')", all),
        (
            "#context.attributes['jwt.claims'][#api.name].contains('a')",
            all,
        ),
        ("#context.attributes['jwt.claims'].audit.contains('a')", ""),
        ("@.toString().contains('-test')", ""),
        ("@[0].contains('-test')", ""),
        ("@.containsAll({'a'})", ""),
        ("[].concat(@).includes('a')", ""),
    ] {
        let text = format!("{{{search}}}").replace('@', "#context.attributes['jwt.claims']['aud']");
        let steps =
            json!([{"policy": "mock", "condition": text}, step("mock", &json!({"content": text}))]);
        let flows =
            json!([{"selectors": [{"type": "condition", "condition": text}], "request": steps}]);
        let found = check_expanded(&api("proxy", "default", &flows), SharedFlows::NONE);
        assert_eq!(
            paths(&found.own.notices, "audience-search"),
            expected,
            "{search}"
        );
    }
}

#[test]
fn a_copy_of_the_audience_and_a_computed_attribute_name_get_warnings() {
    let claim = "context.attributes['jwt.claims']['aud']";
    let assign = |rest: &str| {
        let attribute = json!({"name": "a", "value": format!("{{#{claim}{rest}}}")});
        step(
            "policy-assign-attributes",
            &json!({"attributes": [attribute]}),
        )
    };
    let set = |arguments: &str| {
        step(
            "javascript",
            &json!({"script": format!("context.setAttribute({arguments})")}),
        )
    };
    let cached = json!({"resource": "c", "cacheKey": "k", "defaultOperation": "GET", "value": "{#api.name}"});
    let check = step("javascript", &json!({"script": "request.method"}));
    for (first, expected) in [
        (assign(""), "audience-search"),
        (assign(".toString()"), ""),
        (set(&format!("'a', {claim}")), "audience-search"),
        (set("'a', 'PUT'"), ""),
        (set("prefix + 'method', 'PUT'"), "unchecked-method"),
        (step("data-cache", &cached), "unchecked-method"),
    ] {
        let api = api("proxy", "default", &json!([{"request": [first, check]}]));
        let found = check_expanded(&api, SharedFlows::NONE).own.notices;
        assert_eq!(codes(&found), expected, "{first}");
    }
}

#[test]
fn steps_that_miss_the_requests_they_mean_are_reported() {
    let strip = step("transform-headers", &json!({"removeHeaders": ["x"]}));
    let filter = |list: &str| step("resource-filtering", &json!({list: [{"pattern": "/mcp"}]}));
    let when = |condition: &str| {
        let mut step = rbac();
        step["condition"] = json!(condition);
        json!({"request": [step]})
    };
    let block =
        |entry: &str| json!({"request": [step("ip-filtering", &json!({"blacklistIps": [entry]}))]});
    let on_path = json!([{"type": "http", "path": "/mcp"}]);
    for (flow, expected) in [
        (
            json!({"selectors": on_path, "request": [strip]}),
            "misplaced-step",
        ),
        (
            json!({"selectors": on_path, "request": [rbac(), strip]}),
            "",
        ),
        (
            json!({"selectors": on_path, "request": [rbac()], "response": [strip]}),
            "misplaced-step",
        ),
        (json!({"request": [filter("blacklist")]}), "misplaced-step"),
        (json!({"request": [filter("whitelist")]}), ""),
        (when("{#request.headers['x'] == 'a'}"), "never-matches"),
        (block("{#api.properties['a']}"), "optional-blacklist"),
        (block("{#api.properties['a'] ?: ''}"), ""),
        (when("{#request.pathInfo == '/mcp'}"), ""),
        (
            when("{#context.attributes['p'] == '/mcp'}"),
            "skipped-for-tools",
        ),
        (when("{#request.params.getFirst('to') == 'a@b.test'}"), ""),
    ] {
        let tool = json!({"toolDefinition": {"name": "t"}, "gatewayMapping": {"http": {"method": "GET", "path": "/t"}}});
        let entrypoint = json!({"type": "mcp", "configuration": {"tools": [tool]}});
        let listener =
            json!({"type": "http", "paths": [{"path": "/a"}], "entrypoints": [entrypoint]});
        let api = json!({"id": "a", "name": "a", "apiVersion": "1", "type": "proxy", "listeners": [listener], "flows": [flow]});
        let checked = check_expanded(&Api::from_canonical(&api).unwrap(), SharedFlows::NONE);
        assert_eq!(codes(&checked.own.into_warnings()), expected, "{flow}");
    }
}

fn with_plans(mode: &str, plans: &Value, flows: &Value) -> Api {
    Api::from_canonical(&json!({
        "id": "a", "name": "a", "apiVersion": "1", "type": "llm-proxy", "plans": plans,
        "listeners": [{"type": "http", "paths": [{"path": "/a"}], "entrypoints": [{"type": "llm-proxy"}]}],
        "flowExecution": {"mode": mode}, "flows": flows,
    })).unwrap()
}

#[test]
fn neither_another_plan_nor_a_worse_match_covers_a_route() {
    let budget = json!([step("token-ratelimit", &json!({"rate": {"limit": 1}}))]);
    let flow = |path: &str, steps: &Value| json!({"selectors": [{"type": "http", "path": path, "pathOperator": "STARTS_WITH"}], "request": steps});
    let (all, none) = (flow("/", &budget), json!([]));
    let beside = |one: &str, other: &str| json!([all, flow(one, &none), flow(other, &none)]);
    for (mode, flows, missed) in [
        (
            "default",
            json!([flow("/chat", &budget)]),
            Some("/responses, /messages, /embeddings"),
        ),
        (
            "default",
            json!([]),
            Some("/chat/completions, /responses, /messages, /embeddings"),
        ),
        ("default", beside("/messages", "/v1"), None),
        ("best-match", beside("/messages", "/v1"), Some("/messages")),
        ("best-match", beside("/messages", "/"), None),
        ("best-match", beside("/responses/:id", "/v1"), None),
    ] {
        let security = json!({"type": "key-less"});
        let plans = json!([{"name": "a", "security": security, "flows": [all]}, {"name": "b", "security": security, "flows": flows}]);
        let found = check_expanded(&with_plans(mode, &plans, &none), SharedFlows::NONE)
            .own
            .notices;
        assert_eq!(
            found
                .iter()
                .map(|notice| format!("{}: {}", notice.path, notice.message))
                .collect::<Vec<_>>(),
            Vec::from_iter(missed.map(|routes| format!(
                "plans[1]: clients can call models without a budget through {routes}"
            ))),
            "{mode} {flows}"
        );
    }
}

#[test]
fn a_group_that_renames_topics_for_some_clients_blocks_the_topics_of_an_api() {
    let mut renames = step("kafka-tenancy", &json!({"tenant": "blue"}));
    renames["condition"] = json!("{#client.id == 'a'}");
    let group = json!({"name": "g", "apiType": "native", "phase": "interact", "steps": [renames]});
    let Ok(Asset::SharedPolicyGroup(group)) =
        Asset::from_canonical(AssetKind::SharedPolicyGroup, &group)
    else {
        panic!("{group}")
    };
    let groups = BTreeMap::from([("g".to_owned(), group)]);
    let reference = step(
        tidegate_model::api::SHARED_POLICY_GROUP,
        &json!({"sharedPolicyGroupId": "g"}),
    );
    let masks = step(
        "kafka-data-masking",
        &json!({"policies": [{"fields": ["a"]}], "topics": ["orders"]}),
    );
    let api = api(
        "native",
        "default",
        &json!([{"interact": [reference], "subscribe": [masks]}]),
    );
    let found = check_expanded(
        &api,
        SharedFlows {
            groups: &groups,
            organization: None,
        },
    );
    assert_eq!(
        [found.own, found.shared].map(|verdict| verdict.undeployable.len()),
        [0, 1]
    );
}
