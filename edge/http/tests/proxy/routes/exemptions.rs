//! A reservation leaves a request only to an earlier rule for which it lacks a consent.

use serde_json::{Value, json};

use super::fixture::{RoutedEdge, apis, consenting, prefix, route, rule, under};

/// Returns a route with one rule and its sequence number.
fn numbered(namespace: &str, path: &str, api: Option<&str>, number: u64) -> Value {
    let mut rule = rule(namespace, prefix(path));
    if let Some(api) = api {
        rule = under(api, rule);
    }
    json!({
        "route": route(namespace, json!([rule])),
        "apis": {"orders": "orders", "posts": "posts"},
        "sequence": {"hosts": {"eu.main": {"": 0}}, "matches": [[number]]},
    })
}

fn reservation() -> Value {
    let mut object = numbered("shop", "/old", Some("orders"), 5);
    object["reserved"] = true.into();
    object
}

fn with_reservation() -> RoutedEdge {
    let edge = RoutedEdge::with_apis(&apis([consenting("orders", &["shop"])]), json!([]));
    edge.put_object("eu.reserved", &reservation());
    edge
}

#[test]
fn a_plain_rule_must_be_earlier_and_have_precedence() {
    let edge = with_reservation();
    for (path, match_number, host_number, expected) in [
        ("/old/1", 4, 4, "blog"),
        ("/old", 4, 4, "blog"),
        ("/", 4, 4, "404"),
        ("/old/1", 5, 4, "404"),
        ("/old/1", 4, 6, "404"),
    ] {
        let mut object = numbered("blog", path, None, match_number);
        object["sequence"]["hosts"]["eu.main"][""] = host_number.into();
        edge.put_object("eu.blog", &object);
        assert_eq!(edge.winner("GET /old/1", &[]), expected, "{object}");
    }
}

#[test]
fn a_plain_rule_exempts_only_its_requests_for_its_namespace() {
    let edge = with_reservation();
    edge.put_object("eu.blog", &numbered("blog", "/old/1", None, 4));
    for (namespace, path, expected) in [
        ("blog", "/old/1/a", "blog"),
        ("news", "/old/1/a", "blog"),
        ("blog", "/old/2", "404"),
    ] {
        edge.put_object("eu.later", &numbered(namespace, path, None, 6));
        assert_eq!(edge.winner(&format!("GET {path}"), &[]), expected);
    }
}

#[test]
fn inherited_requests_stay_reserved_in_any_spelling() {
    let (edge, mut object) = (with_reservation(), reservation());
    let inherited = [("", "/old/a"), ("other.test", "/old/b")].map(
        |(host, path)| json!({"hosts": {"eu.main": {host: 1}}, "matches": [[prefix(path), 1]]}),
    );
    object["sequence"]["inherited"] = json!(inherited);
    edge.put_object("eu.reserved", &object);
    edge.put_object("eu.blog", &numbered("blog", "/old", None, 4));
    let requests = ["GET /old/a", "GET /old/A", "GET /old//a", "GET /old/b"];
    assert_eq!(
        requests.map(|it| edge.winner(it, &[])),
        ["404", "404", "404", "blog"]
    );
}

#[test]
fn an_earlier_api_that_denies_the_reservation_decides() {
    let edge = with_reservation();
    edge.put_object("eu.news", &numbered("news", "/old/news", None, 7));
    for (number, orders_allow, posts_allow, expected) in [
        (4, "shop", "blog", ["blog", "blog"]),
        (4, "shop", "news", ["blog", "news"]),
        (4, "blog", "news", ["blog", "news"]),
        (4, "shop", "*", ["404", "404"]),
        (6, "blog", "news", ["blog", "blog"]),
        (6, "shop", "news", ["blog", "news"]),
    ] {
        edge.set_apis(&apis([
            consenting("orders", &["shop", orders_allow]),
            consenting("posts", &["blog", posts_allow]),
        ]));
        edge.put_object("eu.blog", &numbered("blog", "/", Some("posts"), number));
        let found = ["GET /old", "GET /old/news"].map(|it| edge.winner(it, &[]));
        assert_eq!(found, expected, "{number} {orders_allow} {posts_allow}");
    }
}

#[test]
fn two_reservations_do_not_exempt_each_other() {
    let (edge, mut other) = (
        with_reservation(),
        numbered("blog", "/old", Some("posts"), 4),
    );
    other["reserved"] = true.into();
    edge.set_apis(&apis([
        consenting("orders", &["shop"]),
        consenting("posts", &["blog"]),
    ]));
    edge.put_object("eu.blog", &other);
    edge.put_object("eu.news", &numbered("news", "/old", None, 6));
    assert_eq!(edge.winner("GET /old", &[]), "404");
}
