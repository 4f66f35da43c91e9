//! Tests of the table of edges.

use super::{super::refused::refuses, *};

fn hello(edge_id: &str) -> ValidHello {
    ValidHello {
        edge_id: edge_id.to_owned(),
        boot_id: "b".to_owned(),
        version: "1".to_owned(),
        region: "eu".to_owned(),
        environment: "DEFAULT".to_owned(),
        tags: vec!["a".to_owned()],
        held: None,
        held_view_id: String::new(),
        keyset_version: 0,
        addresses: Vec::new(),
        answers: true,
        trusts_all_clients: false,
    }
}

fn connect(registry: &mut Registry, now_ms: u64) -> u64 {
    let (session, _) = registry.connect(&hello("e"), "DEFAULT/a", Line::new().0, now_ms);
    session
}

#[test]
fn a_stream_that_takes_over_ends_the_one_before() {
    let mut registry = Registry::default();
    let mut open = || registry.connect(&hello("e"), "DEFAULT/a", Line::new().0, 1000);
    let ((_, first), (_, second)) = (open(), open());
    assert!(first.is_cancelled() && !second.is_cancelled());
}

#[test]
fn what_is_picked_of_all_nodes_is_of_the_best_entry() {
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
        let found = registry.pick(&elsewhere, seen);
        let expected = expected.iter().map(|(id, seen)| ((*id).to_owned(), *seen));
        assert_eq!(found, expected.collect::<Vec<_>>());
    };
    check(vec![], &[("e", 1000)]);
    check(vec![entry("e", false, 2000)], &[("e", 1000)]);
    check(vec![entry("e", true, 2000)], &[("e", 2000)]);
    check(vec![entry("f", true, 1)], &[("e", 1000), ("f", 1)]);
}

#[test]
fn only_the_first_refusals_of_an_edge_are_listed() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let object = |id: usize| RefusedObject {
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
    assert_eq!(listed, (REFUSALS_MAX, REFUSAL_TEXTS_MAX));
    assert!(refuses(edge, &[99; 32]) && !refuses(edge, &[100; 32]));
}

#[test]
fn only_a_connected_edge_that_answers_can_be_asked() {
    let mut registry = Registry::default();
    assert_eq!(registry.line("e").err(), Some(AskError::NotConnected));
    let session = connect(&mut registry, 1000);
    assert!(registry.line("e").is_ok());
    registry.disconnect("e", session, 2000);
    assert_eq!(registry.line("e").err(), Some(AskError::NotConnected));
    let older = ValidHello {
        answers: false,
        ..hello("e")
    };
    registry.connect(&older, "DEFAULT/a", Line::new().0, 3000);
    assert_eq!(registry.line("e").err(), Some(AskError::Unsupported));
}

#[test]
fn an_edge_stays_listed_for_a_day_after_it_left() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    registry.disconnect("e", session, 2000);
    assert!(!registry.forget(2000 + KEEP_MS - 1));
    assert!(!registry.list()[0].connected);
    assert!(registry.forget(2000 + KEEP_MS));
    assert!(registry.list().is_empty());
}

#[test]
fn an_old_stream_cannot_disconnect_an_edge_that_came_back() {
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

/// What is active and what is published, of the only edge.
fn revisions(registry: &Registry) -> (u64, u64) {
    let edge = &registry.list()[0];
    (edge.active_revision, edge.published_revision)
}

#[test]
fn a_report_updates_what_is_active() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    registry.report("e", session, &Report::Active(at(1, 7)), 1500);
    registry.published("e", session, &at(1, 9));
    assert_eq!(revisions(&registry), (7, 9));
}

#[test]
fn a_version_that_an_edge_cannot_use_is_listed_until_it_uses_a_newer_one_or_is_sent_it_again() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let refused = |code: &str, revision| Report::Refused {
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
    check(refused("DIVERGED", 7), 0);
    check(refused("INCOMPATIBLE", 7), 7);
    check(Report::Active(at(1, 6)), 7);
    check(nacked(6), 7);
    check(Report::Active(at(1, 8)), 0);
    check(refused("INCOMPATIBLE", 9), 9);
    check(nacked(9), 0);
    check(refused("INCOMPATIBLE", 9), 9);
    registry.published("e", session, &at(2, 3));
    assert_eq!(registry.list()[0].unusable_revision, 0);
    registry.published("e", session, &at(1, 9));
    assert_eq!(registry.list()[0].unusable_revision, 9);
    connect(&mut registry, 2000);
    assert_eq!(registry.list()[0].unusable_revision, 0);
}

#[test]
fn revisions_from_before_a_restore_count_as_none() {
    let mut registry = Registry::default();
    let session = connect(&mut registry, 1000);
    let alive = |active| Report::Alive {
        active: Some(active),
        alarms: Vec::new(),
        is_cache_stale: false,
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
fn a_connected_entry_wins_over_a_later_disconnected_one() {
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
