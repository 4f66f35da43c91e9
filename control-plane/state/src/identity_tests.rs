//! Joining and revocation: what a token grants, how often, and that revoked identities stay out.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use proptest::{collection::vec, prelude::*};

use crate::{
    AuthorityRecord, IdentityRecord, MemoryState, Op, Reply, Role, SigningKeyRecord, TokenRecord,
    Txn, apply::apply_within, bounds::Bounds, code, op, query,
};

const CREATED_MS: u64 = 10;
const EXPIRES_MS: u64 = 1_000;

#[derive(Default)]
struct Node {
    state: MemoryState,
    index: u64,
}

impl Node {
    /// Applies one operation at `time_ms`. Returns the code if it is rejected.
    fn run(&mut self, time_ms: u64, op: impl Into<Op>) -> Result<u64, String> {
        self.index += 1;
        let txn = Txn {
            time_ms,
            ops: vec![op.into()],
            ..Txn::default()
        };
        let applied = apply_within(&self.state, self.index, &txn, &Bounds::REPLICATED).unwrap();
        self.state.commit(applied.writes);
        match applied.reply {
            Reply::Done { revision, .. } => Ok(revision),
            Reply::Rejected { code, .. } => Err(code),
            Reply::Conflict { .. } => panic!("nothing was demanded"),
        }
    }

    fn identity(&self, id: &str) -> IdentityRecord {
        query::identity(&self.state, id).unwrap().unwrap().value
    }
}

fn token(id: u8, role: Role, created_ms: u64, uses_left: Option<u32>) -> op::PutToken {
    let record = TokenRecord {
        id: format!("t{id}"),
        name: "gate".into(),
        role: role.into(),
        secret_hash: Bytes::copy_from_slice(&[id; 32]),
        created_ms,
        expires_ms: Some(EXPIRES_MS),
        tags: vec!["eu".into()],
        region: "fra".into(),
        environment: "DEFAULT".into(),
        uses_left,
        relays: role == Role::Edge,
        ..TokenRecord::default()
    };
    op::PutToken { record }
}

fn join(token: u8, name: &str, key: u8) -> op::Join {
    op::Join {
        token_id: format!("t{token}"),
        name: name.into(),
        key_hash: Bytes::copy_from_slice(&[key; 32]),
    }
}

fn revoke(id: &str) -> op::RevokeIdentity {
    op::RevokeIdentity { id: id.into() }
}

fn rejected(code: &str) -> Result<u64, String> {
    Err(code.to_owned())
}

#[test]
fn join_copies_token_grants_and_is_idempotent() {
    let mut node = Node::default();
    node.run(CREATED_MS, token(1, Role::Edge, CREATED_MS, Some(1)))
        .unwrap();
    node.run(20, join(1, "a", 1)).unwrap();
    let identity = node.identity("edge/a");
    assert_eq!(identity.tags, ["eu"]);
    assert!(identity.relays);
    assert_eq!(
        (&*identity.region, &*identity.environment),
        ("fra", "DEFAULT")
    );
    // The response was lost, and the token has expired since.
    assert!(node.run(EXPIRES_MS, join(1, "a", 1)).is_ok());
    assert_eq!(node.run(20, join(1, "b", 2)), rejected(code::TOKEN_USED_UP));
    assert_eq!(node.run(20, join(1, "a", 2)), rejected(code::NAME_TAKEN));
}

#[test]
fn rejects_wrong_kind_or_expired_token() {
    let mut node = Node::default();
    node.run(CREATED_MS, token(1, Role::Admin, CREATED_MS, None))
        .unwrap();
    node.run(CREATED_MS, token(2, Role::Edge, CREATED_MS, None))
        .unwrap();
    assert_eq!(node.run(20, join(1, "a", 1)), rejected(code::TOKEN_UNFIT));
    assert_eq!(node.run(20, join(9, "a", 1)), rejected(code::NOT_FOUND));
    assert_eq!(node.run(20, join(2, "a/b", 1)), rejected(code::INVALID));
    assert_eq!(node.run(20, join(2, "", 1)), rejected(code::INVALID));
    let late = node.run(EXPIRES_MS, join(2, "a", 1));
    assert_eq!(late, rejected(code::TOKEN_UNFIT));
}

#[test]
fn node_id_is_join_log_index() {
    let mut node = Node::default();
    node.run(CREATED_MS, token(1, Role::Node, CREATED_MS, None))
        .unwrap();
    assert_eq!(node.run(20, join(1, "7", 1)), rejected(code::INVALID));
    let index = node.run(20, join(1, "", 1)).unwrap();
    node.identity(&format!("node/{index}"));
    let other = node.run(20, join(1, "", 1)).unwrap();
    assert_ne!(index, other);
}

#[test]
fn rejoin_after_revocation_needs_newer_token() {
    let mut node = Node::default();
    node.run(CREATED_MS, token(1, Role::Edge, CREATED_MS, None))
        .unwrap();
    assert_eq!(node.run(20, revoke("edge/a")), rejected(code::NOT_FOUND));
    node.run(20, join(1, "a", 1)).unwrap();
    node.run(30, revoke("edge/a")).unwrap();
    node.run(40, revoke("edge/a")).unwrap();
    assert_eq!(node.identity("edge/a").revoked_ms, Some(30));
    for key in [1, 2] {
        assert_eq!(node.run(50, join(1, "a", key)), rejected(code::REVOKED));
    }
    node.run(50, token(2, Role::Edge, 50, Some(1))).unwrap();
    node.run(60, join(2, "a", 2)).unwrap();
    assert_eq!(node.identity("edge/a").revoked_ms, None);
}

#[test]
fn prunes_long_unseen_identities() {
    let mut node = Node::default();
    let cluster = op::PutCluster {
        cluster_id: "c".into(),
        trust_domain: "c".into(),
        epoch: 1,
    };
    node.run(1, cluster).unwrap();
    node.run(CREATED_MS, token(1, Role::Edge, CREATED_MS, None))
        .unwrap();
    node.run(20, join(1, "early", 1)).unwrap();
    assert_eq!(node.identity("edge/early").seen_ms, None, "an older level");
    node.run(21, op::SetFeatureLevel::SUPPORTED).unwrap();
    for (name, key) in [("gone", 2), ("back", 3), ("revoked", 4)] {
        node.run(30, join(1, name, key)).unwrap();
    }
    node.run(40, revoke("edge/revoked")).unwrap();
    let ids = ["early", "gone", "back", "revoked", "unknown"];
    let ids: Vec<String> = ids.iter().map(|name| format!("edge/{name}")).collect();
    let seen = vec!["edge/back".into(), "edge/revoked".into()];
    node.run(500, op::SeeIdentities { ids: seen }).unwrap();
    let mut left = |time_ms, unseen_since_ms| {
        let ids = ids.clone();
        let forget = op::ForgetIdentities {
            ids,
            unseen_since_ms,
        };
        node.run(time_ms, forget).unwrap();
        let known = query::identities(&node.state, None, 9).unwrap().items;
        let names = known.into_iter().map(|identity| identity.value.id);
        names.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(left(600, 30), "edge/back edge/early edge/gone edge/revoked");
    assert_eq!(left(600, 400), "edge/back edge/early edge/revoked");
    // Its token has expired since, and no other identity was seen again.
    assert_eq!(left(EXPIRES_MS, 600), "edge/early");
    node.run(EXPIRES_MS, token(2, Role::Edge, EXPIRES_MS, None))
        .unwrap();
    node.run(999, join(2, "gone", 9)).unwrap();
}

#[test]
fn newest_ca_issues_and_previous_expires() {
    let mut node = Node::default();
    let authority = |number, cross: &'static [u8]| op::PutAuthority {
        record: AuthorityRecord {
            number,
            certificate: Bytes::from_static(b"certificate"),
            cross_certificate: Bytes::from_static(cross),
            key: Bytes::from_static(b"key"),
            trusted_until_ms: None,
        },
        predecessor_until_ms: 99,
    };
    assert_eq!(
        node.run(1, authority(2, b"")),
        rejected(code::OUT_OF_SEQUENCE)
    );
    node.run(1, authority(1, b"")).unwrap();
    assert_eq!(node.run(1, authority(2, b"")), rejected(code::INVALID));
    for number in 2..12 {
        node.run(1, authority(number, b"cross")).unwrap();
    }
    let kept = query::authorities(&node.state).unwrap();
    let numbers: Vec<u64> = kept.iter().map(|kept| kept.number).collect();
    assert_eq!(numbers, (4..12).collect::<Vec<_>>());
    let (newest, older) = kept.split_last().unwrap();
    assert!(newest.trusted_until_ms.is_none() && !newest.key.is_empty());
    for old in older {
        assert_eq!(old.trusted_until_ms, Some(99));
        assert!(old.key.is_empty(), "the private key is erased");
    }
}

#[test]
fn signing_key_is_immutable_and_removable() {
    let mut node = Node::default();
    let put = |id: &str, key: &'static [u8], forgotten: &[&str]| op::PutSigningKey {
        record: SigningKeyRecord {
            id: id.into(),
            key: Bytes::from_static(key),
        },
        removed_ids: forgotten.iter().copied().map(String::from).collect(),
    };
    node.run(1, put("a", b"one", &[])).unwrap();
    node.run(1, put("a", b"one", &[])).unwrap();
    assert_eq!(
        node.run(1, put("a", b"two", &[])),
        rejected(code::IMMUTABLE)
    );
    node.run(1, put("b", b"two", &["a", "unknown"])).unwrap();
    assert!(query::signing_key(&node.state, "a").unwrap().is_none());
    assert!(query::signing_key(&node.state, "b").unwrap().is_some());
}

#[derive(Clone, Debug)]
enum Step {
    Join { token: u8, name: u8, key: u8 },
    Revoke { name: u8 },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (1..4_u8, 0..4_u8, 0..4_u8).prop_map(|(token, name, key)| Step::Join { token, name, key }),
        1 => (0..4_u8).prop_map(|name| Step::Revoke { name }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    /// Token 1 has one use and token 2 has two. Token 3 is unlimited and created midway.
    #[test]
    fn token_uses_and_revocations_hold(
        steps in vec(step(), 1..60),
    ) {
        let mut node = Node::default();
        let middle = u64::try_from(steps.len() / 2).unwrap() + 100;
        for (id, created, uses) in [(1, 1, Some(1)), (2, 1, Some(2)), (3, middle, None)] {
            node.run(1, token(id, Role::Edge, created, uses)).unwrap();
        }
        let mut let_in: BTreeMap<u8, BTreeSet<(u8, u8)>> = BTreeMap::new();
        let mut revoked: BTreeMap<u8, u64> = BTreeMap::new();
        for (time_ms, step) in (100..).zip(steps) {
            match step {
                Step::Join { token, name, key } => {
                    if node.run(time_ms, join(token, &name.to_string(), key)).is_err() {
                        continue;
                    }
                    let created = if token == 3 { middle } else { 1 };
                    if let Some(revoked_ms) = revoked.remove(&name) {
                        prop_assert!(created > revoked_ms, "{name} came back by an old token");
                    }
                    let identity = node.identity(&format!("edge/{name}"));
                    prop_assert_eq!(&identity.key_hash[..], &[key; 32][..]);
                    let_in.entry(token).or_default().insert((name, key));
                }
                Step::Revoke { name } => {
                    if node.run(time_ms, revoke(&format!("edge/{name}"))).is_ok() {
                        revoked.entry(name).or_insert(time_ms);
                    }
                }
            }
        }
        prop_assert!(let_in.get(&1).map_or(0, BTreeSet::len) <= 1);
        prop_assert!(let_in.get(&2).map_or(0, BTreeSet::len) <= 2);
    }
}
