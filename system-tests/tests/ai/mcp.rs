//! The official MCP client and the conformance suite, against servers on the official SDK.

use serde_json::{Value, json};
use tidegate_testkit::Server;

use super::fixture::{Fixture, api, calls, run_tests, serve, url};
use crate::secrets::fixture::{deploy, header_step, step};

const SIGNING_KEY: &str = "a-key-of-at-least-thirty-two-bytes";

fn proxy(name: &str, servers: &[&Server], steps: &[Value]) -> Value {
    let endpoint = |server: &&Server| json!({"target": url(server, "/mcp")});
    let endpoints: Vec<_> = servers.iter().map(endpoint).collect();
    api(name, "mcp-proxy", &endpoints, steps)
}

fn acl_api(server: &Server) -> Value {
    let acl = json!({"authorizations": [{"authorizedFeatures": [{
        "type": "TOOLS", "methods": ["TOOLS_LIST", "TOOLS_CALL"],
        "patternType": "EXPRESSION", "patternValue": "test_simple_*",
    }]}]});
    let mut api = proxy("acl", &[server], &[step("mcp-acl", &acl)]);
    api["spec"]["flows"][0]["selectors"] =
        json!([{"type": "MCP", "methods": ["tools/list", "tools/call", "resources/read"]}]);
    api
}

fn oauth_api(server: &Server, resource: &str, issuer: &str) -> Value {
    let mut api = proxy("oauth", &[server], &[]);
    api["spec"]["listeners"][0]["entrypoints"][0]["configuration"] =
        json!({"resource": resource, "authorizationServers": [issuer], "scopes": ["tools"]});
    api["spec"]["plans"][0]["security"] = json!({"type": "jwt", "configuration": {
        "signature": "HMAC_HS256", "publicKeyResolver": "GIVEN_KEY", "resolverParameter": SIGNING_KEY,
    }});
    api
}

/// A proxy API with the entrypoint `mcp`.
fn rest_api(target: &str) -> Value {
    let steps = [header_step("from-the-flow")];
    let mut api = api("rest", "http-proxy", &[json!({"target": target})], &steps);
    let tool = json!({
        "toolDefinition": {"name": "update_order", "description": "Updates an order", "inputSchema": {"type": "object"}},
        "gatewayMapping": {"http": {
            "method": "PUT", "path": "/orders/:id", "pathParams": ["id"], "queryParams": ["notify"],
            "contentType": "application/json",
        }},
    });
    api["spec"]["listeners"][0]["entrypoints"] =
        json!([{"type": "http-proxy"}, {"type": "mcp", "configuration": {"tools": [tool]}}]);
    api
}

#[test]
fn the_sdk_calls_tools_in_both_revisions() -> anyhow::Result<()> {
    let (first, second) = (serve("mcp-server.mjs", &[])?, serve("mcp-server.mjs", &[])?);
    let oauth = serve("oauth-server.mjs", &[SIGNING_KEY])?;
    let issuer = url(&oauth, "");
    let fixture = Fixture::start()?;
    let upstream = format!("http://{}", fixture.system.upstream()?);
    fixture.publish(&oauth_api(&first, &fixture.urls("/oauth")?[0], &issuer))?;
    let keys = json!({
        "proxy": fixture.publish(&proxy("proxy", &[&first, &second], &[]))?,
        "acl": fixture.publish(&acl_api(&first))?,
        "rest": fixture.publish(&rest_api(&upstream))?,
    });
    let settings = json!({"edges": fixture.urls("")?, "keys": keys, "issuer": issuer});
    run_tests("mcp.test.mjs", &settings)?;

    let denied = calls(&first, "tool", "test_image_content")?;
    assert!(denied.is_empty(), "a denied call reached the server");
    for tool in ["echo", "test_simple_text"] {
        let count = calls(&first, "tool", tool)?.len() + calls(&second, "tool", tool)?.len();
        fixture.until_counted("tool", &json!({"name": tool, "requests": count}))?;
    }
    fixture.until_counted("tool", &json!({"name": "update_order", "requests": 2}))
}

#[test]
#[ignore = "runs the conformance suite four times; run by make peers"]
fn an_edge_changes_no_result_of_the_conformance_suite() -> anyhow::Result<()> {
    let server = serve("mcp-server.mjs", &[])?;
    let fixture = Fixture::start()?;
    let mut api = proxy("open", &[&server], &[]);
    api["spec"]["plans"][0]["security"]["type"] = json!("key-less");
    // With signed IDs the edge itself responds to the task IDs that the suite makes up.
    api["spec"]["listeners"][0]["entrypoints"][0]["configuration"] = json!({"signIds": false});
    deploy(&fixture.system, &api)?;
    let urls = json!({"direct": url(&server, "/mcp"), "proxied": fixture.urls("/open")?[0]});
    run_tests("mcp-conformance.test.mjs", &urls)
}
