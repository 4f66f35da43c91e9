//! A forbidden tool does not run, wherever its access list stands.

use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{api, flow, object, snapshot};
use tidegate_model::{OrganizationObject, SharedPolicyGroupObject};

use super::fixture::{acl, parsed, post, responding, rpc, step, typed_api};
use crate::{edge::Edge, upstream::Upstream};

/// Serves `definition` with `flows` at its `owner`, and the group `g`, which allows the tool `read`.
fn serve(mut definition: Value, owner: &str, flows: Value) -> Edge {
    let mut organization = json!({"name": "o"});
    match owner {
        "organisation" => organization["flows"] = flows,
        "plan" => definition["plans"][0]["flows"] = flows,
        _ => definition["flows"] = flows,
    }
    if owner == "best-match" {
        definition["flowExecution"] = json!({"mode": owner});
    }
    let group = json!({"name": "g", "apiType": definition["type"], "phase": "request", "steps": [acl("read")]});
    let mut api = Arc::unwrap_or_clone(object(definition));
    api.groups.insert("g".to_owned(), "g".to_owned());
    let mut configuration = snapshot(1, vec![Arc::new(api)], vec![]);
    configuration.shared.groups = vec![Arc::new(SharedPolicyGroupObject {
        id: "g".to_owned(),
        definition: group,
        deployment_number: 1,
    })];
    configuration.shared.organization = Some(Arc::new(OrganizationObject {
        id: "DEFAULT".to_owned(),
        definition: organization,
        deployment_number: 1,
    }));
    Edge::start(&configuration)
}

fn tools_api(target: &str) -> Value {
    let tool = |name| json!({"toolDefinition": {"name": name}, "gatewayMapping": {"http": {"method": "GET", "path": "/orders"}}});
    let mut tools = api("api", "/ai", &[target]);
    tools["listeners"][0]["entrypoints"] =
        json!([{"type": "mcp", "configuration": {"tools": [tool("read"), tool("drop")]}}]);
    tools
}

#[test]
fn a_flow_that_selects_the_mcp_path_also_guards_tool_calls() {
    let backend = responding(200, "{}");
    let tools = tools_api(&backend.url());
    let server = typed_api("mcp-proxy", &[&backend.url()]);
    let shared = step(
        "shared-policy-group-policy",
        &json!({"sharedPolicyGroupId": "g"}),
    );
    let strip = step("transform-headers", &json!({"removeHeaders": ["x-role"]}));
    let other = flow("/orders", "EQUALS", &json!([strip]), &json!([]));
    let mut failures = Vec::new();
    for selector in [
        json!({"type": "http", "path": "/mcp", "pathOperator": "EQUALS"}),
        json!({"type": "http", "path": "/", "pathOperator": "STARTS_WITH", "methods": ["POST"]}),
        json!({"type": "http", "path": "/", "pathOperator": "STARTS_WITH"}),
        json!({"type": "condition", "condition": "{#request.pathInfo == '/mcp' && #request.headers['x-role'] != null}"}),
    ] {
        for (definition, path, owner, guard) in [
            (&tools, "/ai/mcp", "api", &shared),
            (&tools, "/ai/mcp/", "plan", &shared),
            (&tools, "/ai/mcp", "best-match", &shared),
            (&tools, "/ai/mcp", "organisation", &acl("read")),
            (&server, "/ai", "api", &shared),
        ] {
            let flows = json!([{"selectors": [selector], "request": [guard]}, other]);
            let edge = serve(definition.clone(), owner, flows);
            for (tool, calls) in [("drop", 0), ("read", 1)] {
                let before = backend.served();
                let response = post(
                    &edge,
                    path,
                    &[("x-role", "user")],
                    &rpc("tools/call", &json!({"name": tool})),
                );
                let is_denied = parsed(&response)["error"]["code"] == -32602;
                if backend.served() - before != calls || is_denied != (calls == 0) {
                    failures.push(format!(
                        "{path} {owner} {selector} {tool}: {}",
                        response.body
                    ));
                }
            }
        }
    }
    assert_eq!(failures, [""; 0]);
}

#[test]
fn conditions_of_access_lists_and_other_guards_of_the_mcp_path_apply_to_tool_calls() {
    let backend = responding(200, "{}");
    let when = |mut step: Value, condition: &str| {
        step["condition"] = json!(condition);
        step
    };
    let shared = step(
        "shared-policy-group-policy",
        &json!({"sharedPolicyGroupId": "g"}),
    );
    let deny = step(
        "policy-interrupt",
        &json!({"errorKey": "NO", "message": "no"}),
    );
    let shallow = step("json-threat-protection", &json!({"maxDepth": 1}));
    let is_mcp = "{#request.pathInfo == '/mcp'}";
    let is_post = "{#request.method == 'POST'}";
    for (path, guard, calls) in [
        ("/", when(acl("read"), is_mcp), 0),
        ("/", when(shared, is_post), 0),
        ("/", when(deny.clone(), is_mcp), 0),
        (
            "/",
            when(deny.clone(), "{#request.path.endsWith('mcp')}"),
            0,
        ),
        (
            "/",
            when(step("mock", &json!({"status": "403"})), is_mcp),
            0,
        ),
        ("/", when(shallow.clone(), is_mcp), 0),
        (
            "/",
            when(
                deny.clone(),
                "{#request.pathInfo == '/mcp' || #request.pathInfo != '/orders'}",
            ),
            0,
        ),
        ("/mcp", shallow, 0),
        (
            "/mcp",
            step("request-content-limit", &json!({"limit": 9})),
            0,
        ),
        ("/mcp", deny.clone(), 0),
        ("/mcp", step("mock", &json!({"status": "403"})), 0),
        // These are meant for other requests than the tool's.
        ("/admin", deny.clone(), 1),
        (
            "/",
            when(deny.clone(), "{#request.pathInfo != '/orders'}"),
            1,
        ),
        ("/orders", when(deny, is_post), 1),
    ] {
        let flows = json!([flow(path, "STARTS_WITH", &json!([guard]), &json!([]))]);
        let (edge, before) = (
            serve(tools_api(&backend.url()), "api", flows),
            backend.served(),
        );
        post(
            &edge,
            "/ai/mcp",
            &[],
            &rpc("tools/call", &json!({"name": "drop"})),
        );
        assert_eq!(backend.served() - before, calls, "{path} {guard}");
    }
}

#[test]
fn a_guard_sees_the_query_of_a_message_and_its_headers_reach_the_tool() {
    let backend = Upstream::echo("a");
    let mut deny = step(
        "policy-interrupt",
        &json!({"errorKey": "NO", "message": "no"}),
    );
    deny["condition"] = json!("{#request.params.getFirst('k') != 'a%40'}");
    let name = step(
        "transform-headers",
        &json!({"addHeaders": [{"name": "x-user", "value": "verified"}]}),
    );
    let flows = json!([flow("/mcp", "EQUALS", &json!([deny, name]), &json!([]))]);
    let edge = serve(tools_api(&backend.url()), "api", flows);
    let call = rpc("tools/call", &json!({"name": "read"}));
    let echo = post(&edge, "/ai/mcp?k=%61%40", &[("x-user", "forged")], &call).body;
    assert!(
        echo.contains("verified") && !echo.contains("forged"),
        "{echo}"
    );
}

#[test]
fn only_the_401_of_a_step_reaches_the_client_of_a_tool() {
    let backend = responding(401, "{}");
    let rule =
        json!({"input": "{#request.headers['x-token'][0]}", "constraint": {"type": "NOT_NULL"}});
    let require = step(
        "policy-request-validation",
        &json!({"status": "401", "rules": [rule]}),
    );
    let edge = serve(
        tools_api(&backend.url()),
        "api",
        json!([{"request": [require]}]),
    );
    let call = rpc("tools/call", &json!({"name": "read"}));
    let found =
        ["x-other", "x-token"].map(|name| post(&edge, "/ai/mcp", &[(name, "a")], &call).status);
    assert_eq!(found, [401, 200]);
}
