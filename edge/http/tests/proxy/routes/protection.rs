//! No namespace takes the requests of another's rule that names an API.

use serde_json::json;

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
    let all = rule("blog", json!({"path": {"regex": ".*"}}));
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
        (Some("shop"), ["404", "404", "404"]),
        (None, ["404", "404", "404"]),
    ] {
        edge.set_listeners(
            &json!([{"name": "web"}, {"name": "set", "host": "gateway.test", "namespace": owner}]),
        );
        let requests = ["GET /shop/orders/7", "GET /shop/orders/8", "GET /"];
        assert_eq!(
            requests.map(|it| edge.winner(it, &[])),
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
    let rules = ["/blog", "/shop/orders/7"].map(|it| under("unknown", rule("blog", prefix(it))));
    edge.put("eu.blog", &route("blog", json!(rules)));
    edge.put(
        "eu.news",
        &route("news", json!([rule("news", prefix("/blog/news"))])),
    );
    let requests = ["GET /blog", "GET /blog/news", "GET /shop/orders/7"];
    assert_eq!(
        requests.map(|it| edge.winner(it, &[])),
        ["500", "news", "orders"]
    );
}

#[test]
fn a_reservation_serves_nothing_and_holds_back_only_other_namespaces() {
    let edge = protecting_orders();
    let rules = json!([under("orders", rule("deleted", prefix("/old")))]);
    let object =
        json!({"route": route("shop", rules), "apis": {"orders": "orders"}, "reserved": true});
    edge.put_object("eu.deleted", &object);
    assert_eq!(edge.winner("GET /old/7", &[]), "rest");
    edge.put(
        "eu.blog",
        &route("blog", json!([rule("blog", prefix("/old/7"))])),
    );
    assert_eq!(edge.winner("GET /old/7", &[]), "rest");
    edge.set_rules(json!([]));
    assert_eq!(edge.winner("GET /old/7", &[]), "404");
    edge.set_apis(&apis([consenting("orders", &["typo"])]));
    assert_eq!(edge.winner("GET /old/7", &[]), "404");
    edge.set_apis(&apis([consenting("orders", &["shop", "blog"])]));
    assert_eq!(edge.winner("GET /old/7", &[]), "blog");
}

#[test]
fn a_suspended_rule_does_not_run_its_api() {
    let edge = protecting_orders();
    let mut suspended = under("orders", rule("orders", prefix("/")));
    suspended["suspended"] = json!(true);
    edge.set_rules(json!([suspended]));
    assert_eq!(edge.winner("GET /", &[]), "500");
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
        requests.map(|it| edge.winner(it, &[])),
        ["docs", "health", "orders", "404"]
    );
}

#[test]
fn a_partly_suspended_rule_serves_only_the_listed_hosts_and_listeners() {
    let edge = protecting_orders();
    let mut suspended = under("orders", rule("orders", prefix("/old")));
    suspended["suspended"] = json!(true);
    let route = route(
        "shop",
        json!([suspended, rule("health", prefix("/old/health"))]),
    );
    for (listener, host, expected) in [
        ("web", "gateway.test", "orders"),
        ("web", "*.test", "orders"),
        ("web", "other.test", "500"),
        ("other", "gateway.test", "500"),
    ] {
        let parents = json!([{"gateway": "eu.main", "listener": listener, "hosts": [host]}]);
        let partial = json!([{"rules": [0], "parents": parents}]);
        edge.put_object(
            "eu.old",
            &json!({"route": route, "apis": {"orders": "orders"}, "partial": partial}),
        );
        let found = ["GET /old", "GET /old/health"].map(|it| edge.winner(it, &[]));
        assert_eq!(found, [expected, "health"], "{listener} {host}");
    }
}

#[test]
fn a_suspended_host_gives_a_served_wildcard_no_precedence() {
    let edge = protecting_orders();
    edge.set_apis(&apis([
        consenting("orders", &["shop"]),
        consenting("posts", &["*"]),
    ]));
    let mut suspended = under("posts", rule("blog", prefix("/")));
    suspended["suspended"] = json!(true);
    let mut route = route_on("web", &["gateway.test"], "blog", json!([suspended]));
    let every_host = json!({"gateway": "eu.main", "listener": "web"});
    route["parents"] = json!([route["parents"][0], every_host]);
    let partial = json!([{"rules": [0], "parents": [every_host]}]);
    edge.put_object(
        "eu.blog",
        &json!({"route": route, "apis": {"posts": "posts"}, "partial": partial}),
    );
    assert_eq!(
        ["GET /shop/orders", "GET /"].map(|it| edge.winner(it, &[])),
        ["orders", "500"]
    );
}
