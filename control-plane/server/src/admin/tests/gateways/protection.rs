//! No namespace takes the protected requests of another.

use tidegate_control_admin_core::{AdminError, dry_run};
use tidegate_proto::admin::v1::ApplyRequest;

use super::fixture::{consenting, edge, problems, route, with_gateway};
use crate::admin::tests::{
    cluster::{ADMIN, Cluster, with},
    rules::assert_rejected,
};

const TAKEN: &str = "PROTECTED_REQUESTS";

/// The APIs `a` and `b` allow the namespace of their name.
fn teams() -> Cluster {
    let mut cluster = with_gateway();
    cluster
        .deploy(ADMIN, &[consenting("a", &["a"]), consenting("b", &["b"])])
        .unwrap();
    cluster
}

#[test]
fn the_first_protected_route_wins_in_either_precedence() {
    for (first, second) in [
        ("/pay", "/pay/x"),
        ("/pay/x", "/pay"),
        ("*.test/", "a.test/x"),
        ("a.test/x", "/"),
    ] {
        let mut cluster = teams();
        let both = [route("a", first, Some("a")), route("b", second, Some("b"))];
        assert_rejected(cluster.draft("eu", &both), TAKEN);
        cluster.draft("eu", &both[..1]).unwrap();
        assert_rejected(cluster.draft("eu", &both[1..]), TAKEN);
        cluster
            .deploy(
                ADMIN,
                &[
                    both[1].clone(),
                    consenting("a", &["a", "b"]),
                    consenting("b", &["a", "b"]),
                ],
            )
            .unwrap();
    }
}

#[test]
fn an_older_route_cannot_be_edited_to_take_them() {
    for (prefix, api) in [
        ("a.test/other", Some("b")),
        ("b.test/pay/x", Some("b")),
        ("a.test/", None),
    ] {
        let mut cluster = teams();
        cluster.draft("eu", &[route("b", prefix, api)]).unwrap();
        cluster
            .draft("eu", &[route("a", "a.test/pay", Some("a"))])
            .unwrap();
        assert_rejected(
            cluster.draft("eu", &[route("b", "a.test/pay/x", Some("b"))]),
            TAKEN,
        );
    }
}

#[test]
fn a_route_stays_editable_beside_one_that_its_api_has_allowed() {
    let (mut cluster, own) = (teams(), || route("a", "/pay", Some("a")));
    cluster
        .deploy(
            ADMIN,
            &[
                consenting("a", &["a", "b", "c"]),
                own(),
                route("b", "/pay/x", Some("b")),
            ],
        )
        .unwrap();
    let mut edited = own();
    edited["spec"]["rules"][0]["name"] = "edited".into();
    cluster.draft("eu", &[edited]).unwrap();
    assert_rejected(
        cluster.draft("eu", &[with(own(), "spec.namespace", "c")]),
        TAKEN,
    );
    assert!(problems(&cluster, &[edge()]).is_empty());
    cluster.deploy(ADMIN, &[consenting("a", &["a"])]).unwrap();
    assert_eq!(problems(&cluster, &[edge()]), ["eu.b:ProtectedRequests"]);
}

#[test]
fn one_write_hands_requests_over() {
    let mut cluster = teams();
    cluster
        .draft("eu", &[route("b", "/pay", Some("b"))])
        .unwrap();
    cluster
        .deploy(
            ADMIN,
            &[
                route("a", "/pay", Some("a")),
                route("b", "/b", Some("b")),
                consenting("a", &["*"]),
                consenting("b", &["*"]),
            ],
        )
        .unwrap();
}

#[test]
fn concurrent_writes_of_routes_conflict() {
    for api in [Some("b"), None] {
        let mut cluster = teams();
        let (write, _) = cluster
            .prepare("eu", &[route("b", "/pay", api)], ApplyRequest::default())
            .unwrap();
        cluster
            .draft("eu", &[route("a", "/pay", Some("a"))])
            .unwrap();
        let result = dry_run::check(&cluster.state, &write);
        assert!(matches!(result, Err(AdminError::Contention)));
    }
}

#[test]
fn an_unprotected_rule_is_reported_while_it_precedes_a_protected_one() {
    let mut cluster = teams();
    for (document, is_reported) in [
        (route("a", "/pay", Some("a")), false),
        (route("b", "/pay/x", None), true),
        (route("b", "/", None), false),
        (route("b", "/pay/y", None), true),
        (route("a", "/pay", None), false),
    ] {
        cluster.draft("eu", &[document]).unwrap();
        let expected = Vec::from_iter(is_reported.then_some("eu.b:ProtectedRequests"));
        assert_eq!(problems(&cluster, &[edge()]), expected);
    }
}

#[test]
fn an_earlier_route_takes_no_requests_by_allowing_every_namespace() {
    let (mut cluster, own) = (teams(), |path: &str| route("a", path, Some("a")));
    cluster
        .deploy(
            ADMIN,
            &[consenting("b", &["*"]), route("b", "/pay/x", Some("b"))],
        )
        .unwrap();
    assert_rejected(cluster.draft("eu", &[own("/pay")]), TAKEN);
    cluster.draft("eu", &[own("/pay/x/y")]).unwrap();
    cluster
        .deploy(ADMIN, &[consenting("a", &["a", "b"]), own("/pay")])
        .unwrap();
}
