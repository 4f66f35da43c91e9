//! A deleted or edited route keeps its protected requests for a time.

use serde_json::{Value, json};
use tidegate_proto::admin::v1::ApplyRequest;

use super::fixture::{
    assert_nothing_expires, consenting, edge, expire, gateway, is_bound, object, route, status,
    with_gateway,
};
use crate::admin::tests::{
    cluster::{ADMIN, Cluster, with},
    rules::assert_rejected,
};

fn named(id: &str, name: &str, namespace: &str) -> Value {
    with(consenting(id, &[namespace]), "metadata.name", name)
}

fn pay() -> Value {
    route("a", "/pay", Some("Pay"))
}

/// Stores the route [`pay`], and prunes it.
fn after_deletion() -> Cluster {
    let mut cluster = with_gateway();
    cluster
        .deploy(ADMIN, &[named("a", "Pay", "a"), consenting("b", &["*"])])
        .unwrap();
    for document in [pay(), route("z", "/z", None)] {
        let request = ApplyRequest {
            managed_by: "repo".into(),
            prune: true,
            ..ApplyRequest::default()
        };
        cluster.apply(ADMIN, &[document], request).unwrap();
    }
    cluster
}

#[test]
fn the_owner_creates_its_route_again_under_any_name() {
    for name in ["a", "renamed"] {
        let mut cluster = after_deletion();
        assert_eq!(object(&cluster, "route", "eu.a")["reserved"], true);
        assert_eq!(status(&cluster, "eu", "eu", &[edge()]).unwrap().routes, 1);
        assert_rejected(
            cluster.draft("eu", &[route("b", "/pay", Some("b"))]),
            "still reserved",
        );
        cluster.draft("eu", &[route("b", "/pay/x", None)]).unwrap();
        let id = format!("eu.{name}");
        cluster
            .draft("eu", &[with(pay(), "metadata.name", id.as_str())])
            .unwrap();
        assert!(is_bound(&cluster, name, 0));
        assert!(object(&cluster, "route", &id)["reserved"].is_null());
    }
}

#[test]
fn a_reservation_ends_with_its_time() {
    let mut cluster = after_deletion();
    expire(&mut cluster);
    assert!(object(&cluster, "route", "eu.a").is_null());
    cluster
        .draft("eu", &[route("b", "/pay", Some("b"))])
        .unwrap();
}

/// Stores [`pay`], and then a plain route that it holds back.
fn with_later_plain_rule() -> Cluster {
    let mut cluster = after_deletion();
    for document in [pay(), route("c", "b.test/pay/x", None)] {
        cluster.draft("eu", &[document]).unwrap();
    }
    cluster
}

#[test]
fn a_rule_that_loses_its_api_keeps_its_requests_and_its_place() {
    for (mistake, correction) in [
        (route("a", "/pay", Some("Pya")), pay()),
        (named("a", "Pay", "other"), named("a", "Pay", "a")),
    ] {
        let (mut cluster, rival) = (with_later_plain_rule(), [route("b", "/pay/y", Some("b"))]);
        cluster.deploy(ADMIN, &[mistake]).unwrap();
        assert!(!is_bound(&cluster, "a", 0));
        assert_nothing_expires(&cluster);
        assert_rejected(cluster.draft("eu", &rival), "still reserved");
        cluster.deploy(ADMIN, &[correction]).unwrap();
        assert!(is_bound(&cluster, "a", 0));
        assert_nothing_expires(&cluster);
        cluster.draft("eu", &[route("a", "/pay", None)]).unwrap();
        cluster.draft("eu", &rival).unwrap();
    }
}

#[test]
fn an_api_hands_reserved_requests_over() {
    for api in ["Pay", "b"] {
        let mut cluster = after_deletion();
        for document in [
            pay(),
            consenting("b", &["b"]),
            named("a", "Pay", "b"),
            route("b", "/pay", Some(api)),
        ] {
            cluster.deploy(ADMIN, &[document]).unwrap();
        }
        assert!(is_bound(&cluster, "b", 0));
    }
}

#[test]
fn a_rule_that_was_held_back_prevents_no_edit() {
    let own = |prefix: &str| route("a", prefix, Some("Pay"));
    let mut only_get = pay();
    only_get["spec"]["rules"][0]["matches"] =
        json!([{"path": {"prefix": "/pay"}, "method": "GET"}]);
    for edited in [
        only_get,
        own("/pay/"),
        own("/pay/1"),
        own("a.test/pay"),
        own("b.test/"),
    ] {
        let mut cluster = with_later_plain_rule();
        for document in [edited.clone(), pay(), edited] {
            cluster.draft("eu", &[document]).unwrap();
        }
        expire(&mut cluster);
        assert!(is_bound(&cluster, "a", 0));
    }
}

#[test]
fn released_requests_keep_no_place() {
    for prefix in ["/pay/1", "a.test/pay"] {
        let mut cluster = with_later_plain_rule();
        cluster
            .draft("eu", &[route("a", prefix, Some("Pay"))])
            .unwrap();
        expire(&mut cluster);
        assert_rejected(cluster.draft("eu", &[pay()]), "which is earlier");
    }
}

#[test]
fn a_route_that_is_created_again_keeps_its_renamed_api() {
    for has_expired in [false, true] {
        let mut cluster = after_deletion();
        for api in [named("a", "Renamed", "a"), named("b", "Pay", "*")] {
            cluster.deploy(ADMIN, &[api]).unwrap();
        }
        if has_expired {
            expire(&mut cluster);
        }
        cluster.draft("eu", &[pay()]).unwrap();
        assert_eq!(object(&cluster, "route", "eu.a")["apis"]["Pay"], "a");
    }
}

#[test]
fn an_edit_reserves_the_matches_and_hosts_that_it_drops() {
    for (is_deleted, prefix) in [(false, "/moved"), (false, "a.test/pay"), (true, "/moved")] {
        let (mut cluster, rival) = (after_deletion(), [route("b", "b.test/pay", Some("b"))]);
        if !is_deleted {
            cluster.draft("eu", &[pay()]).unwrap();
        }
        cluster
            .draft("eu", &[route("a", prefix, Some("Pay"))])
            .unwrap();
        assert_eq!(status(&cluster, "eu", "eu", &[edge()]).unwrap().routes, 2);
        assert_rejected(cluster.draft("eu", &rival), "still reserved");
        expire(&mut cluster);
        cluster.draft("eu", &rival).unwrap();
    }
}

#[test]
fn a_rule_keeps_its_place_when_it_moves_to_another_route() {
    let mut cluster = after_deletion();
    let second = |document: Value| with(document, "metadata.name", "eu.second");
    for document in [
        pay(),
        second(route("a", "/second", None)),
        route("a", "/first", None),
        route("b", "/pay/x", None),
        second(pay()),
    ] {
        cluster.draft("eu", &[document]).unwrap();
    }
    assert!(is_bound(&cluster, "second", 0));
}

#[test]
fn a_rule_stays_protected_through_the_rename_of_its_listener() {
    let (mut cluster, mut renamed, mut moved) =
        (with_later_plain_rule(), gateway("eu", "main", 80), pay());
    renamed["spec"]["ports"][0]["listeners"][0]["name"] = "other".into();
    moved["spec"]["parents"][0]["listener"] = "other".into();
    for document in [renamed, moved] {
        cluster.draft("eu", &[document]).unwrap();
        assert!(is_bound(&cluster, "a", 0));
        assert_nothing_expires(&cluster);
    }
}

#[test]
fn another_namespace_ends_no_reservation_by_taking_the_name_of_its_route() {
    let mut cluster = after_deletion();
    cluster
        .draft(
            "eu",
            &[with(route("c", "/pay", None), "metadata.name", "eu.a")],
        )
        .unwrap();
    assert_rejected(
        cluster.draft("eu", &[route("b", "/pay", Some("b"))]),
        "still reserved",
    );
}

#[test]
fn a_release_includes_the_hosts_that_the_route_has_left() {
    let mut cluster = after_deletion();
    let rules = json!([{"matches": [{"path": {"prefix": "/pay"}}], "invalid": "released"}]);
    let narrowed = route("a", "a.test/pay", Some("Pay"));
    for document in [
        narrowed.clone(),
        with(narrowed, "spec.rules", rules),
        route("b", "b.test/pay", Some("b")),
    ] {
        cluster.draft("eu", &[document]).unwrap();
    }
    assert_nothing_expires(&cluster);
}
