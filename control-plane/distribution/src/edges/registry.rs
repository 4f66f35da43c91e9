//! The table of edges: pure bookkeeping with the time as an argument.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use tidegate_proto::raft::v1::{PeerEdge, PeerNack};
use tidegate_sync::{
    edge::{AlarmCode, Position},
    node::{RefusedObject, Report, ValidHello},
};
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::{
    directory::EdgeDirectory,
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

/// Keeps an edge listed as connected; dropping it ends that.
#[derive(Debug)]
pub(crate) struct Connected {
    directory: Arc<EdgeDirectory>,
    edge_id: String,
    session: u64,
    replaced: CancellationToken,
}

impl Connected {
    pub(super) fn new(
        directory: Arc<EdgeDirectory>,
        edge_id: String,
        session: u64,
        replaced: CancellationToken,
    ) -> Self {
        Self {
            directory,
            edge_id,
            session,
            replaced,
        }
    }

    /// Resolves when the edge has opened another stream to this node, with what it is told on this one before that ends.
    pub(crate) fn replaced(&self) -> impl Future<Output = Status> + Send + use<> {
        let replaced = self.replaced.clone();
        async move {
            replaced.cancelled().await;
            Status::aborted("the edge has opened another stream")
        }
    }

    /// Notes what the edge said.
    pub(crate) fn report(&self, report: &Report) {
        self.directory.report(&self.edge_id, self.session, report);
    }

    /// Notes which relay the edge follows through.
    pub(crate) fn through(&self, relay: &str) {
        let mut registry = self.directory.registry.lock();
        registry.through(&self.edge_id, self.session, relay);
    }

    /// Notes the newest published version of the edge's view.
    pub(crate) fn published(&self, position: &Position) {
        self.directory
            .published(&self.edge_id, self.session, position);
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.directory.disconnect(&self.edge_id, self.session);
    }
}

#[cfg(test)]
#[path = "registry_tests.rs"]
mod tests;
