//! Documents of kinds that this crate has no code for.

use super::{Collection as _, Documents};
use crate::{
    Applied, DocumentRecord, EnvironmentId, MemoryState, Op, Reply, ResourceKind, StateReader as _,
    Table, Txn, apply, code, level,
    op::{PutCluster, PutEnvironment, SetFeatureLevel},
};

const ENV: &EnvironmentId = &EnvironmentId::from_static("DEFAULT");
const NOTES: Documents<'static> = Documents::new("note");
const USERS: Documents<'static> = Documents::global("user");

struct Node {
    state: MemoryState,
    index: u64,
}

impl Node {
    fn at_level(level: u32) -> Self {
        let mut node = Self {
            state: MemoryState::new(),
            index: 0,
        };
        node.commit(Op::from(PutCluster {
            cluster_id: "cluster".into(),
            trust_domain: "domain".into(),
            epoch: 1,
        }));
        node.commit(SetFeatureLevel { level }.into());
        node.commit(Op::from(PutEnvironment {
            id: ENV.clone(),
            api_key_pepper: vec![7; 32].into(),
        }));
        node
    }

    /// Applies an operation as a follower does: after encoding and decoding it.
    fn run(&mut self, op: Op) -> Applied {
        let txn = Txn {
            ops: vec![op],
            ..Txn::default()
        };
        self.index += 1;
        let txn = Txn::decode(&txn.encode()).unwrap();
        let applied = apply(&self.state, self.index, &txn).unwrap();
        self.state.commit(applied.writes.clone());
        applied
    }

    #[track_caller]
    fn commit(&mut self, op: Op) -> Applied {
        let applied = self.run(op);
        assert!(matches!(applied.reply, Reply::Done { .. }), "{applied:?}");
        applied
    }

    #[track_caller]
    fn rejection(&mut self, op: Op) -> String {
        match self.run(op).reply {
            Reply::Rejected { code, .. } => code,
            other => panic!("{other:?}"),
        }
    }
}

fn record(id: &str, name: &str, keys: &[&str]) -> DocumentRecord {
    DocumentRecord {
        owners: Vec::new(),
        id: id.into(),
        name: name.into(),
        keys: keys.iter().copied().map(String::from).collect(),
        document: "{}".into(),
    }
}

#[test]
fn indexes_follow_puts_and_deletes() {
    let mut node = Node::at_level(level::MINIMUM);
    node.commit(NOTES.put_op(ENV, record("1", "old", &["a", "b"])));
    let renamed = record("1", "new", &["b", "c"]);
    node.commit(NOTES.put_op(ENV, renamed.clone()));
    let by_name = |name| NOTES.by_name(&node.state, ENV, name).unwrap();
    assert_eq!(by_name("old"), None);
    assert_eq!(by_name("new").unwrap().value, renamed);
    let has_key = |key| NOTES.by_key(&node.state, ENV, key).unwrap().is_some();
    assert_eq!(["a", "b", "c"].map(has_key), [false, true, true]);

    let event = node.commit(NOTES.delete_op(ENV, "1")).events.remove(0);
    assert_eq!((event.kind, event.deleted), (ResourceKind::Document, true));
    assert_eq!((&*event.id, &*event.name), ("note/1", "new"));
    assert_eq!(node.state.scan(Table::Index, &[], None, 1).unwrap(), []);
    assert_eq!(node.rejection(NOTES.delete_op(ENV, "1")), code::NOT_FOUND);
}

#[test]
fn names_and_keys_are_unique_within_a_kind() {
    let mut node = Node::at_level(level::MINIMUM);
    node.commit(NOTES.put_op(ENV, record("1", "name", &["key"])));
    for taken in [record("2", "name", &[]), record("2", "other", &["key"])] {
        assert_eq!(node.rejection(NOTES.put_op(ENV, taken)), code::NAME_TAKEN);
    }
    let notebooks = Documents::new("notebook");
    node.commit(notebooks.put_op(ENV, record("2", "name", &["key"])));
    let notes = NOTES.list(&node.state, ENV, None, 10).unwrap();
    assert_eq!(notes.items.len(), 1);
}

#[test]
fn keys_are_listed_by_prefix_in_pages() {
    let mut node = Node::at_level(level::MINIMUM);
    for (id, key) in [("1", "api/a/1"), ("2", "api/b/2"), ("3", "api/a/3")] {
        node.commit(NOTES.put_op(ENV, record(id, id, &[key])));
    }
    let page = |after| NOTES.keys_from(&node.state, ENV, "api/a/", after, 1);
    let first = page(None).unwrap();
    let last = page(first.next.as_deref()).unwrap();
    assert_eq!((&*first.items[0].1, &*last.items[0].1), ("1", "3"));
    assert_eq!(last.next, None);
}

#[test]
fn a_global_kind_is_the_same_in_every_environment() {
    let mut node = Node::at_level(level::MINIMUM);
    node.commit(USERS.put_op(&"MISSING".into(), record("1", "ann", &[])));
    assert!(USERS.by_name(&node.state, ENV, "ann").unwrap().is_some());
    let put = NOTES.put_op(&"MISSING".into(), record("1", "ann", &[]));
    assert_eq!(node.rejection(put), code::NOT_FOUND);
}

#[test]
fn a_kind_needs_its_feature_level_and_that_of_documents() {
    for (cluster, level) in [(4, 1), (5, 6)] {
        let put = NOTES.since(level).put_op(ENV, record("1", "name", &[]));
        assert_eq!(Node::at_level(cluster).rejection(put), code::FEATURE_LEVEL);
    }
}

#[test]
fn malformed_kinds_and_too_many_keys_are_rejected() {
    let mut node = Node::at_level(level::MINIMUM);
    for kind in ["", "note/1", "note\0"] {
        let put = Documents::new(kind).put_op(ENV, record("1", "name", &[]));
        assert_eq!(node.rejection(put), code::INVALID, "{kind:?}");
    }
    let put = NOTES.put_op(ENV, record("1", "name", &["key"; 1025]));
    assert_eq!(node.rejection(put), code::LIMIT);
}
