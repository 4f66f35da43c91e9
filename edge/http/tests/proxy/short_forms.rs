//! The rules of the short forms that take several requests, or an unusual one, to show.

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::key_plan;

use crate::{
    client::{get, send},
    edge::Edge,
    manifest::short,
    tokens::{SECRET, token, token_plan},
    upstream::Upstream,
};

fn open_plan(field: &str, value: &Value) -> Value {
    json!({"id": "open", "name": "open", "security": "key-less", field: value})
}

fn bearer(claims: &Value) -> String {
    let mut claims = claims.clone();
    let fields = claims.as_object_mut().unwrap();
    fields.entry("exp").or_insert(json!(u32::MAX));
    format!("Bearer {}", token(SECRET, &claims))
}

#[test]
fn no_spelling_of_another_path_is_public() {
    let upstream = Upstream::echo("a");
    let rule = json!("{#request.pathInfo.startsWith('/admin') == false}");
    for (plan, paths) in [
        (
            open_plan("paths", &json!(["/health"])),
            &[
                "/healthy",
                "/health/../admin",
                "/health/..%2Fadmin",
                "/health/%2e%2e%2fadmin",
                "/health/..;/admin",
                "/health/..%5Cadmin",
            ][..],
        ),
        (
            open_plan("exceptPaths", &json!(["/admin", "/a:b"])),
            &[
                "/admin",
                "/admin/users",
                "/Admin",
                "//admin",
                "/;a/admin",
                "/admin;a",
                "/%2Fadmin",
                "/%61dmin",
                "/health/..%2Fadmin",
                "/health/..;/admin",
                "/a%3Ab",
            ],
        ),
        (
            open_plan("selectionRule", &rule),
            &["/admin", "//admin", "/;a/admin", "/%2Fadmin"],
        ),
    ] {
        let edge = Edge::serving(vec![short(
            &json!({"target": upstream.url(), "plans": [plan, key_plan("keys")]}),
        )]);
        for path in ["/health", "/health//a;b"] {
            assert_eq!(get(edge.address, path, &[]).status, 200, "{path}");
        }
        for path in paths {
            assert!(
                matches!(get(edge.address, path, &[]).status, 400 | 401),
                "{path}"
            );
        }
    }
}

#[test]
fn the_only_plan_serves_no_excepted_path() {
    let upstream = Upstream::echo("a");
    let plan = open_plan("exceptPaths", &json!(["/admin"]));
    let edge = Edge::serving(vec![short(
        &json!({"target": upstream.url(), "plans": [plan]}),
    )]);
    let statuses = ["/admin", "/administrators"].map(|path| get(edge.address, path, &[]).status);
    assert_eq!(statuses, [401, 200]);
}

#[test]
fn paths_decide_between_plans() {
    let upstream = Upstream::echo("a");
    let mut admins = token_plan(
        "admins",
        &json!({"requireSubscription": false, "requiredScopes": ["admin"]}),
    );
    admins["paths"] = json!(["/admin"]);
    let users = token_plan(
        "users",
        &json!({"requireSubscription": false, "claimHeaders": {"X-User": "sub"}}),
    );
    let plans = json!([open_plan("paths", &json!(["/login"])), admins, users]);
    let edge = Edge::serving(vec![short(
        &json!({"target": upstream.url(), "plans": plans}),
    )]);
    let (user, expired) = (
        bearer(&json!({"sub": "ada"})),
        bearer(&json!({"sub": "ada", "exp": 1})),
    );
    for (path, token, status) in [
        ("/a", &user, 200),
        ("/admin", &user, 403),
        ("//admin", &user, 401),
        ("/a", &expired, 401),
    ] {
        assert_eq!(
            get(edge.address, path, &[("Authorization", token)]).status,
            status,
            "{path}"
        );
    }
    let public = get(
        edge.address,
        "/login",
        &[
            ("Authorization", &expired),
            ("X-User", "forged"),
            ("X_User", "forged"),
        ],
    );
    assert_eq!(public.status, 200);
    assert!(!public.body.contains("forged"), "{public:?}");
}

#[test]
fn each_issuer_has_its_plan_and_its_discovered_keys() {
    let key = base64::Engine::encode(&base64::engine::general_purpose::URL_SAFE_NO_PAD, SECRET);
    let provider =
        Upstream::responding(move |received| {
            let host = received
                .head
                .lines()
                .find_map(|line| line.strip_prefix("host: "))
                .unwrap();
            let body = if received.head.starts_with("GET /b/.well-known/openid-configuration ") {
            json!({"issuer": format!("http://{host}/b"), "jwks_uri": format!("http://{host}/keys")})
        } else {
            json!({"keys": [{"kty": "oct", "k": key}]})
        }
        .to_string();
            format!(
                "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}",
                body.len()
            )
        });
    let upstream = Upstream::echo("a");
    let issuer = |name| {
        let server = if name == "a" { &upstream } else { &provider };
        format!("{}/{name}", server.url())
    };
    let plans = ["a", "b"].map(|name| {
        token_plan(name, &json!({"resolverParameter": null, "issuer": issuer(name), "audiences": ["shop"], "requireSubscription": false}))
    });
    let edge = Edge::serving(vec![short(
        &json!({"target": upstream.url(), "plans": plans}),
    )]);
    for (name, status) in [("b", 200), ("b", 200), ("c", 401)] {
        let token = bearer(&json!({"iss": issuer(name), "aud": "shop", "exp": 4_000_000_000_u64}));
        assert_eq!(
            get(edge.address, "/", &[("Authorization", &token)]).status,
            status
        );
    }
    assert_eq!(provider.served(), 2);
}

#[test]
fn a_client_learns_whether_a_new_token_would_help() {
    let issuer = "http://127.0.0.1:1";
    let plan = token_plan(
        "users",
        &json!({"resolverParameter": null, "issuer": issuer, "audiences": ["shop"], "requireSubscription": false}),
    );
    let edge = Edge::serving(vec![short(&json!({"target": issuer, "plans": [plan]}))]);
    for (token, status, challenge) in [
        (String::new(), 401, Some("Bearer")),
        (
            bearer(&json!({"iss": "other"})),
            401,
            Some(r#"Bearer error="invalid_token""#),
        ),
        (bearer(&json!({"iss": issuer})), 503, None),
    ] {
        let response = get(edge.address, "/", &[("Authorization", &token)]);
        assert_eq!(
            (response.status, response.header("www-authenticate")),
            (status, challenge)
        );
    }
}

#[test]
fn each_flow_user_and_address_has_its_own_counter() {
    let upstream = Upstream::echo("a");
    let flows = [("/search", "user"), ("/export", "user"), ("/login", "address"), ("/all", "api")]
        .map(|(path, per)| json!({"selectors": [{"path": path}], "rateLimit": format!("1/100000 hours per {per}")}));
    let plans = json!([token_plan("users", &json!({"requireSubscription": false}))]);
    let edge = Edge::behind_proxy(short(
        &json!({"target": upstream.url(), "plans": plans, "flows": flows}),
    ));
    for (path, user, address, status) in [
        ("/search", "ada", "192.0.2.1", 200),
        ("/search", "ada", "192.0.2.2", 429),
        ("/search", "ben", "192.0.2.1", 200),
        ("/export", "ada", "192.0.2.1", 200),
        ("/login", "ada", "192.0.2.1", 200),
        ("/Login", "ben", "192.0.2.1", 429),
        ("/login", "ada", "192.0.2.2", 200),
        ("/all", "ada", "192.0.2.1", 200),
        ("/all", "ben", "192.0.2.2", 429),
    ] {
        let token = bearer(&json!({"sub": user}));
        let response = get(
            edge.address,
            path,
            &[("Authorization", &token), ("X-Forwarded-For", address)],
        );
        assert_eq!(response.status, status, "{path} {user} {address}");
    }
}

#[test]
fn a_cache_keeps_the_targets_of_flows_apart() {
    let (old, new) = (Upstream::echo("old"), Upstream::echo("new"));
    let edge = Edge::serving(vec![short(&json!({
        "target": old.url(),
        "resources": [{"name": "cache", "type": "cache", "configuration": {}}],
        "request": [{"policy": "cache", "configuration": {"cacheName": "cache"}}],
        "flows": [{"selectors": [{"headers": {"X-Version": 2}}], "target": new.url()}],
    }))]);
    for (version, name) in [("2", "new"), ("1", "old"), ("2", "new")] {
        let response = get(edge.address, "/a", &[("X-Version", version)]);
        assert_eq!(response.header("x-upstream"), Some(name));
    }
}

#[test]
fn a_flow_chooses_an_endpoint_group_by_its_name() {
    let (main, reports) = (Upstream::echo("main"), Upstream::echo("reports"));
    let group = |name: &str, upstream: &Upstream| json!({"name": name, "endpoints": [{"name": format!("{name}-1"), "configuration": {"target": upstream.url()}}]});
    let edge = Edge::serving(vec![short(&json!({
        "endpointGroups": [group("main", &main), group("reports", &reports)],
        "flows": [{"selectors": [{"path": "/reports"}], "endpointGroup": "reports"}],
    }))]);
    for (path, name) in [("/reports/1", "reports"), ("/orders", "main")] {
        let response = get(edge.address, path, &[]);
        assert_eq!(response.header("x-upstream"), Some(name));
    }
}

#[test]
fn a_flow_that_denies_also_denies_head_and_other_letter_case() {
    let upstream = Upstream::echo("a");
    let deny = json!({"policy": "ip-filtering", "configuration": {"whitelistIps": ["192.0.2.1"]}});
    let flows = json!([{"selectors": [{"path": "/admin", "methods": ["GET"]}], "request": [deny]}]);
    let edge = Edge::serving(vec![short(
        &json!({"target": upstream.url(), "flows": flows}),
    )]);
    for (method, path, status) in [
        ("GET", "/admin", 403),
        ("HEAD", "/admin", 403),
        ("GET", "/Admin", 403),
        ("DELETE", "/admin", 200),
    ] {
        assert_eq!(
            send(edge.address, method, path, &[], "").status,
            status,
            "{method} {path}"
        );
    }
}

#[test]
fn a_condition_that_denies_holds_for_every_spelling_of_the_target() {
    let upstream = Upstream::echo("a");
    let deny = json!({"policy": "ip-filtering", "configuration": {"whitelistIps": ["192.0.2.1"]}});
    for (condition, denied, admitted) in [
        (
            "#request.params.getFirst('u') == 'a@b c'",
            &["/?u=a%40b%20c", "/?u=a@b+c"][..],
            "/?u=a%2540b+c",
        ),
        (
            "#request.pathInfo.startsWith('/admin')",
            &["/;a/admin", "//admin", "/%2Fadmin", "/Admin", "//ADMINS"],
            "/a;admin",
        ),
        (
            "#request.path == '/café'",
            &["/caf%C3%A9", "/caf%c3%a9;v=1"],
            "/caf%C3%A9s",
        ),
        ("#request.pathInfo != '/Public'", &["/public"], "/Public"),
        ("#request.pathInfos[1] == 'a:b'", &["/a%3Ab"], "/a%3Ac"),
        // The author has decoded it, so the edge must not.
        (
            "T(java.net.URLDecoder).decode(#request.params['u'][0], 'UTF-8') != 'a+b'",
            &["/?u=a+b"],
            "/?u=a%2Bb",
        ),
    ] {
        let condition = format!("{{{condition}}}");
        let mut step = deny.clone();
        step["condition"] = json!(condition);
        let selectors = json!([{"type": "condition", "condition": condition}]);
        for flow in [
            json!({"request": [step]}),
            json!({"selectors": selectors, "request": [deny]}),
        ] {
            let edge = Edge::serving(vec![short(
                &json!({"target": upstream.url(), "flows": [flow]}),
            )]);
            for target in denied {
                assert_eq!(
                    get(edge.address, target, &[]).status,
                    403,
                    "{target} {flow}"
                );
            }
            assert_eq!(
                get(edge.address, admitted, &[]).status,
                200,
                "{admitted} {flow}"
            );
        }
    }
}

#[test]
fn a_preflight_names_the_headers_that_a_wildcard_would_not_cover() {
    let edge = Edge::serving(vec![short(
        &json!({"target": "http://127.0.0.1:1", "cors": {"allowOrigin": ["*"]}}),
    )]);
    let fields = [
        ("Origin", "https://a.test"),
        ("Access-Control-Request-Method", "PUT"),
        (
            "Access-Control-Request-Headers",
            "authorization,content-type",
        ),
    ];
    let head = send(edge.address, "OPTIONS", "/", &fields, "")
        .head
        .to_lowercase();
    assert!(
        head.contains("allow-headers: authorization,content-type"),
        "{head}"
    );
}

#[test]
fn a_browser_stays_out_of_a_sticky_canary() {
    let (stable, canary) = (Upstream::echo("stable"), Upstream::echo("canary"));
    let endpoints = |upstream: &Upstream| json!([{"configuration": {"target": upstream.url()}}]);
    let edge = Edge::serving(vec![short(&json!({
        "endpointGroups": [
            {"name": "stable", "endpoints": endpoints(&stable)},
            {"name": "canary", "endpoints": endpoints(&canary), "loadBalancer": {"stickySession": {"enabled": true}}},
        ],
        "trafficSplit": {"groups": [{"name": "stable"}, {"name": "canary"}]},
    }))]);
    for name in ["stable", "canary"] {
        let mut firsts = (0..100).map(|_| get(edge.address, "/", &[]));
        let first = firsts
            .find(|first| first.header("x-upstream") == Some(name))
            .unwrap();
        let cookie = first
            .header("set-cookie")
            .unwrap()
            .split(';')
            .next()
            .unwrap();
        for _ in 0..30 {
            assert_eq!(
                get(edge.address, "/", &[("Cookie", cookie)]).header("x-upstream"),
                Some(name)
            );
        }
    }
}
