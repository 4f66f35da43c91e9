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
fn key_is_generated_once_with_owner_only_mode() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Membership::open(directory.path(), Some(bundle("A")), "a").unwrap();
    let first = open().key.serialize_pem();
    assert_eq!(open().key.serialize_pem(), first);
    let mode = std::fs::metadata(directory.path().join("membership.key")).unwrap();
    assert_eq!(mode.permissions().mode() & 0o777, 0o600);
}

#[test]
fn joined_edge_needs_no_bundle_and_keeps_identity() {
    let directory = tempfile::tempdir().unwrap();
    let open = |bundle, name: &str| Membership::open(directory.path(), bundle, name);
    assert!(matches!(open(None, "a"), Err(StoreError::NoBundle)));
    let mut member = open(Some(bundle("A")), "a").unwrap();
    // An unused bundle is replaced by the next one.
    assert_eq!(open(Some(bundle("B")), "a").unwrap().environment(), "B");
    member.stored.chain = "joined".to_owned();
    member.store.write(&member.stored).unwrap();
    assert_eq!(open(None, "a").unwrap().environment(), "A");
    assert_eq!(open(Some(bundle("A")), "a").unwrap().environment(), "A");
    let other = open(Some(bundle("A")), "b").unwrap_err();
    assert!(matches!(other, StoreError::NameMismatch { .. }), "{other}");
    let other = open(Some(bundle("B")), "a").unwrap_err();
    assert!(
        matches!(other, StoreError::EnvironmentMismatch { .. }),
        "{other}"
    );
}

#[test]
fn newer_bundle_adds_node_addresses() {
    let directory = tempfile::tempdir().unwrap();
    let open = |node: &str| {
        let mut bundle = bundle("A");
        bundle.control.push(format!("https://{node}:7400"));
        Membership::open(directory.path(), Some(bundle), "a").unwrap()
    };
    let mut member = open("old");
    member.stored.chain = "joined".to_owned();
    member.store.write(&member.stored).unwrap();
    assert_eq!(open("old").control(), ["https://old:7400"]);
    let moved = open("new").control();
    assert_eq!(moved, ["https://old:7400", "https://new:7400"]);
}
