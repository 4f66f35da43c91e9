//! Sharding tags that an environment restricts to groups.

use serde_json::{Value, json};
use tidegate_control_admin_core::testing::assert_rejected;

use super::cluster::{ADMIN, Cluster, api, manifest, with};

fn settings(tag: &str) -> [Value; 1] {
    [manifest(
        "Environment",
        "DEFAULT",
        json!({"restrictedTags": {tag: ["Team-A"]}}),
    )]
}

fn tagged(name: &str, tags: &[&str]) -> [Value; 1] {
    [with(
        api(name, &format!("/{name}")),
        "spec.tags",
        json!(tags),
    )]
}

#[test]
fn only_its_groups_add_or_remove_a_restricted_tag() {
    let (mut cluster, denied) = (Cluster::new(), "may add or remove the sharding tag");
    cluster.draft("bob", &tagged("old", &["dmz"])).unwrap();
    cluster.draft(ADMIN, &settings("Dmz")).unwrap();
    cluster.draft("ada", &tagged("shop", &["dmz"])).unwrap();
    assert_rejected(cluster.draft("bob", &tagged("new", &["DMZ"])), denied);
    assert_rejected(cluster.draft("bob", &tagged("old", &["eu"])), denied);
    cluster
        .deploy("bob", &tagged("old", &["dmz", "eu"]))
        .unwrap();
    cluster.deploy("bob", &tagged("new", &[])).unwrap();
}

#[test]
fn a_restriction_needs_a_valid_tag_and_the_permission() {
    let mut cluster = Cluster::new();
    assert!(cluster.draft(ADMIN, &settings("!dmz")).is_err());
    let role = json!({"scope": "ENVIRONMENT", "permissions": {"SETTINGS": "CRUD"}});
    cluster
        .draft(ADMIN, &[manifest("Role", "PUBLISHER", role)])
        .unwrap();
    assert_rejected(cluster.draft("bob", &settings("dmz")), "TAG[U]");
}
