//! Tests of the table of edges.

use tidegate_model::SECRET_PENDING;
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_sync::{
    edge::Position,
    node::{RejectedObject, Report, ValidHello},
};

use super::{
    object_status::{ObjectStatus, REJECTION_TEXTS_MAX, REJECTIONS_MAX, object_status},
    query_channel::{QueryChannel, QueryError},
    registry::{RETENTION_MS, Registry, merge},
    rejected_objects::rejects_object,
};

fn hello(edge_id: &str) -> ValidHello {
    ValidHello {
        edge_id: edge_id.to_owned(),
        boot_id: "b".to_owned(),
        version: "1".to_owned(),
        region: "eu".to_owned(),
        environment: "DEFAULT".to_owned(),
        tags: vec!["a".to_owned()],
        untagged_only: false,
        held: None,
        held_view_id: String::new(),
        keyset_version: 0,
        addresses: Vec::new(),
        supports_queries: true,
        trusts_all_clients: false,
        lacks_geoip_database: false,
        unsafe_settings: Vec::new(),
        shares_counters: Some(false),
        servers: Vec::new(),
        tenant: String::new(),
    }
}

fn connect(registry: &mut Registry, now_ms: u64) -> u64 {
    let (session, _) = registry.connect(&hello("e"), "DEFAULT/a", QueryChannel::new().0, now_ms);
    session
}

#[test]
fn where_an_edge_counts_is_kept_for_a_restart() {
    let mut registry = Registry::default();
    connect(&mut registry, 1000);
    assert_eq!(registry.to_restore(2000)[0].shares_counters, Some(false));
}

#[test]
fn new_stream_cancels_previous() {
    let mut registry = Registry::default();
    let mut open = || registry.connect(&hello("e"), "DEFAULT/a", QueryChannel::new().0, 1000);
    let ((_, first), (_, second)) = (open(), open());
    assert!(first.is_cancelled() && !second.is_cancelled());
}

#[test]
fn filter_map_uses_best_entry() {
    let mut registry = Registry::default();
    connect(&mut registry, 1000);
    let entry = |edge_id: &str, connected, last_seen_ms| PeerEdge {
        edge_id: edge_id.to_owned(),
        connected,
        last_seen_ms,
        ..PeerEdge::default()
    };
    let check = |elsewhere: Vec<PeerEdge>, expected: &[(&str, u64)]| {
        let elsewhere = merge(elsewhere.into_iter().map(|edge| (2, edge)));
        let seen = |edge: &PeerEdge| Some((edge.edge_id.clone(), edge.last_seen_ms));
        let found = registry.filter_map(&elsewhere, seen);
        let expected = expected.iter().map(|(id, seen)| ((*id).to_owned(), *seen));
        assert_eq!(found, expected.collect::<Vec<_>>());
    };
    check(vec![], &[("e", 1000)]);
    check(vec![entry("e", false, 2000)], &[("e", 1000)]);
    check(vec![entry("e", true, 2000)], &[("e", 2000)]);
    check(vec![entry("f", true, 1)], &[("e", 1000), ("f", 1)]);
}

#[test]
fn lists_only_first_rejections() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let object = |id: usize| RejectedObject {
        kind: "api".to_owned(),
        id: id.to_string(),
        object_hash: [u8::try_from(id).unwrap(); 32],
        code: "NO".to_owned(),
        path: "flows[0]".to_owned(),
        message: "long".to_owned(),
        kept_deployment: None,
    };
    let position = at(1, 7);
    let objects = (0..100).map(object).collect();
    registry.report("e", session, &Report::Nacked { position, objects }, 1500);
    let edge = &registry.list()[0];
    let with_texts = edge.nacks.iter().filter(|nack| !nack.message.is_empty());
    let listed = (edge.nacks.len(), with_texts.count());
    assert_eq!(listed, (REJECTIONS_MAX, REJECTION_TEXTS_MAX));
    assert!(rejects_object(edge, &[99; 32]) && !rejects_object(edge, &[100; 32]));
}

#[test]
fn pending_secrets_are_no_rejections() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let mut report = |pending: u8, failed: u8| {
        let object = |id: u8| RejectedObject {
            kind: "api".to_owned(),
            id: id.to_string(),
            object_hash: [id; 32],
            code: if id < pending { SECRET_PENDING } else { "NO" }.to_owned(),
            path: String::new(),
            message: "why".to_owned(),
            kept_deployment: None,
        };
        let (position, objects) = (at(1, 7), (0..pending + failed).map(object).collect());
        registry.report("e", session, &Report::Nacked { position, objects }, 1500);
        registry.list().remove(0)
    };
    let edge = report(100, 0);
    assert_eq!(edge.last_refusal, "");
    assert_eq!(object_status(&edge, &[0; 32]), ObjectStatus::Pending);
    assert_eq!(object_status(&edge, &[99; 32]), ObjectStatus::Pending);
    assert_eq!(object_status(&edge, &[100; 32]), ObjectStatus::Accepted);

    let edge = report(100, 100);
    assert_eq!(edge.last_refusal, "NO: api 100: why");
    assert_eq!(object_status(&edge, &[99; 32]), ObjectStatus::Pending);
    let listed = ObjectStatus::Rejected(edge.nacks.first());
    assert_eq!(object_status(&edge, &[100; 32]), listed);

    let edge = report(0, 100);
    assert_eq!(
        object_status(&edge, &[99; 32]),
        ObjectStatus::Rejected(None)
    );
    assert_eq!(report(0, 0).last_refusal, "");
}

#[test]
fn queries_need_connected_supporting_edge() {
    let mut registry = Registry::default();
    assert_eq!(
        registry.query_channel("e").err(),
        Some(QueryError::NotConnected)
    );
    let session = connect(&mut registry, 1000);
    assert!(registry.query_channel("e").is_ok());
    registry.disconnect("e", session, 2000);
    assert_eq!(
        registry.query_channel("e").err(),
        Some(QueryError::NotConnected)
    );
    let older = ValidHello {
        supports_queries: false,
        ..hello("e")
    };
    registry.connect(&older, "DEFAULT/a", QueryChannel::new().0, 3000);
    assert_eq!(
        registry.query_channel("e").err(),
        Some(QueryError::Unsupported)
    );
}

#[test]
fn disconnected_edge_is_listed_for_a_day() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    registry.disconnect("e", session, 2000);
    assert!(!registry.prune(2000 + RETENTION_MS - 1));
    assert!(!registry.list()[0].connected);
    assert!(registry.prune(2000 + RETENTION_MS));
    assert!(registry.list().is_empty());
}

#[test]
fn old_stream_cannot_disconnect_reconnected_edge() {
    let mut registry = Registry::default();
    let old = connect(&mut registry, 1000);
    let new = connect(&mut registry, 2000);
    registry.disconnect("e", old, 3000);
    assert!(registry.list()[0].connected);
    registry.disconnect("e", new, 3000);
    assert!(!registry.list()[0].connected);
}

fn at(epoch: u64, revision: u64) -> Position {
    let root = [3; 32];
    Position {
        epoch,
        revision,
        root,
    }
}

/// Returns the active and published revisions of the only edge.
fn revisions(registry: &Registry) -> (u64, u64) {
    let edge = &registry.list()[0];
    (edge.active_revision, edge.published_revision)
}

#[test]
fn report_updates_active_revision() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    registry.report("e", session, &Report::Active(at(1, 7)), 1500);
    registry.published("e", session, &at(1, 9));
    assert_eq!(revisions(&registry), (7, 9));
}

#[test]
fn unusable_version_clears_on_newer_version_or_resend() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let rejection = |code: &str, revision| Report::Rejected {
        position: Some(at(1, revision)),
        code: code.to_owned(),
        detail: "no".to_owned(),
    };
    let nacked = |revision| Report::Nacked {
        position: at(1, revision),
        objects: Vec::new(),
    };
    let mut check = |report: Report, expected: u64| {
        registry.report("e", session, &report, 1500);
        let found = registry.list()[0].unusable_revision;
        assert_eq!(found, expected, "{report:?}");
    };
    check(rejection("DIVERGED", 7), 0);
    check(rejection("INCOMPATIBLE", 7), 7);
    check(Report::Active(at(1, 6)), 7);
    check(nacked(6), 7);
    check(Report::Active(at(1, 8)), 0);
    check(rejection("INCOMPATIBLE", 9), 9);
    check(nacked(9), 0);
    check(rejection("INCOMPATIBLE", 9), 9);
    registry.published("e", session, &at(2, 3));
    assert_eq!(registry.list()[0].unusable_revision, 0);
    registry.published("e", session, &at(1, 9));
    assert_eq!(registry.list()[0].unusable_revision, 9);
    connect(&mut registry, 2000);
    assert_eq!(registry.list()[0].unusable_revision, 0);
}

#[test]
fn edge_is_stopping_until_it_connects_again() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let stopping = Report::Alive {
        active: None,
        alarms: Vec::new(),
        is_cache_stale: false,
        expiring_certificate: None,
        shedding: Vec::new(),
        is_stopping: true,
        key_version: 0,
    };
    registry.report("e", session, &stopping, 1500);
    registry.disconnect("e", session, 1600);
    assert!(registry.list()[0].stopping);
    connect(&mut registry, 1700);
    assert!(!registry.list()[0].stopping);
}

#[test]
fn ignores_revisions_of_older_epoch() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let alive = |active| Report::Alive {
        active: Some(active),
        alarms: Vec::new(),
        is_cache_stale: false,
        expiring_certificate: None,
        shedding: Vec::new(),
        is_stopping: false,
        key_version: 0,
    };
    registry.published("e", session, &at(1, 900));
    registry.report("e", session, &alive(at(1, 900)), 1500);
    registry.published("e", session, &at(2, 300));
    assert_eq!(revisions(&registry), (0, 300));
    registry.report("e", session, &alive(at(1, 900)), 1600);
    assert_eq!(revisions(&registry), (0, 300));
    registry.report("e", session, &alive(at(2, 300)), 1700);
    assert_eq!(revisions(&registry), (300, 300));
}

#[test]
fn connected_entry_outranks_disconnected() {
    let entry = |connected, last_seen_ms| PeerEdge {
        edge_id: "e".to_owned(),
        connected,
        last_seen_ms,
        ..PeerEdge::default()
    };
    let merged = merge(vec![
        (1, entry(false, 9)),
        (2, entry(true, 5)),
        (3, entry(false, 8)),
    ]);
    assert_eq!(merged.len(), 1);
    assert_eq!(merged["e"].0, 2);
}
