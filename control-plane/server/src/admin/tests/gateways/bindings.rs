//! A rule is protected only while it is bound, and the first that is bound wins.

use serde_json::{Value, json};
use tidegate_control_admin_gateways::update_references;
use tidegate_proto::admin::v1::ApplyRequest;

use super::fixture::{
    assert_nothing_expires, consenting, edge, gateway, is_bound, problems, route, with_gateway,
};
use crate::admin::tests::{
    cluster::{ADMIN, Cluster},
    rules::assert_rejected,
};

/// Returns a route under the API with the name of its namespace.
fn own(team: &str, prefix: &str) -> Value {
    route(team, prefix, Some(team))
}

/// Stores routes in order, while the APIs `a` and `b` allow every namespace.
fn sharing(routes: &[Value]) -> Cluster {
    let mut cluster = with_gateway();
    allow(&mut cluster, "a", "*");
    allow(&mut cluster, "b", "*");
    for one in routes.chunks(1) {
        cluster.draft("eu", one).unwrap();
    }
    cluster
}

fn allow(cluster: &mut Cluster, api: &str, namespace: &str) {
    cluster
        .deploy(ADMIN, &[consenting(api, &[namespace])])
        .unwrap();
}

fn bound(cluster: &Cluster) -> [bool; 2] {
    ["a", "b"].map(|team| is_bound(cluster, team, 0))
}

/// Does the leader's work, which must end.
fn settle(cluster: &mut Cluster) {
    for _ in 0..4 {
        let write = update_references(&cluster.state, 0).unwrap();
        if write.ops.is_empty() {
            return;
        }
        cluster.commit(ADMIN, write).unwrap();
    }
    panic!("the bindings keep changing");
}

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
fn a_suspended_rule_keeps_its_place_and_the_requests_outside_the_overlap() {
    for (earlier, api) in [(own("a", "/pay"), "a"), (route("a", "/pay", None), "b")] {
        let mut cluster = sharing(&[earlier, own("b", "/"), route("c", "/cart", None)]);
        let (both, rival) = ([consenting(api, &["a", "b"])], [own("d", "/stock")]);
        let others = [consenting("b", &["a", "b"]), consenting("d", &["d"])];
        cluster.deploy(ADMIN, &others).unwrap();

        allow(&mut cluster, api, api);
        assert!(!is_bound(&cluster, "b", 0));
        assert_nothing_expires(&cluster);
        assert_rejected(cluster.draft("eu", &rival), "still reserved");

        cluster.deploy(ADMIN, &both).unwrap();
        assert!(is_bound(&cluster, "b", 0));
        assert_nothing_expires(&cluster);
    }
}

#[test]
fn a_suspended_rule_reserves_nothing_within_the_earlier_rule() {
    let mut cluster = sharing(&[own("a", "/"), own("b", "a.test/pay")]);
    allow(&mut cluster, "b", "b");
    let apis = [consenting("a", &["a", "c"]), consenting("c", &["c"])];
    cluster.deploy(ADMIN, &apis).unwrap();
    cluster.draft("eu", &[own("c", "a.test/pay")]).unwrap();
    allow(&mut cluster, "a", "*");
    settle(&mut cluster);
    assert!(is_bound(&cluster, "c", 0) && !is_bound(&cluster, "b", 0));
}

#[test]
fn a_rule_within_the_earlier_one_resumes_before_later_plain_rules() {
    let later = [own("b", "/pay")];
    let mut cluster = sharing(&[own("a", "/"), later[0].clone(), route("c", "/pay/x", None)]);
    allow(&mut cluster, "b", "b");
    for (round, namespace) in ["a", "*", "a", "*"].into_iter().enumerate() {
        allow(&mut cluster, "a", namespace);
        assert_eq!(is_bound(&cluster, "b", 0), namespace == "*");
        let mut edited = later.clone();
        edited[0]["spec"]["rules"][0]["name"] = format!("round{round}").into();
        cluster.draft("eu", &edited).unwrap();
        settle(&mut cluster);
    }
    assert_eq!(bound(&cluster), [true, true]);
}

#[test]
fn a_suspended_rule_beside_a_large_earlier_route_reserves_the_rest() {
    let large = |mut document: Value, suffix: &str| {
        let hosts = (0..16).map(|it| format!("h{it}.test"));
        let matches = (0..30).map(|it| json!({"path": {"prefix": format!("/{it}{suffix}")}}));
        document["spec"]["parents"][0]["hosts"] = hosts.collect();
        document["spec"]["rules"][0]["matches"] = matches.collect();
        document
    };
    let mut everywhere = large(own("b", "/"), "");
    let matches = (0..60).map(|it| json!({"headers": [{"name": format!("h{it}"), "value": "v"}]}));
    everywhere["spec"]["rules"][0]["matches"] = matches.collect();
    for later in [large(own("b", "/"), ""), everywhere] {
        let mut cluster = sharing(&[large(route("a", "/", None), "/x"), later]);
        allow(&mut cluster, "b", "b");
        settle(&mut cluster);
        assert_eq!(problems(&cluster, &[edge()]), ["eu.b:ProtectedRequests"]);
        let rival = [route("c", "h0.test/0/y", Some("a"))];
        assert_rejected(cluster.draft("eu", &rival), "still reserved");
    }
}

#[test]
fn a_suspended_rule_keeps_a_port_that_the_earlier_rule_does_not_protect() {
    let (mut two_ports, mut earlier) = (gateway("eu", "main", 80), own("a", "/"));
    let port = json!({"port": 81, "listeners": [{"name": "internal"}]});
    two_ports["spec"]["ports"]
        .as_array_mut()
        .unwrap()
        .push(port);
    earlier["spec"]["parents"][0]["listener"] = "internal".into();
    let mut cluster = sharing(&[two_ports, earlier, own("b", "/pay")]);
    let apis = [consenting("a", &["a", "c"]), consenting("b", &["b"])];
    cluster.deploy(ADMIN, &apis).unwrap();
    settle(&mut cluster);
    let rival = [route("c", "/pay/x", Some("a"))];
    assert_rejected(cluster.draft("eu", &rival), "still reserved");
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
fn a_plain_route_without_hosts_keeps_the_host_of_its_listener() {
    let listening = |host: &str| {
        let mut document = gateway("eu", "main", 80);
        document["spec"]["ports"][0]["listeners"][0]["host"] = host.into();
        document
    };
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

#[test]
fn a_plain_rule_takes_no_protected_requests_through_a_narrowed_listener() {
    let mut cluster = sharing(&[route("a", "/", None), own("b", "*.test/pay")]);
    allow(&mut cluster, "b", "b");
    let mut narrowed = gateway("eu", "main", 80);
    narrowed["spec"]["ports"][0]["listeners"][0]["host"] = "a.test".into();
    cluster.draft("eu", &[narrowed]).unwrap();
    settle(&mut cluster);
    assert!(is_bound(&cluster, "b", 0));
}
