//! What a suspended rule still serves and reserves.

use serde_json::{Value, json};

use super::fixture::{
    allow, assert_nothing_expires, bound, consenting, edge, expire, gateway, is_bound, own,
    problems, route, settle, sharing, still_served,
};
use crate::admin::tests::{
    cluster::{ADMIN, with},
    rules::assert_rejected,
};

fn on_hosts(mut route: Value, hosts: &[&str]) -> Value {
    route["spec"]["parents"][0]["hosts"] = json!(hosts);
    route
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
fn the_earlier_api_hands_the_requests_of_a_suspended_rule_over() {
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
fn the_requests_that_the_earlier_rule_gives_up_stay_reserved() {
    let mut cluster = sharing(&[own("a", "/pay"), own("b", "/pay")]);
    for api in ["a", "b", "c"] {
        allow(&mut cluster, api, api);
    }
    cluster.draft("eu", &[own("a", "/pay/a")]).unwrap();
    expire(&mut cluster);
    assert_eq!(bound(&cluster), [true, false]);
    assert_rejected(cluster.draft("eu", &[own("c", "/pay/c")]), "still reserved");
}

#[test]
fn an_edit_of_a_suspended_rule_can_be_undone_when_consent_returns() {
    let mut both = own("b", "/b");
    both["spec"]["rules"][0]["matches"] =
        json!([{"path": {"prefix": "/pay/x"}}, {"path": {"prefix": "/b"}}]);
    for per_write in [1, 2] {
        let mut cluster = sharing(&[own("a", "/pay"), both.clone()]);
        allow(&mut cluster, "a", "a");
        cluster.draft("eu", &[own("b", "/b")]).unwrap();
        for documents in [consenting("a", &["*"]), both.clone()].chunks(per_write) {
            settle(&mut cluster);
            cluster.deploy(ADMIN, documents).unwrap();
        }
        settle(&mut cluster);
        assert_eq!(bound(&cluster), [true, true]);
    }
}

#[test]
fn two_rules_within_the_earlier_one_resume_in_their_order() {
    let mut cluster = sharing(&[own("a", "/"), own("b", "/pay")]);
    cluster
        .deploy(ADMIN, &[consenting("c", &["c"]), own("c", "/pay/c")])
        .unwrap();
    for namespace in ["a", "*"] {
        allow(&mut cluster, "a", namespace);
        settle(&mut cluster);
        assert_eq!(
            ["b", "c"].map(|it| is_bound(&cluster, it, 0)),
            [namespace == "*"; 2]
        );
    }
}

#[test]
fn a_rule_is_suspended_only_on_the_hosts_where_it_lacks_consent() {
    let hosts = ["a.test", "b.test", "c.test"];
    let plain = route("c", "c.test/pay/c", None);
    let mut cluster = sharing(&[
        own("a", "a.test/"),
        plain.clone(),
        on_hosts(own("b", "/pay"), &hosts),
        // The plain rule is the later one on its new hosts.
        on_hosts(plain, &hosts),
    ]);
    for (api, namespace, expected) in [
        ("a", "a", "web [b.test,c.test]"),
        ("b", "b", "web [b.test]"),
        ("a", "*", "web [a.test,b.test]"),
        ("b", "other", ""),
        ("b", "*", ""),
    ] {
        allow(&mut cluster, api, namespace);
        assert_eq!(still_served(&cluster, "b").concat(), expected);
        settle(&mut cluster);
        assert_eq!(still_served(&cluster, "b").concat(), expected);
    }
    assert!(is_bound(&cluster, "b", 0));
}

#[test]
fn a_suspended_rule_serves_no_match_that_it_has_not_reserved() {
    let hosts = ["a.test", "b.test"];
    let mut cluster = sharing(&[own("a", "a.test/pay"), on_hosts(own("b", "/pay"), &hosts)]);
    allow(&mut cluster, "a", "a");
    assert_eq!(still_served(&cluster, "b"), ["web [b.test]"]);
    let mut wider = on_hosts(own("b", "/"), &hosts);
    let mut extended = wider.clone();
    extended["spec"]["rules"][0]["matches"] =
        json!([{"path": {"prefix": "/pay"}}, {"path": {"prefix": "/more"}}]);
    assert_rejected(
        cluster.draft("eu", &[extended]),
        "would stop serving the others",
    );
    wider["spec"]["rules"][0]["suspended"] = true.into();
    cluster.draft("eu", &[wider]).unwrap();
    assert_eq!(still_served(&cluster, "b").concat(), "");
}

#[test]
fn a_rule_that_is_marked_as_suspended_overtakes_no_protected_rule() {
    let mut cluster = sharing(&[own("a", "/"), own("b", "/pay")]);
    allow(&mut cluster, "b", "b");
    let mut narrowed = own("a", "/pay/x");
    narrowed["spec"]["rules"][0]["suspended"] = true.into();
    cluster.draft("eu", &[narrowed]).unwrap();
    settle(&mut cluster);
    assert_eq!(bound(&cluster), [false, true]);
    assert_eq!(still_served(&cluster, "a").concat(), "");
}

#[test]
fn a_suspended_rule_keeps_its_hosts_and_its_reservation_in_another_route() {
    let original = on_hosts(own("b", "/pay"), &["a.test", "b.test"]);
    let mut cluster = sharing(&[own("a", "a.test/pay/a"), original.clone()]);
    allow(&mut cluster, "a", "a");
    for document in [
        with(original, "metadata.name", "eu.renamed"),
        route("b", "/other", None),
    ] {
        cluster.draft("eu", &[document]).unwrap();
    }
    expire(&mut cluster);
    assert_eq!(still_served(&cluster, "renamed"), ["web [b.test]"]);
}
