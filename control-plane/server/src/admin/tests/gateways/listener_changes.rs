//! Routes follow the host and the port of their listener, and lose no protected request by that.

use serde_json::{Value, json};

use super::fixture::{
    allow, edge, expire, gateway, is_bound, object, own, problems, reservations, route, settle,
    sharing, status, still_served,
};
use crate::admin::tests::rules::assert_rejected;

fn listening(host: &str) -> Value {
    let mut document = gateway("eu", "main", 80);
    document["spec"]["ports"][0]["listeners"][0]["host"] = host.into();
    document
}

fn attached(mut route: Value, listener: &str) -> Value {
    route["spec"]["parents"][0]["listener"] = listener.into();
    route
}

#[test]
fn a_plain_route_without_hosts_keeps_the_host_of_its_listener() {
    let (plain, listener) = (route("a", "/docs/a", None), listening("a.test"));
    for documents in [[plain.clone(), listener.clone()], [listener, plain]] {
        let mut cluster = sharing(&documents);
        allow(&mut cluster, "b", "b");
        assert_rejected(
            cluster.draft("eu", &[own("b", "a.test/docs")]),
            "PROTECTED_REQUESTS",
        );
        cluster.draft("eu", &[listening("b.test")]).unwrap();
        cluster.draft("eu", &[own("b", "a.test/docs")]).unwrap();
        settle(&mut cluster);
    }
}

#[test]
fn a_plain_rule_takes_no_protected_requests_through_a_narrowed_listener() {
    let mut cluster = sharing(&[route("a", "/", None), own("b", "*.test/pay")]);
    allow(&mut cluster, "b", "b");
    cluster.draft("eu", &[listening("a.test")]).unwrap();
    settle(&mut cluster);
    assert!(is_bound(&cluster, "b", 0));
}

#[test]
fn a_widened_listener_stops_no_rule_on_its_former_host() {
    for api in [None, Some("a")] {
        let mut cluster = sharing(&[
            listening("b.test"),
            own("b", "/pay"),
            route("a", "a.test/pay", api),
        ]);
        allow(&mut cluster, "a", "a");
        allow(&mut cluster, "b", "b");
        cluster.draft("eu", &[listening("*.test")]).unwrap();
        assert_eq!(still_served(&cluster, "b"), ["web [b.test]"]);
        settle(&mut cluster);
        let problems = status(&cluster, "eu", "eu", &[edge()]).unwrap().problems;
        assert!(
            problems[0].message.ends_with("it still serves b.test"),
            "{problems:?}"
        );
        cluster.draft("eu", &[listening("b.test")]).unwrap();
        assert!(is_bound(&cluster, "b", 0));
    }
}

#[test]
fn a_narrowed_listener_degrades_no_catch_all() {
    let mut cluster = sharing(&[own("b", "/pay"), route("a", "/", None)]);
    allow(&mut cluster, "b", "b");
    cluster.draft("eu", &[listening("a.test")]).unwrap();
    assert_eq!(problems(&cluster, &[edge()]).concat(), "");
}

#[test]
fn a_narrowed_listener_leaves_a_plain_rule_earlier_on_its_other_hosts() {
    let mut plain = route("a", "/pay/a", None);
    let parent = json!({"gateway": "eu.second", "listener": "web"});
    plain["spec"]["parents"]
        .as_array_mut()
        .unwrap()
        .push(parent.clone());
    let mut later = own("b", "/pay");
    later["spec"]["parents"][0] = parent;
    let mut cluster = sharing(&[
        gateway("eu", "second", 81),
        plain,
        later,
        listening("a.test"),
    ]);
    allow(&mut cluster, "b", "b");
    assert!(!is_bound(&cluster, "b", 0));
}

#[test]
fn a_route_reserves_the_port_that_it_leaves() {
    let mut renamed = gateway("eu", "main", 81);
    renamed["spec"]["ports"][0]["listeners"][0]["name"] = "new".into();
    let on = |listener: &str| attached(own("b", "a.test/pay"), listener);
    for changes in [
        vec![gateway("eu", "main", 81)],
        vec![renamed.clone(), on("new")],
        vec![renamed, on("missing"), on("new")],
    ] {
        let mut cluster = sharing(&[vec![on("web")], changes].concat());
        let ports = |object: &Value| object["ports"][0]["ports"].clone();
        assert_eq!(ports(&object(&cluster, "route", "eu.b")), json!([81]));
        assert_eq!(
            Vec::from_iter(reservations(&cluster, "b").iter().map(ports)),
            [json!([80])]
        );
        expire(&mut cluster);
        assert!(reservations(&cluster, "b").is_empty());
    }
}

#[test]
fn a_reservation_has_the_numbers_of_the_hosts_that_it_keeps() {
    let mut extended = own("b", "a.test/pay");
    let parents = extended["spec"]["parents"].as_array_mut().unwrap();
    parents.push(json!({"gateway": "eu.main", "listener": "new"}));
    let mut cluster = sharing(&[own("b", "a.test/pay"), extended]);
    let numbers = |object: &Value| object["sequence"]["hosts"]["eu.main"].clone();
    let before = numbers(&object(&cluster, "route", "eu.b"));
    let mut both = gateway("eu", "main", 80);
    both["spec"]["ports"][0]["listeners"] =
        json!([{"name": "web"}, {"name": "new", "host": "b.test"}]);
    cluster
        .draft("eu", &[both, own("b", "a.test/moved")])
        .unwrap();
    assert_ne!(before[""], before["a.test"]);
    assert_eq!(
        numbers(&reservations(&cluster, "b")[0]),
        json!({"a.test": before["a.test"]})
    );
}

#[test]
fn a_suspended_rule_serves_its_former_host_under_any_listener_of_the_same_port() {
    for (port, expected) in [(80, "wide [b.test]"), (81, "")] {
        let mut cluster = sharing(&[own("b", "b.test/pay"), own("a", "a.test/pay")]);
        allow(&mut cluster, "a", "a");
        let (mut renamed, mut fallback) = (
            gateway("eu", "main", port),
            attached(own("b", "*.test/pay"), "wide"),
        );
        renamed["spec"]["ports"][0]["listeners"][0]["name"] = "wide".into();
        fallback["spec"]["rules"][0]["suspended"] = true.into();
        for document in [fallback, renamed] {
            cluster.draft("eu", &[document]).unwrap();
        }
        settle(&mut cluster);
        assert_eq!(still_served(&cluster, "b").concat(), expected);
    }
}

#[test]
fn a_listener_that_returns_with_a_host_leaves_the_other_hosts_reserved() {
    let mut renamed = gateway("eu", "main", 80);
    renamed["spec"]["ports"][0]["listeners"][0]["name"] = "other".into();
    let cluster = sharing(&[own("b", "/pay"), renamed, listening("a.test")]);
    assert_eq!(reservations(&cluster, "b").len(), 1);
}
