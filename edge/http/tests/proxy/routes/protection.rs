//! A rule that names an API keeps its requests against later matches of other namespaces.

use serde_json::json;
use tidegate_model::data_migration::current_route;

use super::fixture::{RoutedEdge, apis, consenting, prefix, route, route_on, rule, under};

fn protecting_orders() -> RoutedEdge {
    let rules = json!([
        under("orders", rule("orders", prefix("/shop/orders"))),
        rule("health", prefix("/shop/orders/health")),
        rule("rest", prefix("/")),
    ]);
    RoutedEdge::with_apis(&apis([consenting("orders", &["shop"])]), rules)
}

#[test]
fn a_more_specific_rule_of_another_namespace_needs_consent() {
    let edge = protecting_orders();
    assert_eq!(edge.winner("GET /shop/orders/health", &[]), "health");
    let all = rule("blog", json!({"path": {"regex": "/[a-z].*"}}));
    for taker in [
        under("orders", all.clone()),
        under("gateway:eu.main", all.clone()),
        all,
    ] {
        edge.put("eu.blog", &route("blog", json!([taker])));
        assert_eq!(edge.winner("GET /shop/orders/7", &[]), "orders");
    }
    assert_eq!(edge.winner("GET /posts", &[]), "blog");
    edge.set_apis(&apis([]));
    assert_eq!(edge.winner("GET /shop/orders/7", &[]), "500");
    edge.set_apis(&apis([consenting("orders", &["shop", "blog"])]));
    assert_eq!(edge.winner("GET /shop/orders/7", &[]), "blog");
}

#[test]
fn a_listener_of_another_namespace_takes_no_protected_request() {
    let edge = protecting_orders();
    edge.put(
        "eu.blog",
        &route_on(
            "set",
            &[],
            "blog",
            json!([rule("blog", prefix("/shop/orders/7"))]),
        ),
    );
    for (owner, expected) in [
        (Some("blog"), ["orders", "orders", "404"]),
        (Some("shop"), ["blog", "404", "404"]),
        (None, ["blog", "404", "404"]),
    ] {
        edge.set_listeners(
            &json!([{"name": "web"}, {"name": "set", "host": "gateway.test", "namespace": owner}]),
        );
        let requests = ["GET /shop/orders/7", "GET /shop/orders/8", "GET /"];
        assert_eq!(
            requests.map(|request| edge.winner(request, &[])),
            expected,
            "{owner:?}"
        );
    }
}

#[test]
fn another_spelling_of_a_protected_path_is_not_served_without_its_api() {
    let edge = protecting_orders();
    for (request, expected) in [
        ("GET /shop//orders", "404"),
        ("GET /shop%2forders", "404"),
        ("GET /shop/orders;v=1/7", "404"),
        ("GET /shop/%6Frders", "orders"),
        ("GET /shop/orders/a%2Fb", "orders"),
        ("GET /files/a%2Fb", "rest"),
    ] {
        assert_eq!(edge.winner(request, &[]), expected, "{request}");
    }
}

#[test]
fn a_listener_takes_no_protected_request_under_its_own_api() {
    let edge = protecting_orders();
    edge.set_apis(&apis([
        consenting("orders", &["shop"]),
        consenting("posts", &["*"]),
    ]));
    edge.set_listeners(&json!([
        {"name": "web"},
        {"name": "wide", "host": "*.test", "namespace": "blog"},
        {"name": "exact", "host": "gateway.test", "namespace": "blog"},
    ]));
    for listener in ["wide", "exact"] {
        let rules = json!([under("posts", rule("blog", prefix("/")))]);
        edge.put(
            &format!("eu.{listener}"),
            &route_on(listener, &[], "blog", rules),
        );
        assert_eq!(edge.winner("GET /shop/orders/7", &[]), "orders");
    }
    assert_eq!(edge.winner("GET /posts", &[]), "blog");
}

#[test]
fn a_rule_that_is_not_bound_neither_protects_nor_takes_requests() {
    let edge = protecting_orders();
    let rules =
        ["/blog", "/shop/orders/7"].map(|path| under("unknown", rule("blog", prefix(path))));
    edge.put("eu.blog", &route("blog", json!(rules)));
    edge.put(
        "eu.news",
        &route("news", json!([rule("news", prefix("/blog/news"))])),
    );
    let requests = ["GET /blog", "GET /blog/news", "GET /shop/orders/7"];
    assert_eq!(
        requests.map(|request| edge.winner(request, &[])),
        ["500", "news", "orders"]
    );
}

#[test]
fn an_earlier_rule_keeps_its_precedence() {
    let edge = protecting_orders();
    let status = route("ops", json!([rule("status", prefix("/status"))]));
    edge.put("eu.ops", &status);
    edge.set_rules(json!([under("orders", rule("orders", prefix("/")))]));
    let requests = ["GET /status", "GET /"];
    assert_eq!(
        requests.map(|request| edge.winner(request, &[])),
        ["status", "orders"]
    );
    edge.put("eu.ops", &status);
    assert_eq!(edge.winner("GET /status", &[]), "orders");
    edge.change(|config| config.routes.remove("eu.shop"));
    assert_eq!(edge.winner("GET /status", &[]), "status");
}

#[test]
fn a_match_is_as_late_as_its_host() {
    let edge = protecting_orders();
    let blog = route_on(
        "web",
        &["gateway.test"],
        "blog",
        json!([rule("blog", prefix("/"))]),
    );
    for (host, number, expected) in [(0, 0, "blog"), (9, 0, "orders"), (0, 9, "orders")] {
        let sequence = json!({"hosts": {"eu.main": {"gateway.test": host}}, "matches": [[number]]});
        edge.put_object("eu.blog", &json!({"route": blog, "sequence": sequence}));
        assert_eq!(edge.winner("GET /shop/orders", &[]), expected);
    }
}

#[test]
fn any_namespace_can_respond_to_an_acme_challenge() {
    let edge = protecting_orders();
    edge.set_rules(json!([under("orders", rule("orders", prefix("/")))]));
    edge.put(
        "eu.solver",
        &route("certs", json!([rule("solver", prefix("/.well-known"))])),
    );
    for (path, expected) in [
        ("acme-challenge/token", "solver"),
        ("acme-challenge/..%2F..%2Fa", "400"),
        ("other", "orders"),
    ] {
        assert_eq!(
            edge.winner(&format!("GET /.well-known/{path}"), &[]),
            expected,
            "{path}"
        );
    }
}

#[test]
fn a_protected_rule_that_has_lost_its_requests_blocks_no_rule() {
    let edge = protecting_orders();
    edge.set_apis(&apis([
        consenting("orders", &["shop"]),
        consenting("posts", &["blog"]),
    ]));
    edge.put(
        "eu.blog",
        &route(
            "blog",
            json!([under("posts", rule("blog", prefix("/shop/orders/7")))]),
        ),
    );
    edge.put(
        "eu.more",
        &route("shop", json!([rule("more", prefix("/shop/orders/7/more"))])),
    );
    let requests = ["GET /shop/orders/7", "GET /shop/orders/7/more"];
    assert_eq!(
        requests.map(|request| edge.winner(request, &[])),
        ["orders", "more"]
    );
}

#[test]
fn the_converted_routes_of_an_earlier_release_protect_what_they_served() {
    let edge = protecting_orders();
    edge.put(
        "eu.blog",
        &route("blog", json!([rule("blog", prefix("/old/7"))])),
    );
    let old = route(
        "shop",
        json!([under("orders", rule("orders", prefix("/old")))]),
    );
    for (is_reserved, expected) in [(false, "orders"), (true, "blog")] {
        let object = json!({
            "route": old, "apis": {"orders": "orders"}, "reserved": is_reserved,
            "sequence": {"hosts": {"eu.main": {"": 8}}, "matches": [[9]]},
            "ports": [{"gateway": "eu.main", "listener": "web", "ports": [80]}],
        });
        let converted = current_route(object.to_string().as_bytes()).unwrap();
        assert!(edge.put_object("eu.old", &json!(converted)).is_empty());
        assert_eq!(edge.winner("GET /old/7", &[]), expected);
    }
}

#[test]
fn a_rule_without_consent_displaces_no_rule_that_has_it() {
    let edge = protecting_orders();
    edge.set_apis(&apis([consenting("orders", &["shop", "docs"])]));
    edge.put(
        "eu.docs",
        &route("docs", json!([rule("docs", prefix("/shop/orders/docs"))])),
    );
    edge.put(
        "eu.blog",
        &route(
            "blog",
            json!([rule("blog", json!({"path": {"regex": ".*"}}))]),
        ),
    );
    let requests = [
        "GET /shop/orders/docs",
        "GET /shop/orders/health",
        "GET /shop/orders/7",
        "GET /shop//orders/docs",
    ];
    assert_eq!(
        requests.map(|request| edge.winner(request, &[])),
        ["docs", "health", "orders", "404"]
    );
}
