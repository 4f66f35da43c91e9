use std::os::unix::fs::PermissionsExt as _;

use tidegate_identity::{JoinBundle, PeerKind};

use super::{state::Membership, store::StoreError};

fn bundle(environment: &str) -> JoinBundle {
    let mut bundle = JoinBundle::new(PeerKind::Edge, "tdg_a.b".to_owned());
    bundle.trust = "ab".repeat(32);
    environment.clone_into(&mut bundle.environment);
    bundle
}

#[test]
fn the_key_is_made_once_for_its_owner_only() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Membership::open(directory.path(), Some(bundle("A")), "a").unwrap();
    let first = open().key.serialize_pem();
    assert_eq!(open().key.serialize_pem(), first);
    let mode = std::fs::metadata(directory.path().join("membership.key")).unwrap();
    assert_eq!(mode.permissions().mode() & 0o777, 0o600);
}

#[test]
fn who_has_joined_needs_no_bundle_and_stays_what_it_is() {
    let directory = tempfile::tempdir().unwrap();
    let open = |bundle, name: &str| Membership::open(directory.path(), bundle, name);
    assert!(matches!(open(None, "a"), Err(StoreError::NoBundle)));
    let mut member = open(Some(bundle("A")), "a").unwrap();
    // A bundle that was never used gives way to the next one.
    assert_eq!(open(Some(bundle("B")), "a").unwrap().environment(), "B");
    member.kept.chain = "joined".to_owned();
    member.store.write(&member.kept).unwrap();
    assert_eq!(open(None, "a").unwrap().environment(), "A");
    assert_eq!(open(Some(bundle("A")), "a").unwrap().environment(), "A");
    let other = open(Some(bundle("A")), "b").unwrap_err();
    assert!(matches!(other, StoreError::OtherName { .. }), "{other}");
    let other = open(Some(bundle("B")), "a").unwrap_err();
    assert!(
        matches!(other, StoreError::OtherEnvironment { .. }),
        "{other}"
    );
}

#[test]
fn a_newer_bundle_says_where_the_nodes_are_now() {
    let directory = tempfile::tempdir().unwrap();
    let open = |node: &str| {
        let mut bundle = bundle("A");
        bundle.control.push(format!("https://{node}:7400"));
        Membership::open(directory.path(), Some(bundle), "a").unwrap()
    };
    let mut member = open("old");
    member.kept.chain = "joined".to_owned();
    member.store.write(&member.kept).unwrap();
    assert_eq!(open("old").control(), ["https://old:7400"]);
    let moved = open("new").control();
    assert_eq!(moved, ["https://old:7400", "https://new:7400"]);
}
