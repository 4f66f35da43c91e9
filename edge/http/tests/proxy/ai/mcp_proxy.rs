//! What reaches an MCP server, and what of its responses reaches a client.

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{api, object, snapshot};

use super::fixture::{acl, parsed, post, response, rpc, typed_api};
use crate::{
    client::{get, send},
    edge::Edge,
    tokens::{SECRET, client, token, token_plan},
    upstream::Upstream,
};

fn guarded(server: &Upstream) -> Edge {
    let mut definition = typed_api("mcp-proxy", &[&server.url()]);
    let selector = json!({"type": "MCP", "methods": ["tools/list", "TOOLS/CALL"]});
    definition["flowExecution"] = json!({"mode": "best-match"});
    definition["flows"] = json!([{"selectors": [selector], "request": [acl("read")]}]);
    Edge::serving(vec![definition])
}

#[test]
fn no_form_of_a_denied_call_reaches_the_server() {
    let server = Upstream::echo("a");
    let edge = guarded(&server);
    let call = |name| rpc("tools/call", &json!({"name": name}));
    for (header, message, status, code) in [
        (("x", ""), call("drop"), 200, -32602),
        (("x", ""), json!([call("drop")]), 400, -32600),
        (("mcp-name", "drop"), call("read"), 400, -32020),
        (("content-type", "text/plain"), call("drop"), 415, -32000),
        (("origin", "https://other.test"), call("read"), 403, -32000),
        (("origin", "http://gateway.test"), call("read"), 403, -32000),
    ] {
        let response = post(&edge, "/ai", &[header], &message);
        assert_eq!(
            (response.status, &parsed(&response)["error"]["code"]),
            (status, &json!(code)),
            "{header:?} {message}"
        );
    }
    assert_eq!(
        send(edge.address, "PUT", "/ai", &[], &call("drop").to_string()).status,
        405
    );
    assert_eq!(get(edge.address, "/ai/admin", &[]).status, 404);
    assert_eq!(
        post(&edge, "/ai", &[], &json!({"name": "drop"})).status,
        400
    );
    assert_eq!(server.served(), 0);
    assert!(
        !send(
            edge.address,
            "DELETE",
            "/ai",
            &[],
            &call("drop").to_string()
        )
        .body
        .contains("drop")
    );
    assert!(post(&edge, "/ai", &[], &call("read")).body.contains("read"));
}

#[test]
fn a_final_slash_does_not_reach_the_server() {
    let server = Upstream::echo("a");
    let edge = Edge::serving(vec![typed_api(
        "mcp-proxy",
        &[&format!("{}/mcp", server.url())],
    )]);
    let sent = post(&edge, "/ai/", &[], &rpc("ping", &json!({}))).body;
    assert!(sent.starts_with("POST /mcp "), "{sent}");
}

#[test]
fn lists_are_filtered_in_every_form_or_withheld() {
    let list = json!({"id": 7, "result": {"tools": [{"name": "read"}, {"name": "drop"}]}});
    for (media_type, body, status) in [
        ("application/json", list.to_string(), 200),
        ("Text/Event-Stream", format!("data: {list}\r\n\r\n"), 200),
        ("application/json", format!("[{list}]"), 502),
    ] {
        let server = Upstream::responding(move |_| {
            response(200, &format!("content-type: {media_type}\r\n"), &body)
        });
        let edge = guarded(&server);
        for listed in [
            post(&edge, "/ai", &[], &rpc("tools/list", &json!({}))),
            get(edge.address, "/ai", &[("last-event-id", "1")]),
        ] {
            assert_eq!(
                (
                    listed.status,
                    listed.body.contains("\"read\""),
                    listed.body.contains("drop")
                ),
                (status, status == 200, false),
                "{listed:?}"
            );
        }
    }
}

#[test]
fn a_session_stays_on_its_endpoint_and_ends_with_it() {
    let server =
        || Upstream::responding(|received| response(200, "mcp-session-id: s1\r\n", &received.head));
    let (first, second, ping) = (server(), server(), rpc("ping", &json!({})));
    let mut definition = typed_api("mcp-proxy", &[&first.url(), &second.url()]);
    let edge = Edge::serving(vec![definition.clone()]);
    let opened = post(&edge, "/ai", &[], &ping);
    let session = [("mcp-session-id", opened.header("mcp-session-id").unwrap())];
    for _ in 0..3 {
        assert!(
            post(&edge, "/ai", &session, &ping)
                .body
                .contains("mcp-session-id: s1\r\n")
        );
    }
    assert_eq!((first.served(), second.served()), (4, 0));
    definition["endpointGroups"][0]["endpoints"]
        .as_array_mut()
        .unwrap()
        .remove(0);
    assert_eq!(
        post(&Edge::serving(vec![definition]), "/ai", &session, &ping).status,
        404
    );
}

#[test]
fn the_property_key_signs_sessions_whatever_version_a_cached_view_has() {
    let server = Upstream::responding(|_| response(200, "mcp-session-id: s1\r\n", ""));
    let (api, ping) = (
        object(typed_api("mcp-proxy", &[&server.url()])),
        rpc("ping", &json!({})),
    );
    let view = |version, property_key| {
        let mut view = snapshot(1, vec![std::sync::Arc::clone(&api)], vec![]);
        view.shared.session_key_version = version;
        view.shared.property_key = tidegate_model::Secret::new(vec![property_key; 32]);
        view
    };
    let ids = [view(0, 1), view(1, 1), view(0, 2)].map(|view| {
        let opened = post(&Edge::start(&view), "/ai", &[], &ping);
        opened.header("mcp-session-id").unwrap().to_owned()
    });
    let edge = Edge::start(&view(0, 1));
    let status = |id: &String| post(&edge, "/ai", &[("mcp-session-id", id.as_str())], &ping).status;
    assert_eq!(ids.each_ref().map(status), [200, 200, 404]);
    edge.swap(&view(1, 1));
    assert_eq!(ids.each_ref().map(status), [200, 200, 404]);
}

#[test]
fn a_token_must_be_for_this_resource_and_goes_no_further() {
    const RESOURCE: &str = "https://mcp.test/ai";
    let server = Upstream::echo("a");
    let mut definition = typed_api("mcp-proxy", &[&server.url()]);
    definition["plans"] = json!([token_plan("gold", &json!({}))]);
    definition["listeners"][0]["entrypoints"][0]["configuration"] = json!({"resource": RESOURCE});
    let edge = Edge::start(&snapshot(
        1,
        vec![object(definition)],
        vec![client("s", "gold", "app")],
    ));
    for (audience, status) in [
        (json!(["x", RESOURCE]), 200),
        (json!("https://mcp.test"), 401),
        (Value::Null, 401),
    ] {
        let bearer = format!(
            "Bearer {}",
            token(SECRET, &json!({"azp": "app", "aud": audience}))
        );
        let response = post(
            &edge,
            "/ai",
            &[("authorization", &bearer)],
            &rpc("ping", &json!({})),
        );
        assert_eq!(
            (response.status, response.body.contains("Bearer")),
            (status, false)
        );
        let challenge =
            format!("Bearer resource_metadata=\"{RESOURCE}/.well-known/oauth-protected-resource\"");
        assert_eq!(
            response.header("www-authenticate"),
            (status == 401).then_some(&*challenge)
        );
    }
    for path in [
        "/ai/.well-known/oauth-protected-resource",
        "/.well-known/oauth-protected-resource/ai",
    ] {
        assert_eq!(parsed(&get(edge.address, path, &[]))["resource"], RESOURCE);
    }
}

#[test]
fn a_session_belongs_to_the_user_who_has_opened_it() {
    let server = Upstream::responding(|_| response(200, "mcp-session-id: s1\r\n", ""));
    let mut definition = typed_api("mcp-proxy", &[&server.url()]);
    definition["plans"] = json!([token_plan("gold", &json!({}))]);
    let edge = Edge::start(&snapshot(
        1,
        vec![object(definition)],
        vec![client("s", "gold", "app")],
    ));
    let ping = |user: &str, header: (&str, &str)| {
        let bearer = format!(
            "Bearer {}",
            token(
                SECRET,
                &json!({"azp": "app", "sub": user, "aud": "http://gateway.test/ai"})
            )
        );
        post(
            &edge,
            "/ai",
            &[("authorization", &bearer), header],
            &rpc("ping", &json!({})),
        )
    };
    let opened = ping("first", ("x", ""));
    let id = opened.header("mcp-session-id").unwrap();
    for (user, id, status) in [
        ("first", id, 200),
        ("second", id, 404),
        ("second", "s1", 404),
    ] {
        assert_eq!(ping(user, ("mcp-session-id", id)).status, status);
    }
}

#[test]
fn audiences_replace_the_resource() {
    let server = Upstream::echo("a");
    for (kind, entrypoint) in [("mcp-proxy", "mcp-proxy"), ("proxy", "mcp")] {
        let mut definition = match kind {
            "proxy" => api("api", "/ai", &[&server.url()]),
            _ => typed_api(kind, &[&server.url()]),
        };
        definition["plans"] = json!([token_plan("gold", &json!({}))]);
        let configuration = json!({"audiences": ["api://tools", "6e74172b"]});
        definition["listeners"][0]["entrypoints"] =
            json!([{"type": entrypoint, "configuration": configuration}]);
        let edge = Edge::start(&snapshot(
            1,
            vec![object(definition)],
            vec![client("s", "gold", "app")],
        ));
        let status = |audience: &str| {
            let claims = json!({"azp": "app", "aud": audience});
            let bearer = format!("Bearer {}", token(SECRET, &claims));
            post(
                &edge,
                "/ai/mcp",
                &[("authorization", &bearer)],
                &rpc("ping", &json!({})),
            )
            .status
        };
        let audiences = [
            "api://tools",
            "6e74172b",
            "api://tool",
            "http://gateway.test/ai",
        ];
        assert_eq!(audiences.map(status), [200, 200, 401, 401], "{entrypoint}");
    }
}
