//! Requests stay protected when listeners change.

use serde_json::{Value, json};

use super::fixture::{RoutedEdge, apis, consenting, prefix, route_on, rule, under};

fn orders() -> Value {
    let rules = json!([under("orders", rule("orders", prefix("/orders")))]);
    route_on("web", &["gateway.test"], "shop", rules)
}

/// Protects `/orders` on the listener `web`, and gives `namespace` keyless rules on the listener `new`.
fn beside(namespace: &str) -> RoutedEdge {
    let edge = RoutedEdge::with_apis(&apis([consenting("orders", &["shop"])]), json!([]));
    edge.put("eu.shop", &orders());
    let rules = json!([
        rule("rest", prefix("/")),
        rule("health", prefix("/orders/health"))
    ]);
    edge.put(
        "eu.open",
        &route_on("new", &["gateway.test"], namespace, rules),
    );
    edge
}

#[test]
fn a_renamed_shadowed_or_changed_listener_opens_no_request() {
    for (namespace, health) in [("shop", "health"), ("blog", "404")] {
        let edge = beside(namespace);
        for listeners in [
            json!([{"name": "new"}]),
            json!([{"name": "web"}, {"name": "new", "host": "gateway.test"}]),
            json!([{"name": "web", "host": "other.test"}, {"name": "new"}]),
        ] {
            edge.set_listeners(&listeners);
            let requests = ["GET /orders", "GET /ORDERS", "GET /orders/health", "GET /"];
            let winners = requests.map(|it| edge.winner(it, &[]));
            assert_eq!(winners, ["404", "404", health, "rest"], "{listeners}");
        }
        edge.change(|it| it.routes.remove("eu.shop"));
        assert_eq!(edge.winner("GET /orders", &[]), "rest");
    }
}

#[test]
fn the_host_of_a_new_listener_gives_a_wider_rule_no_precedence() {
    let edge = beside("shop");
    edge.set_rules(orders()["rules"].take());
    let mut open = route_on("new", &[], "shop", json!([rule("rest", prefix("/"))]));
    open["parents"] = json!([open["parents"][0], {"gateway": "eu.main", "listener": "web"}]);
    edge.put("eu.open", &open);
    let new = json!({"name": "new", "host": "gateway.test"});
    for listeners in [json!([new]), json!([new, {"name": "web"}])] {
        edge.set_listeners(&listeners);
        assert_eq!(edge.winner("GET /orders", &[]), "404", "{listeners}");
    }
}

#[test]
fn a_reservation_outlasts_its_listener() {
    for (namespace, expected) in [("shop", "rest"), ("blog", "404")] {
        let edge = beside(namespace);
        let object = json!({"route": orders(), "apis": {"orders": "orders"}, "reserved": true});
        edge.put_object("eu.shop", &object);
        edge.set_listeners(&json!([{"name": "new"}]));
        assert_eq!(edge.winner("GET /orders", &[]), expected);
    }
}

#[test]
fn another_port_keeps_its_requests() {
    let edge = beside("blog");
    edge.set_ports(&json!([
        {"port": 80, "listeners": [{"name": "new"}]},
        {"port": 81, "listeners": [{"name": "web"}]},
    ]));
    assert_eq!(edge.winner("GET /orders", &[]), "rest");
}

#[test]
fn a_detached_rule_stops_no_redirect_to_https() {
    let (edge, mut upgrade) = (beside("infra"), rule("upgrade", prefix("/")));
    upgrade["filters"]["redirect"] = json!({"scheme": "https"});
    edge.put("eu.open", &route_on("new", &[], "infra", json!([upgrade])));
    edge.set_listeners(&json!([{"name": "new"}]));
    assert_eq!(edge.winner("GET /orders", &[]), "upgrade");
}

#[test]
fn a_rule_guards_the_port_that_its_listener_has_left() {
    for (listener, is_reserved, port, expected) in [
        ("web", false, 80, "404"),
        ("web", true, 80, "404"),
        ("web", true, 82, "rest"),
        ("renamed", true, 80, "404"),
        ("renamed", true, 81, "rest"),
        ("renamed", false, 81, "404"),
    ] {
        let edge = beside("blog");
        let ports = json!([{"gateway": "eu.main", "listener": "web", "ports": [port]}]);
        let object = json!({"route": orders(), "apis": {"orders": "orders"}, "reserved": is_reserved, "ports": ports});
        assert!(edge.put_object("eu.shop", &object).is_empty());
        edge.set_ports(&json!([
            {"port": 80, "listeners": [{"name": "new"}]},
            {"port": 81, "listeners": [{"name": listener}]},
        ]));
        assert_eq!(
            edge.winner("GET /orders", &[]),
            expected,
            "{listener} {object}"
        );
        edge.change(|it| it.routes.remove("eu.shop"));
        assert_eq!(edge.winner("GET /orders", &[]), "rest");
    }
}

#[test]
fn a_rule_for_every_host_guards_them_all_when_its_listener_gets_one() {
    for is_reserved in [false, true] {
        let edge = beside("blog");
        let route = route_on("web", &[], "shop", orders()["rules"].take());
        let ports = json!([{"gateway": "eu.main", "listener": "web", "ports": [80]}]);
        edge.put_object("eu.shop", &json!({"route": route, "apis": {"orders": "orders"}, "reserved": is_reserved, "ports": ports}));
        edge.set_listeners(&json!([{"name": "web", "host": "other.test"}, {"name": "new"}]));
        assert_eq!(edge.winner("GET /orders", &[]), "404");
    }
}

#[test]
fn a_rule_without_its_api_guards_its_requests_only_from_its_own_namespace() {
    for (namespace, expected) in [("shop", "404"), ("blog", "rest")] {
        let (edge, mut misspelt) = (beside(namespace), orders());
        edge.set_listeners(&json!([{"name": "new"}]));
        misspelt["rules"][0]["api"] = "unknown".into();
        for (listener, request) in [("web", "GET /orders"), ("new", "GET /ORDERS")] {
            misspelt["parents"][0]["listener"] = listener.into();
            edge.put("eu.shop", &misspelt);
            let found = [request, "GET /orders/health"].map(|it| edge.winner(it, &[]));
            assert_eq!(found, [expected, "health"], "{namespace} {request}");
        }
    }
}
