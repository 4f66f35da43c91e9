//! The findings about gateways and routes, and changes to what a controller owns.

use serde_json::{Value, json};
use tidegate_control_admin_core::testing::assert_rejected;
use tidegate_control_rights::{Declaration, Member, Membership, Target};
use tidegate_proto::admin::v1::ApplyRequest;
use tidegate_state::UserId;

use super::fixture::{consenting, gateway, role, route, with_gateway};
use crate::admin::tests::{
    cluster::{ADMIN, Cluster, ENV, manifest, members, with},
    impact::breaking,
    rules::codes,
};

/// Returns a route of the namespace `shop`.
fn shop(name: &str, prefix: &str, api: Option<&str>) -> Value {
    with(
        route("shop", prefix, api),
        "metadata.name",
        format!("eu.{name}"),
    )
}

fn managed(manager: &str, prune: bool) -> ApplyRequest {
    ApplyRequest {
        managed_by: manager.to_owned(),
        prune,
        ..ApplyRequest::default()
    }
}

/// The route `eu.a` of `manager` protects `shop.test/orders`.
fn protected(manager: &str) -> Cluster {
    let mut cluster = with_gateway();
    let apis = ["orders", "other"].map(|id| consenting(id, &["shop"]));
    cluster.deploy(ADMIN, &apis).unwrap();
    let routes = [shop("a", "shop.test/orders", Some("orders"))];
    cluster
        .apply(ADMIN, &routes, managed(manager, false))
        .unwrap();
    cluster
}

#[test]
fn a_change_reports_the_requests_that_it_opens_or_drops() {
    for (document, expected) in [
        (shop("a", "shop.test/orders", None), "access-opens"),
        (shop("b", "shop.test/orders/1", None), "access-opens"),
        (
            shop("a", "shop.test/orders", Some("other")),
            "protection-changed",
        ),
        (
            shop("a", "shop.test/orders/1", Some("orders")),
            "route-vanishes",
        ),
        (
            shop("a", "blog.test/orders", Some("orders")),
            "route-vanishes",
        ),
        (gateway("eu", "main", 81), "route-vanishes"),
        (shop("a", "/", Some("orders")), ""),
        (shop("b", "shop.test/", None), ""),
        (shop("b", "shop.test/orders-old", None), ""),
    ] {
        let documents = [document];
        let found = breaking(protected("").draft("eu", &documents));
        assert_eq!(found.join(" "), expected, "{documents:?}");
    }
}

#[test]
fn a_deletion_is_judged_by_the_rule_that_gets_its_requests() {
    for (remaining, expected) in [
        (shop("b", "/", None), "access-opens"),
        (route("blog", "/", None), "access-opens"),
        (shop("b", "/stock", None), "route-vanishes"),
        (shop("b", "shop.test/orders", Some("orders")), ""),
    ] {
        let results = protected("git").apply(ADMIN, &[remaining], managed("git", true));
        assert_eq!(breaking(results).join(" "), expected);
    }
}

#[test]
fn a_rule_without_api_opens_a_part_of_a_match() {
    let only = |method: &str, mut document: Value| {
        document["spec"]["rules"][0]["matches"][0]["method"] = method.into();
        document
    };
    let paid = |prefix: &str| shop("a", prefix, Some("orders"));
    let open = |prefix: &str| shop("b", prefix, None);
    let reads = || only("GET", paid("shop.test/orders"));
    for (first, second, expected) in [
        (
            only("GET", open("shop.test/")),
            paid("shop.test/"),
            "access-opens",
        ),
        (reads(), open("shop.test/orders/1"), "access-opens"),
        (reads(), only("PUT", open("shop.test/orders/1")), ""),
        (reads(), open("shop.test/orders"), ""),
    ] {
        let (mut cluster, documents) = (protected(""), [second]);
        cluster.draft("eu", &[first]).unwrap();
        let found = breaking(cluster.draft("eu", &documents));
        assert_eq!(found.join(" "), expected, "{documents:?}");
    }
}

#[test]
fn another_name_of_the_same_api_is_no_finding() {
    let api = with(consenting("orders", &["shop"]), "metadata.name", "Sales");
    let documents = [api, shop("a", "shop.test/orders", Some("Sales"))];
    assert!(breaking(protected("").deploy(ADMIN, &documents)).is_empty());
}

#[test]
fn a_v2_route_loses_its_api_only_with_consent() {
    let (mut cluster, mut documents) = (protected(""), [shop("a", "shop.test/orders", None)]);
    documents[0]["apiVersion"] = json!("tidegate/v2");
    assert_rejected(cluster.draft("eu", &documents), "--allow-breaking");
    let request = ApplyRequest {
        allow_breaking: true,
        ..ApplyRequest::default()
    };
    assert_eq!(
        breaking(cluster.apply("eu", &documents, request)),
        ["access-opens"]
    );
}

#[test]
fn only_the_controller_edits_its_route_without_a_warning() {
    for (owner, writer, expected) in [
        ("gateway-api/eu", "", true),
        ("gateway-api/eu", "gateway-api/eu", false),
        ("git", "", false),
    ] {
        let documents = [shop("a", "/", Some("orders"))];
        let found = codes(protected(owner).apply("eu", &documents, managed(writer, false)));
        assert_eq!(found.contains(&"managed".to_owned()), expected);
    }
}

#[test]
fn pruning_members_leaves_a_controller_only_its_own_role() {
    let (user, own) = ("gateway-controller-eu", "GATEWAY_CONTROLLER_EU");
    let holding = |roles: &[&str]| members("environment", json!([{"user": user, "roles": roles}]));
    let mut cluster = Cluster::new();
    let documents = [
        manifest("User", user, json!({})),
        with(role("eu"), "metadata.name", own),
        holding(&[own, "PUBLISHER"]),
    ];
    cluster.draft(ADMIN, &documents).unwrap();

    let pruned = cluster.apply(
        ADMIN,
        &[members("environment", json!([]))],
        managed("git", true),
    );
    assert_eq!(codes(pruned), ["unlisted-member"]);
    let target = Target::in_environment(ENV);
    let left = Membership::all_in(&cluster.state, &target).unwrap();
    let expected = Membership {
        declared_in: Some(Declaration::Members {
            name: "members".to_owned(),
            manager: None,
        }),
        ..Membership::new(target, Member::User(UserId::unchecked(user)), [own])
    };
    assert_eq!(left, [expected]);
    assert_eq!(
        codes(cluster.draft(ADMIN, &[holding(&["PUBLISHER"])])),
        ["managed"]
    );
}
