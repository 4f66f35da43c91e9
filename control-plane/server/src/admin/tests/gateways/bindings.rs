//! A rule is protected only while it is bound, and the first that is bound wins.

use serde_json::json;
use tidegate_control_admin_gateways::update_references;
use tidegate_proto::admin::v1::ApplyRequest;

use super::fixture::{
    allow, bound, edge, is_bound, own, problems, route, settle, sharing, with_gateway,
};
use crate::admin::tests::{cluster::ADMIN, rules::assert_rejected};

#[test]
fn a_dormant_rule_blocks_nothing_and_takes_nothing_later() {
    for exists in [false, true] {
        let mut cluster = with_gateway();
        allow(&mut cluster, "a", "a");
        if exists {
            allow(&mut cluster, "b", "other");
        }
        for document in [own("b", "/pay/x"), route("c", "/pay/x/y", None)] {
            cluster.draft("eu", &[document]).unwrap();
        }
        assert_eq!(problems(&cluster, &[edge()]), ["eu.b:ApiNotPermitted"]);
        cluster.draft("eu", &[route("c", "/", None)]).unwrap();
        cluster.draft("eu", &[own("a", "/pay")]).unwrap();
        allow(&mut cluster, "b", "*");
        assert_eq!(bound(&cluster), [true, false]);
        for document in [route("a", "/pay", None), own("a", "/moved")] {
            cluster.draft("eu", &[document]).unwrap();
        }
        settle(&mut cluster);
        assert_eq!(bound(&cluster), [true, true]);
    }
}

#[test]
fn a_withdrawal_suspends_only_the_later_rule_that_overlaps() {
    let mut later = own("b", "/pay/x");
    let apart = own("b", "/b")["spec"]["rules"][0].clone();
    later["spec"]["rules"].as_array_mut().unwrap().push(apart);
    // The route is the older one, but its overlap is not.
    let mut cluster = sharing(&[own("b", "/b"), own("a", "/pay"), later.clone()]);
    allow(&mut cluster, "a", "a");
    assert_eq!(bound(&cluster), [true, false]);
    assert_eq!(problems(&cluster, &[edge()]), ["eu.b:ProtectedRequests"]);
    later["spec"]["rules"][1]["name"] = "edited".into();
    cluster.draft("eu", &[later]).unwrap();
    settle(&mut cluster);
    assert_eq!(bound(&cluster), [true, false]);
    assert!(is_bound(&cluster, "b", 1));
    allow(&mut cluster, "a", "*");
    assert_eq!(bound(&cluster), [true, true]);
}

#[test]
fn a_later_api_cannot_suspend_an_earlier_rule() {
    let mut edited = own("a", "/pay");
    edited["spec"]["rules"][0]["name"] = "edited".into();
    let mut cluster = sharing(&[own("a", "/pay"), own("b", "/"), edited.clone()]);
    edited["spec"]["rules"][0]["matches"] =
        json!([{"path": {"prefix": "/pay"}}, {"path": {"prefix": "/more"}}]);
    assert_rejected(cluster.draft("eu", &[edited]), "suspend the whole rule");
    allow(&mut cluster, "b", "b");
    settle(&mut cluster);
    assert_eq!(bound(&cluster), [true, true]);
}

#[test]
fn the_leader_suspends_a_rule_that_was_stored_during_the_withdrawal() {
    let mut cluster = sharing(&[own("a", "/pay")]);
    let (write, _) = cluster
        .prepare("eu", &[own("b", "/pay/x")], ApplyRequest::default())
        .unwrap();
    allow(&mut cluster, "a", "a");
    cluster.commit("eu", write).unwrap();
    settle(&mut cluster);
    assert_eq!(bound(&cluster), [true, false]);
}

#[test]
fn a_write_takes_no_requests_from_an_earlier_plain_rule() {
    for prefix in ["/docs/a", "/docs", "a.test/"] {
        let mut cluster = sharing(&[route("a", prefix, None)]);
        allow(&mut cluster, "b", "b");
        assert_rejected(
            cluster.draft("eu", &[own("b", "/docs")]),
            "PROTECTED_REQUESTS",
        );
        cluster.draft("eu", &[own("b", "a.test/docs/a/b")]).unwrap();
    }
}

#[test]
fn an_api_takes_no_requests_from_an_earlier_plain_rule() {
    let mut cluster = with_gateway();
    cluster
        .draft("eu", &[route("a", "/docs/a", None), own("b", "/docs")])
        .unwrap();
    for (namespace, expected) in [("b", false), ("*", true), ("b", false)] {
        let mut edited = route("a", "/docs/a", None);
        edited["spec"]["rules"][0]["name"] = expected.to_string().into();
        cluster.draft("eu", &[edited]).unwrap();
        settle(&mut cluster);
        allow(&mut cluster, "b", namespace);
        assert_eq!(is_bound(&cluster, "b", 0), expected);
    }
    assert_eq!(problems(&cluster, &[edge()]), ["eu.b:ProtectedRequests"]);
    cluster.draft("eu", &[route("a", "/moved", None)]).unwrap();
    settle(&mut cluster);
    assert!(is_bound(&cluster, "b", 0));
}

#[test]
fn a_rule_takes_no_plain_requests_by_changing_its_api() {
    let mut cluster = sharing(&[route("c", "/docs/c", None), route("b", "/docs", Some("a"))]);
    allow(&mut cluster, "b", "b");
    cluster.draft("eu", &[own("b", "/docs")]).unwrap();
    assert!(!is_bound(&cluster, "b", 0));
}

#[test]
fn a_later_plain_rule_neither_suspends_nor_blocks_a_protected_one() {
    for first in ["/other", "/docs/old"] {
        let mut edited = own("b", "/docs");
        let mut cluster = sharing(&[
            route("a", first, None),
            edited.clone(),
            route("a", "/docs/a", None),
        ]);
        allow(&mut cluster, "b", "b");
        edited["spec"]["rules"][0]["name"] = "edited".into();
        cluster.draft("eu", &[edited]).unwrap();
        settle(&mut cluster);
        assert!(is_bound(&cluster, "b", 0));
    }
}

#[test]
fn an_edit_keeps_its_place_unless_it_overtakes_a_protected_rule() {
    let mut cluster = sharing(&[own("a", "/"), own("b", "/pay/x")]);
    allow(&mut cluster, "b", "b");
    for prefix in ["/pay/x/y", "a.test/"] {
        assert_rejected(
            cluster.draft("eu", &[own("a", prefix)]),
            "PROTECTED_REQUESTS",
        );
    }
    cluster.draft("eu", &[own("a", "/pay")]).unwrap();
    let expiry = update_references(&cluster.state, u64::MAX).unwrap();
    cluster.commit(ADMIN, expiry).unwrap();
    allow(&mut cluster, "a", "a");
    settle(&mut cluster);
    assert_eq!(bound(&cluster), [true, false]);
}
