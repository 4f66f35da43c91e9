use bytes::Bytes;

use super::*;
use crate::{
    ApiId, MemoryState, Op, Reply, Table, Txn, Write, apply,
    op::{AppendAudit, DeleteToken, PutCluster, SetFeatureLevel},
};

const DAY: u64 = 86_400_000;

struct Log(MemoryState);

impl Log {
    /// Returns a log with one record for each API, made on consecutive days.
    fn of(apis: &[&str]) -> Self {
        let cluster = PutCluster {
            cluster_id: "c".into(),
            trust_domain: "c".into(),
            epoch: 1,
        };
        let mut log = Self(MemoryState::new());
        log.apply(0, vec![cluster.into(), SetFeatureLevel { level: 5 }.into()]);
        for (day, api) in (1..).zip(apis) {
            log.apply(day, vec![append(api).into()]);
        }
        log
    }

    fn apply(&mut self, day: u64, ops: Vec<Op>) -> Reply {
        let txn = Txn {
            actor: "ana".into(),
            time_ms: day * DAY,
            ops,
            ..Txn::default()
        };
        let applied = apply(&self.0, day + 1, &txn).unwrap();
        self.0.commit(applied.writes);
        applied.reply
    }

    fn tamper(&mut self, table: Table, key: Bytes, value: Option<Bytes>) {
        self.0.commit(vec![Write { table, key, value }]);
    }

    fn sequences(&self, subject: Option<Subject<'_>>, before: u64) -> Vec<u64> {
        let environment = "E".into();
        let found = records(
            &self.0,
            subject.map(|subject| (&environment, subject)),
            before,
            100,
        );
        found
            .unwrap()
            .iter()
            .map(|stored| stored.sequence)
            .collect()
    }

    fn head(&self, anchor: Option<Anchor>) -> Result<Option<Anchor>, Damage> {
        verify(&self.0, anchor).unwrap().head
    }
}

fn append(api: &str) -> AppendAudit {
    let entry = AuditEntry {
        environment: "E".into(),
        api_id: ApiId::unchecked(api),
        ..AuditEntry::default()
    };
    AppendAudit {
        entries: vec![entry],
        retention_ms: 10 * DAY,
        bytes_max: 1 << 20,
        ..AppendAudit::default()
    }
}

#[test]
fn lists_newest_first_and_by_subject() {
    let log = Log::of(&["a", "b", "a"]);
    assert_eq!(log.sequences(None, u64::MAX), [3, 2, 1]);
    assert_eq!(log.sequences(None, 3), [2, 1]);
    assert_eq!(
        log.sequences(Some(Subject::Api(&"a".into())), u64::MAX),
        [3, 1]
    );
    assert!(
        log.sequences(Some(Subject::Application(&"a".into())), u64::MAX)
            .is_empty()
    );
}

#[test]
fn a_rejected_change_leaves_no_record() {
    let mut log = Log::of(&["a"]);
    let reply = log.apply(
        2,
        vec![append("a").into(), DeleteToken { id: "none".into() }.into()],
    );
    assert!(matches!(reply, Reply::Rejected { .. }));
    assert_eq!(log.sequences(None, u64::MAX), [1]);
}

#[test]
fn detects_every_removed_record_and_every_edited_byte() {
    let intact = || Log::of(&["a", "b", "c"]);
    assert_eq!(Log::of(&[]).head(None), Ok(None));
    assert_eq!(verify(&intact().0, None).unwrap().verified, 3);
    for sequence in 1..=3 {
        let mut log = intact();
        let stored = StoredRecord::read(&log.0, sequence).unwrap().unwrap();
        let value = [stored.hash, stored.content].concat();
        for position in 0..value.len() {
            let mut edited = value.clone();
            edited[position] ^= 1;
            log.tamper(Table::Meta, record_key(sequence), Some(edited.into()));
            assert_eq!(log.head(None), Err(Damage::Edited(sequence)));
        }
        log.tamper(Table::Meta, record_key(sequence), None);
        assert_eq!(log.head(None), Err(Damage::Missing(sequence)));

        let mut log = intact();
        log.tamper(
            Table::Index,
            index_keys(&stored.record.entry, sequence).next().unwrap(),
            None,
        );
        assert_eq!(log.head(None), Err(Damage::Missing(sequence)));
    }
}

#[test]
fn an_anchor_detects_a_rewritten_or_shortened_chain() {
    let anchor = Log::of(&["a", "b"]).head(None).unwrap().unwrap();
    assert_eq!(anchor.to_string().parse(), Ok(anchor));
    assert!(Log::of(&["a", "b", "c"]).head(Some(anchor)).is_ok());
    assert_eq!(
        Log::of(&["x", "b", "c"]).head(Some(anchor)),
        Err(Damage::Rewritten(2))
    );
    assert_eq!(Log::of(&["a"]).head(Some(anchor)), Err(Damage::Missing(2)));
}

#[test]
fn retention_prunes_the_oldest_records_and_keeps_the_chain_valid() {
    let anchor = Log::of(&["a"]).head(None).unwrap();
    let mut log = Log::of(&["a", "b", "a"]);
    log.apply(13, vec![append("a").into()]);
    assert_eq!(log.sequences(None, u64::MAX), [4, 3]);
    assert_eq!(
        log.sequences(Some(Subject::Api(&"a".into())), u64::MAX),
        [4, 3]
    );
    assert!(log.head(None).is_ok());
    assert_eq!(log.head(anchor), Err(Damage::Pruned(1)));

    log.apply(
        13,
        vec![
            AppendAudit {
                bytes_max: 1,
                ..append("a")
            }
            .into(),
        ],
    );
    assert_eq!(log.sequences(None, u64::MAX), [5]);
    assert!(log.head(None).is_ok());
}
