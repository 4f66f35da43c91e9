//! The table of edges: pure bookkeeping with the time as an argument.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use bytes::Bytes;
use tidegate_proto::raft::v1::{PeerEdge, PeerNack};
use tidegate_sync::{
    edge::{AlarmCode, Position},
    node::{RefusedObject, Report, ValidHello},
};
use tokio_util::sync::CancellationToken;

use super::{
    duplicate::{self, Processes},
    last_refusal,
    line::{AskError, Line},
    refused::Refused,
};

/// How long a disconnected edge stays listed: a day, so that a night's outage is seen.
const KEEP_MS: u64 = 24 * 60 * 60 * 1000;
/// Edges listed at most; the longest-gone disconnected ones make room.
const EDGES_MAX: usize = 50_000;
/// Refusals of one edge that are listed: it may refuse a thousand objects for one reason, and all edges of a node travel in one
/// message.
const REFUSALS_MAX: usize = 32;
/// Those of them that are listed with all their texts.
const REFUSAL_TEXTS_MAX: usize = 8;
/// Pause between rounds of forgetting.
pub(super) const FORGET_EVERY: Duration = Duration::from_secs(60);

/// Edges by id: hashed, since each is looked up whenever it gets a version and whenever it says something.
#[derive(Debug, Default)]
pub(super) struct Registry {
    edges: HashMap<String, Entry>,
    refused: Refused,
    sessions: u64,
}

#[derive(Debug, Default)]
struct Entry {
    /// The stream that may change the entry: an edge that reconnects takes it over.
    session: u64,
    /// Cancelled when another stream takes over.
    replaced: CancellationToken,
    edge: PeerEdge,
    /// What the edge runs, as it said.
    active: Option<Position>,
    /// A version that it cannot use at all; nothing after it was used yet.
    unusable: Option<Position>,
    /// Epoch of what is published for the edge.
    epoch: u64,
    /// Present while the edge is connected and answers questions.
    line: Option<Line>,
    processes: Processes,
}

impl Entry {
    /// Lists what the edge runs and what it cannot. A revision of an older epoch says nothing, since they have begun anew: it
    /// counts as none.
    fn show_positions(&mut self) {
        let epoch = self.epoch;
        let revision = |position: Position| match position.epoch >= epoch {
            true => position.revision,
            false => 0,
        };
        if let Some(active) = self.active {
            self.edge.active_revision = revision(active);
            self.edge.active_root = Bytes::copy_from_slice(&active.root);
        }
        self.edge.unusable_revision = self.unusable.map_or(0, revision);
    }

    /// Notes what the edge said of whole versions.
    fn judge(&mut self, report: &Report) {
        let used = match report {
            Report::Alive { active, .. } => {
                self.active = active.or(self.active);
                *active
            }
            Report::Active(active) => {
                self.active = Some(*active);
                Some(*active)
            }
            Report::Nacked { position, .. } => Some(*position),
            Report::Refused { position, code, .. } => {
                // What has diverged is sent again in another way.
                if code != AlarmCode::Diverged.as_str() {
                    self.unusable = position.or(self.unusable);
                }
                None
            }
        };
        let is_over = |unusable: &Position| used.is_some_and(|used| !used.is_before(unusable));
        if self.unusable.as_ref().is_some_and(is_over) {
            self.unusable = None;
        }
        self.show_positions();
    }
}

impl Registry {
    /// Lists an edge as connected, and tells its earlier stream to end; what it reported there stays. The token is
    /// cancelled when this one has to end in turn.
    pub(super) fn connect(
        &mut self,
        hello: &ValidHello,
        view_id: &str,
        line: Line,
        now_ms: u64,
    ) -> (u64, CancellationToken) {
        self.sessions += 1;
        let session = self.sessions;
        let entry = self.entry_or_new(&hello.edge_id);
        let replaced = CancellationToken::new();
        std::mem::replace(&mut entry.replaced, replaced.clone()).cancel();
        entry.session = session;
        // It is sent once more, perhaps to a newer program.
        entry.unusable = None;
        entry.show_positions();
        entry.line = hello.answers.then_some(line);
        let edge = &mut entry.edge;
        edge.edge_id.clone_from(&hello.edge_id);
        edge.environment.clone_from(&hello.environment);
        edge.region.clone_from(&hello.region);
        edge.tags.clone_from(&hello.tags);
        edge.version.clone_from(&hello.version);
        view_id.clone_into(&mut edge.view_id);
        edge.connected = true;
        edge.connected_since_ms = now_ms;
        edge.last_seen_ms = now_ms;
        edge.addresses = hello.addresses.iter().cloned().collect();
        edge.relay.clear();
        edge.trusts_all_clients = hello.trusts_all_clients;
        edge.boot_id.clone_from(&hello.boot_id);
        if entry.processes.connect(&hello.boot_id) {
            edge.duplicate_seen_ms = now_ms;
        }
        if std::mem::take(&mut edge.rejected) {
            last_refusal::clear(edge);
        }
        (session, replaced)
    }

    /// Lists an edge whose `Hello` was rejected. A connected edge of the same id stays listed as it is.
    pub(super) fn reject(&mut self, rejected: PeerEdge, reason: String, now_ms: u64) {
        let edge = &mut self.entry_or_new(&rejected.edge_id).edge;
        if edge.connected {
            return;
        }
        edge.edge_id = rejected.edge_id;
        edge.environment = rejected.environment;
        edge.region = rejected.region;
        edge.tags = rejected.tags;
        edge.version = rejected.version;
        edge.rejected = true;
        edge.last_seen_ms = now_ms;
        last_refusal::set(edge, reason, 0, now_ms);
    }

    fn entry_or_new(&mut self, edge_id: &str) -> &mut Entry {
        if !self.edges.contains_key(edge_id) && self.edges.len() >= EDGES_MAX {
            self.make_room();
        }
        self.edges.entry(edge_id.to_owned()).or_default()
    }

    pub(super) fn report(&mut self, edge_id: &str, session: u64, report: &Report, now_ms: u64) {
        let entry = self.edges.get_mut(edge_id);
        let Some(entry) = entry.filter(|entry| entry.session == session) else {
            return;
        };
        entry.judge(report);
        let edge = &mut entry.edge;
        edge.last_seen_ms = now_ms;
        match report {
            Report::Alive {
                alarms,
                is_cache_stale,
                ..
            } => {
                edge.cache_stale = *is_cache_stale;
                edge.alarms = alarms.iter().cloned().collect::<HashMap<_, _>>();
            }
            Report::Active(_) | Report::Refused { .. } => {}
            Report::Nacked { position, objects } => {
                edge.refused = self.refused.share(objects);
                edge.nacks = objects
                    .iter()
                    .take(REFUSALS_MAX)
                    .enumerate()
                    .map(|(place, object)| {
                        nack(object, position.revision, place < REFUSAL_TEXTS_MAX)
                    })
                    .collect();
            }
        }
        last_refusal::update(edge, report, now_ms);
    }

    pub(super) fn through(&mut self, edge_id: &str, session: u64, relay: &str) {
        if let Some(entry) = self.entry(edge_id, session) {
            relay.clone_into(&mut entry.edge.relay);
        }
    }

    pub(super) fn published(&mut self, edge_id: &str, session: u64, position: &Position) {
        if let Some(entry) = self.entry(edge_id, session) {
            entry.edge.published_revision = position.revision;
            if entry.epoch != position.epoch {
                entry.epoch = position.epoch;
                entry.show_positions();
            }
        }
    }

    pub(super) fn disconnect(&mut self, edge_id: &str, session: u64, now_ms: u64) {
        if let Some(entry) = self.entry(edge_id, session) {
            entry.edge.connected = false;
            entry.edge.last_seen_ms = now_ms;
            entry.line = None;
        }
    }

    /// The way to ask an edge.
    pub(super) fn line(&self, edge_id: &str) -> Result<Line, AskError> {
        let entry = self.edges.get(edge_id).filter(|entry| entry.edge.connected);
        let entry = entry.ok_or(AskError::NotConnected)?;
        entry.line.clone().ok_or(AskError::Unsupported)
    }

    /// Drops edges that are gone for long; true if there were any.
    pub(super) fn forget(&mut self, now_ms: u64) -> bool {
        let before = self.edges.len();
        self.edges.retain(|_, entry| {
            entry.edge.connected || now_ms.saturating_sub(entry.edge.last_seen_ms) < KEEP_MS
        });
        self.refused.forget_unused();
        self.edges.len() != before
    }

    pub(super) fn list(&self) -> Vec<PeerEdge> {
        self.edges
            .values()
            .map(|entry| entry.edge.clone())
            .collect()
    }

    /// Picks something of the edges of all nodes, where there is something to pick. Of an edge that several nodes know, only
    /// the entry counts that [`merge`] would keep.
    pub(super) fn pick<T>(
        &self,
        elsewhere: &Merged,
        pick: impl Fn(&PeerEdge) -> Option<T>,
    ) -> Vec<T> {
        let own = self.edges.values().filter_map(|Entry { edge, .. }| {
            let picked = pick(edge)?;
            let other = elsewhere.get(&edge.edge_id);
            let is_kept = other.is_none_or(|(_, other)| rank(other) <= rank(edge));
            is_kept.then_some(picked)
        });
        let others = elsewhere.values().filter_map(|(_, edge)| {
            let picked = pick(edge)?;
            let own = self.edges.get(&edge.edge_id);
            let is_kept = own.is_none_or(|own| rank(&own.edge) < rank(edge));
            is_kept.then_some(picked)
        });
        own.chain(others).collect()
    }

    fn entry(&mut self, edge_id: &str, session: u64) -> Option<&mut Entry> {
        let entry = self.edges.get_mut(edge_id);
        entry.filter(|entry| entry.session == session)
    }

    fn make_room(&mut self) {
        let longest_gone = self
            .edges
            .iter()
            .filter(|(_, entry)| !entry.edge.connected)
            .min_by_key(|(_, entry)| entry.edge.last_seen_ms)
            .map(|(id, _)| id.clone());
        if let Some(id) = longest_gone {
            self.edges.remove(&id);
        }
    }
}

fn nack(object: &RefusedObject, revision: u64, with_texts: bool) -> PeerNack {
    let text = |text: &String| {
        if with_texts {
            text.clone()
        } else {
            String::new()
        }
    };
    PeerNack {
        kind: object.kind.clone(),
        id: object.id.clone(),
        object_hash: Bytes::copy_from_slice(&object.object_hash),
        code: object.code.clone(),
        path: text(&object.path),
        message: text(&object.message),
        revision,
    }
}

/// Edges by id, with the node of each.
pub(super) type Merged = BTreeMap<String, (u64, PeerEdge)>;

/// Keeps one entry per edge: a connected one if there is any, else the one seen last.
pub(super) fn merge(edges: impl IntoIterator<Item = (u64, PeerEdge)>) -> Merged {
    let mut merged = Merged::new();
    for (node, mut edge) in edges {
        let mut known = merged.get_mut(&edge.edge_id);
        if let Some((_, known)) = &mut known {
            let seen_ms = duplicate::seen_ms(known, &edge);
            (known.duplicate_seen_ms, edge.duplicate_seen_ms) = (seen_ms, seen_ms);
        }
        if known.is_none_or(|(_, known)| rank(&edge) > rank(known)) {
            merged.insert(edge.edge_id.clone(), (node, edge));
        }
    }
    merged
}

/// What is known best of an edge has the highest one.
fn rank(edge: &PeerEdge) -> (bool, u64) {
    (edge.connected, edge.last_seen_ms)
}

#[cfg(test)]
mod tests {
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
}
