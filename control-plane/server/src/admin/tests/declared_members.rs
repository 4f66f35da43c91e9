//! A membership ends when the document that has granted it no longer lists it.

use serde_json::{Value, json};
use tidegate_control_rights::{Membership, Target};
use tidegate_proto::admin::v1::ApplyRequest;
use tidegate_state::ApiId;

use super::cluster::{ADMIN, Cluster, ENV, api, members, with};

fn shop() -> Value {
    api("shop", "/shop")
}

fn owned_by_bob() -> Value {
    let listed = json!([{"sourceId": "bob", "role": "OWNER"}]);
    with(
        with(shop(), "spec.members", listed),
        "spec.groups",
        json!(["team-a"]),
    )
}

fn names(cluster: &Cluster) -> Vec<String> {
    let target = Target::api(ENV, &ApiId::unchecked("shop"));
    let all = Membership::all_in(&cluster.state, &target).unwrap();
    let mut names: Vec<_> = all
        .iter()
        .map(|held| held.member.name().to_owned())
        .collect();
    names.sort();
    names
}

#[test]
fn a_deleted_entry_ends_the_membership() {
    let listing = |entries| members("api/shop", entries);
    let emptied = with(
        with(shop(), "spec.members", json!([])),
        "spec.groups",
        json!([]),
    );
    for (first, second) in [
        (
            listing(json!([{"user": "bob", "roles": ["OWNER"]}, {"group": "team-a"}])),
            listing(json!([])),
        ),
        (owned_by_bob(), emptied),
        (owned_by_bob(), shop()),
    ] {
        let mut cluster = Cluster::new();
        cluster.draft("ada", &[shop()]).unwrap();
        cluster.draft("ada", &[first]).unwrap();
        assert_eq!(names(&cluster), ["ada", "bob", "team-a"]);
        cluster.draft("ada", &[second]).unwrap();
        assert_eq!(names(&cluster), ["ada"]);
    }
}

#[test]
fn a_replaced_primary_owner_keeps_no_role() {
    let owner = |user| {
        members(
            "api/shop",
            json!([{"user": user, "roles": ["PRIMARY_OWNER"]}]),
        )
    };
    let mut cluster = Cluster::new();
    cluster.draft("ada", &[shop()]).unwrap();
    // The first only lists what is stored already.
    for user in ["ada", "bob"] {
        cluster.draft(ADMIN, &[owner(user)]).unwrap();
        assert_eq!(names(&cluster), [user]);
    }
}

#[test]
fn a_document_leaves_what_another_has_granted() {
    let other_team = members("api/shop", json!([{"user": "bob"}]));
    let mut cluster = Cluster::new();
    cluster
        .draft("ada", &[shop(), with(other_team, "metadata.name", "other")])
        .unwrap();
    cluster
        .draft("ada", &[shop(), members("api/shop", json!([]))])
        .unwrap();
    assert_eq!(names(&cluster), ["ada", "bob"]);
}

fn managed_by(manager: &str, prune: bool) -> ApplyRequest {
    ApplyRequest {
        managed_by: manager.to_owned(),
        prune,
        ..ApplyRequest::default()
    }
}

#[test]
fn pruning_ends_the_memberships_of_a_removed_manifest() {
    let listing = members(
        "api/shop",
        json!([{"user": "ada", "roles": ["PRIMARY_OWNER"]}, {"user": "bob", "roles": ["OWNER"]}]),
    );
    let renamed = with(listing.clone(), "metadata.name", "renamed");
    let other = api("other", "/other");
    for (documents, request, expected) in [
        (vec![other.clone()], managed_by("git", true), &["ada"][..]),
        (
            vec![other.clone()],
            managed_by("git", false),
            &["ada", "bob"],
        ),
        (vec![other], managed_by("another", true), &["ada", "bob"]),
        (vec![renamed], managed_by("git", true), &["ada", "bob"]),
    ] {
        let mut cluster = Cluster::new();
        cluster.draft("ada", &[shop()]).unwrap();
        let listed = std::slice::from_ref(&listing);
        cluster.draft("ada", listed).unwrap();
        cluster
            .apply("ada", listed, managed_by("git", false))
            .unwrap();
        cluster.apply("ada", &documents, request).unwrap();
        assert_eq!(names(&cluster), expected, "{documents:?}");
    }
}

#[test]
fn a_renamed_manifest_still_ends_its_memberships() {
    let listing = |name, entries| with(members("api/shop", entries), "metadata.name", name);
    let mut cluster = Cluster::new();
    cluster.draft("ada", &[shop()]).unwrap();
    for name in ["first", "second"] {
        cluster
            .draft("ada", &[listing(name, json!([{"user": "bob"}]))])
            .unwrap();
    }
    cluster
        .draft("ada", &[listing("second", json!([]))])
        .unwrap();
    assert_eq!(names(&cluster), ["ada"]);
}
