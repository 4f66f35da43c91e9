//! A deleted or edited route keeps its protected requests for a time.

use serde_json::Value;
use tidegate_control_admin_gateways::update_references;
use tidegate_proto::admin::v1::ApplyRequest;

use super::fixture::{consenting, edge, is_bound, object, route, status, with_gateway};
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

fn expire(cluster: &mut Cluster) {
    assert!(update_references(&cluster.state, 0).unwrap().ops.is_empty());
    let write = update_references(&cluster.state, u64::MAX).unwrap();
    cluster.commit(ADMIN, write).unwrap();
    assert!(
        update_references(&cluster.state, u64::MAX)
            .unwrap()
            .ops
            .is_empty()
    );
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
fn a_reservation_ends_with_its_time_or_its_consent() {
    let (mut expired, mut withdrawn) = (after_deletion(), after_deletion());
    expire(&mut expired);
    withdrawn
        .deploy(ADMIN, &[named("a", "Pay", "other")])
        .unwrap();
    for mut cluster in [expired, withdrawn] {
        assert!(object(&cluster, "route", "eu.a").is_null());
        cluster
            .draft("eu", &[route("b", "/pay", Some("b"))])
            .unwrap();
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
