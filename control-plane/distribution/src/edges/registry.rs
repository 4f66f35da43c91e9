//! The table of edges. It does no I/O and takes the time as an argument.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use bytes::Bytes;
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_sync::{
    edge::{AlarmCode, Position},
    node::{Report, ValidHello},
};
use tokio_util::sync::CancellationToken;

use super::{
    duplicate::{self, BootHistory},
    last_rejection, object_status,
    query_channel::{QueryChannel, QueryError},
    rejected_objects::RejectedSets,
};

/// How long a disconnected edge stays listed: a day, so that an overnight outage is noticed.
pub const RETENTION_MS: u64 = 24 * 60 * 60 * 1000;
/// Maximum number of listed edges. The longest-disconnected ones are evicted first.
const EDGES_MAX: usize = 50_000;
/// Interval between pruning rounds.
pub(super) const PRUNE_INTERVAL: Duration = Duration::from_secs(60);

/// Edges by ID, in a hash map because each is looked up for every version and every report.
#[derive(Debug, Default)]
pub(super) struct Registry {
    edges: HashMap<String, Entry>,
    rejected_sets: RejectedSets,
    sessions: u64,
}

#[derive(Debug, Default)]
struct Entry {
    /// The stream that owns the entry. A reconnecting edge takes it over.
    session: u64,
    /// Cancelled when another stream takes over.
    replaced: CancellationToken,
    edge: PeerEdge,
    /// The version that the edge reported as active.
    active: Option<Position>,
    /// A version that the edge rejected entirely, unless it has since used a later one.
    unusable: Option<Position>,
    /// Epoch of the version published for the edge.
    epoch: u64,
    /// Set while the edge is connected and supports queries.
    query_channel: Option<QueryChannel>,
    boots: BootHistory,
}

impl Entry {
    /// Updates the listed active and unusable revisions. Revisions restart in each epoch, so one
    /// from an older epoch counts as none.
    fn update_revisions(&mut self) {
        let epoch = self.epoch;
        let revision = |position: Position| {
            if position.epoch >= epoch {
                position.revision
            } else {
                0
            }
        };
        if let Some(active) = self.active {
            self.edge.active_revision = revision(active);
            self.edge.active_root = Bytes::copy_from_slice(&active.root);
        }
        self.edge.unusable_revision = self.unusable.map_or(0, revision);
    }

    /// Records the active and unusable versions from a report.
    fn record_versions(&mut self, report: &Report) {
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
            Report::Rejected { position, code, .. } => {
                // A diverged version is resent in another way.
                if code != AlarmCode::Diverged.as_str() {
                    self.unusable = position.or(self.unusable);
                }
                None
            }
        };
        let is_superseded =
            |unusable: &Position| used.is_some_and(|used| !used.is_before(unusable));
        if self.unusable.as_ref().is_some_and(is_superseded) {
            self.unusable = None;
        }
        self.update_revisions();
    }
}

impl Registry {
    /// Registers an edge as connected and cancels its previous stream, keeping what that reported.
    /// The returned token is cancelled when this stream is replaced in turn.
    pub(super) fn connect(
        &mut self,
        hello: &ValidHello,
        view_id: &str,
        query_channel: QueryChannel,
        now_ms: u64,
    ) -> (u64, CancellationToken) {
        self.sessions += 1;
        let session = self.sessions;
        let entry = self.entry_or_new(&hello.edge_id);
        let replaced = CancellationToken::new();
        std::mem::replace(&mut entry.replaced, replaced.clone()).cancel();
        entry.session = session;
        // The version is sent again, perhaps to an upgraded edge.
        entry.unusable = None;
        entry.update_revisions();
        entry.query_channel = hello.supports_queries.then_some(query_channel);
        let edge = &mut entry.edge;
        edge.edge_id.clone_from(&hello.edge_id);
        edge.environment.clone_from(&hello.environment);
        edge.region.clone_from(&hello.region);
        edge.tags.clone_from(&hello.tags);
        edge.untagged_only = hello.untagged_only;
        edge.version.clone_from(&hello.version);
        view_id.clone_into(&mut edge.view_id);
        edge.connected = true;
        edge.connected_since_ms = now_ms;
        edge.last_seen_ms = now_ms;
        edge.addresses = hello.addresses.iter().cloned().collect();
        edge.relay.clear();
        edge.trusts_all_clients = hello.trusts_all_clients;
        edge.lacks_geoip_database = hello.lacks_geoip_database;
        edge.shares_counters = hello.shares_counters;
        edge.unsafe_settings = hello
            .unsafe_settings
            .iter()
            .copied()
            .map(i32::from)
            .collect();
        edge.servers.clone_from(&hello.servers);
        edge.tenant.clone_from(&hello.tenant);
        if std::mem::take(&mut edge.restored) {
            // It may be of an earlier epoch.
            edge.active_revision = 0;
        }
        edge.stopping = false;
        edge.boot_id.clone_from(&hello.boot_id);
        if entry.boots.connect(&hello.boot_id) {
            edge.duplicate_seen_ms = now_ms;
        }
        if std::mem::take(&mut edge.rejected) {
            last_rejection::clear(edge);
        }
        (session, replaced)
    }

    /// Lists an edge whose `Hello` was rejected. A connected edge of the same ID stays listed as it
    /// is.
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
        last_rejection::set(edge, reason, 0, now_ms);
    }

    /// Lists an edge whose renewal was rejected, with what is still known of it.
    pub(super) fn reject_identity(&mut self, edge_id: &str, reason: Option<String>, now_ms: u64) {
        let known = PeerEdge {
            edge_id: edge_id.to_owned(),
            ..self.entry_or_new(edge_id).edge.clone()
        };
        self.reject(known, reason.unwrap_or_default(), now_ms);
    }

    /// Records that a replaced edge still runs. That is no sign of life of its successor, whose name it may take back.
    pub(super) fn mark_duplicate(&mut self, edge_id: &str, now_ms: u64) {
        let edge = &mut self.entry_or_new(edge_id).edge;
        if edge.edge_id.is_empty() {
            edge_id.clone_into(&mut edge.edge_id);
            // As after a restart, this node does not know when the successor was last connected.
            edge.restored = true;
        }
        edge.duplicate_seen_ms = now_ms;
    }

    fn entry_or_new(&mut self, edge_id: &str) -> &mut Entry {
        if !self.edges.contains_key(edge_id) && self.edges.len() >= EDGES_MAX {
            self.evict_one();
        }
        self.edges.entry(edge_id.to_owned()).or_default()
    }

    pub(super) fn report(&mut self, edge_id: &str, session: u64, report: &Report, now_ms: u64) {
        let entry = self.edges.get_mut(edge_id);
        let Some(entry) = entry.filter(|entry| entry.session == session) else {
            return;
        };
        entry.record_versions(report);
        let edge = &mut entry.edge;
        edge.last_seen_ms = now_ms;
        match report {
            Report::Alive {
                alarms,
                is_cache_stale,
                key_version,
                is_stopping,
                expiring_certificate,
                shedding,
                ..
            } => {
                edge.expiring_certificate.clone_from(expiring_certificate);
                edge.shedding.clone_from(shedding);
                edge.cache_stale = *is_cache_stale;
                edge.key_version = *key_version;
                edge.stopping = *is_stopping;
                edge.alarms = alarms.iter().cloned().collect::<HashMap<_, _>>();
            }
            Report::Active(_) | Report::Rejected { .. } => {}
            Report::Nacked { position, objects } => {
                edge.refused = self.rejected_sets.intern(objects);
                edge.nacks = object_status::list(objects, position.revision);
            }
        }
        last_rejection::update(edge, report, now_ms);
    }

    pub(super) fn set_relay(&mut self, edge_id: &str, session: u64, relay: &str) {
        if let Some(entry) = self.entry(edge_id, session) {
            relay.clone_into(&mut entry.edge.relay);
        }
    }

    pub(super) fn published(&mut self, edge_id: &str, session: u64, position: &Position) {
        if let Some(entry) = self.entry(edge_id, session) {
            entry.edge.published_revision = position.revision;
            if entry.epoch != position.epoch {
                entry.epoch = position.epoch;
                entry.update_revisions();
            }
        }
    }

    pub(super) fn disconnect(&mut self, edge_id: &str, session: u64, now_ms: u64) {
        if let Some(entry) = self.entry(edge_id, session) {
            entry.edge.connected = false;
            entry.edge.last_seen_ms = now_ms;
            entry.query_channel = None;
        }
    }

    /// Returns the query channel of an edge.
    pub(super) fn query_channel(&self, edge_id: &str) -> Result<QueryChannel, QueryError> {
        let entry = self.edges.get(edge_id).filter(|entry| entry.edge.connected);
        let entry = entry.ok_or(QueryError::NotConnected)?;
        entry.query_channel.clone().ok_or(QueryError::Unsupported)
    }

    /// Drops long-disconnected edges; returns whether there were any.
    pub(super) fn prune(&mut self, now_ms: u64) -> bool {
        let before = self.edges.len();
        self.edges.retain(|_, entry| {
            entry.edge.connected || now_ms.saturating_sub(entry.edge.last_seen_ms) < RETENTION_MS
        });
        self.rejected_sets.prune_unused();
        self.edges.len() != before
    }

    /// Returns the edges as the next process lists them until they connect to it. Rejected ones try again by themselves.
    pub(super) fn to_restore(&self, now_ms: u64) -> Vec<PeerEdge> {
        let edges = self
            .edges
            .values()
            .map(|entry| &entry.edge)
            .filter(|edge| !edge.rejected);
        let restored = edges.map(|edge| PeerEdge {
            edge_id: edge.edge_id.clone(),
            environment: edge.environment.clone(),
            region: edge.region.clone(),
            tags: edge.tags.clone(),
            untagged_only: edge.untagged_only,
            tenant: edge.tenant.clone(),
            version: edge.version.clone(),
            view_id: edge.view_id.clone(),
            relay: edge.relay.clone(),
            last_seen_ms: if edge.connected {
                now_ms
            } else {
                edge.last_seen_ms
            },
            active_revision: edge.active_revision,
            shares_counters: edge.shares_counters,
            stopping: edge.stopping,
            restored: true,
            ..PeerEdge::default()
        });
        restored.collect()
    }

    /// Returns a table with the edges of [`Self::to_restore`].
    pub(super) fn restore(edges: Vec<PeerEdge>) -> Self {
        let entries = edges.into_iter().take(EDGES_MAX).map(|edge| {
            (
                edge.edge_id.clone(),
                Entry {
                    edge,
                    ..Entry::default()
                },
            )
        });
        Self {
            edges: entries.collect(),
            ..Self::default()
        }
    }

    pub(super) fn list(&self) -> Vec<PeerEdge> {
        self.edges
            .values()
            .map(|entry| entry.edge.clone())
            .collect()
    }

    /// Applies `select` to local and remote edges. For an edge known to several nodes, only the
    /// entry that [`merge`] would keep counts.
    pub(super) fn filter_map<T>(
        &self,
        remote: &Merged,
        select: impl Fn(&PeerEdge) -> Option<T>,
    ) -> Vec<T> {
        let own = self.edges.values().filter_map(|Entry { edge, .. }| {
            let selected = select(edge)?;
            let other = remote.get(&edge.edge_id);
            let is_kept = other.is_none_or(|(_, other)| rank(other) <= rank(edge));
            is_kept.then_some(selected)
        });
        let others = remote.values().filter_map(|(_, edge)| {
            let selected = select(edge)?;
            let own = self.edges.get(&edge.edge_id);
            let is_kept = own.is_none_or(|own| rank(&own.edge) < rank(edge));
            is_kept.then_some(selected)
        });
        own.chain(others).collect()
    }

    fn entry(&mut self, edge_id: &str, session: u64) -> Option<&mut Entry> {
        let entry = self.edges.get_mut(edge_id);
        entry.filter(|entry| entry.session == session)
    }

    fn evict_one(&mut self) {
        let oldest = self
            .edges
            .iter()
            .filter(|(_, entry)| !entry.edge.connected)
            .min_by_key(|(_, entry)| entry.edge.last_seen_ms)
            .map(|(id, _)| id.clone());
        if let Some(id) = oldest {
            self.edges.remove(&id);
        }
    }
}

/// Edges by ID, each with its node.
pub(super) type Merged = BTreeMap<String, (u64, PeerEdge)>;

/// Keeps one entry per edge: a connected one if any, or else the most recently seen.
pub(super) fn merge(edges: impl IntoIterator<Item = (u64, PeerEdge)>) -> Merged {
    let mut merged = Merged::new();
    for (node, mut edge) in edges {
        let mut existing = merged.get_mut(&edge.edge_id);
        if let Some((_, existing)) = &mut existing {
            let seen_ms = duplicate::seen_ms(existing, &edge);
            (existing.duplicate_seen_ms, edge.duplicate_seen_ms) = (seen_ms, seen_ms);
        }
        if existing.is_none_or(|(_, existing)| rank(&edge) > rank(existing)) {
            merged.insert(edge.edge_id.clone(), (node, edge));
        }
    }
    merged
}

/// Ranks the entries of one edge; the highest is the most authoritative.
fn rank(edge: &PeerEdge) -> (bool, u64) {
    (edge.connected, edge.last_seen_ms)
}
