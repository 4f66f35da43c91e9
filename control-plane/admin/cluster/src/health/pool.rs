//! The sum of what equal edges have reported, so that judging an API does not visit each edge.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use tidegate_control_distribution::edges::{QueryError, listed_rejections};
use tidegate_model::{ObjectKind, SECRET_UNAVAILABLE, TagSelector, certificate::CERTIFICATE_KIND};
use tidegate_proto::{
    raft::v1::PeerEdge,
    report::v1::{HealthReport, RecentTraffic, api_fault::Kind},
};
use tidegate_sync::limits::shorten;
use tidegate_wire::analytics::recent_traffic;

use super::kafka_clusters::ClusterCounts;

/// How long an edge that has left is expected back.
const RETURN_MS: u64 = 5 * 60 * 1000;
/// An edge that does not respond, and has sent no heartbeat for this long, is lost even if its stream is still open.
const SILENCE_MS_MAX: u64 = 15_000;

/// The pools of an environment, by region and sharding tags.
pub(super) type Pools = BTreeMap<String, BTreeMap<TagSelector, Pool>>;

/// The edges with one region and one view.
#[derive(Default)]
pub(super) struct Pool {
    /// The edges that are connected, or that may be.
    pub present: usize,
    /// Those of them that serve no API.
    pub withheld: usize,
    /// When the newest of them has connected.
    pub joined_ms: u64,
    pub absent: Vec<AbsentEdge>,
    /// Why data is missing, for the edge whose ID sorts first.
    pub gap: Option<String>,
    /// The oldest active revision of the edges that have not activated their view yet.
    pub lagging_at: Option<u64>,
    /// The same for the edges that reject their whole view.
    pub stuck_at: Option<u64>,
    /// The ends of the expiring certificates that only edges can read, by their file or secret.
    pub expiries: BTreeMap<String, u64>,
    pub rejected_certificates: BTreeSet<String>,
    pub apis: HashMap<String, Observed>,
    /// The number of APIs in all reports together.
    pub entries: usize,
}

pub(super) struct AbsentEdge {
    pub id: String,
    pub last_seen_ms: u64,
    pub is_recent: bool,
    pub was_stopped: bool,
}

/// One API in a pool.
#[derive(Default)]
pub(super) struct Observed {
    pub traffic: RecentTraffic,
    /// For each kind of fault, the messages of one edge: those that sort first, so that the order of responses does not matter.
    pub faults: BTreeMap<Kind, Vec<String>>,
    /// The number of edges that serve no version of it.
    pub unserved: usize,
    /// The number of edges that have no listener for its protocol.
    pub without_listener: usize,
    pub clusters: ClusterCounts,
}

impl Observed {
    fn add_faults(&mut self, kind: Kind, messages: Vec<String>) {
        if self.faults.get(&kind).is_none_or(|known| messages < *known) {
            self.faults.insert(kind, messages);
        }
    }
}

impl Pool {
    /// Returns the number of present edges that have a listener for an API.
    pub(super) fn listening(&self, api: &str) -> usize {
        let others = self
            .apis
            .get(api)
            .map_or(0, |observed| observed.without_listener);
        self.present.saturating_sub(others)
    }

    /// Whether it has an edge for an API, or may have lost one.
    pub(super) fn is_meant_for(&self, api: &str) -> bool {
        self.listening(api) > 0
            || self
                .absent
                .iter()
                .any(|edge| self.present == 0 || edge.is_recent)
    }

    /// Adds an edge with its response.
    pub(super) fn add(
        &mut self,
        edge: &PeerEdge,
        report: Result<HealthReport, QueryError>,
        now_ms: u64,
    ) {
        let silence_ms = now_ms.saturating_sub(edge.last_seen_ms);
        let is_recent = silence_ms < RETURN_MS;
        let is_present = if edge.connected {
            silence_ms < SILENCE_MS_MAX
                || !matches!(report, Err(QueryError::Timeout | QueryError::Busy))
        } else {
            // It is the node that has restarted.
            edge.restored && is_recent && !edge.stopping
        };
        if !is_present {
            if is_recent || !edge.stopping {
                self.absent.push(AbsentEdge {
                    id: edge.edge_id.clone(),
                    last_seen_ms: edge.last_seen_ms,
                    is_recent,
                    was_stopped: edge.stopping,
                });
            }
            return;
        }
        self.add_listing(edge);
        match report {
            Ok(report) => self.add_report(edge, report),
            Err(error) => {
                self.add_gap(edge, &format!("has not reported, because {error}"));
                self.add_listed_rejections(edge);
            }
        }
        // Counted traffic is more recent than the five minutes of a heartbeat.
        for shed in &edge.shedding {
            let traffic = &mut self.apis.entry(shed.api_id.clone()).or_default().traffic;
            if traffic.total == 0 {
                traffic.shed = traffic.shed.saturating_add(shed.count);
                traffic.shed_cause = format!("the API has used up its share of {}", shed.resource);
            }
        }
    }

    fn add_listing(&mut self, edge: &PeerEdge) {
        self.present += 1;
        self.joined_ms = self.joined_ms.max(edge.connected_since_ms);
        if edge.active_revision < edge.published_revision {
            let oldest = match edge.unusable_revision {
                0 => &mut self.lagging_at,
                _ => &mut self.stuck_at,
            };
            *oldest = Some(oldest.unwrap_or(u64::MAX).min(edge.active_revision));
        }
        if let Some(expiring) = &edge.expiring_certificate {
            let ends_ms = self
                .expiries
                .entry(expiring.source.clone())
                .or_insert(u64::MAX);
            *ends_ms = expiring.ends_ms.min(*ends_ms);
        }
        let rejected = listed_rejections(edge).filter(|nack| nack.kind == CERTIFICATE_KIND);
        self.rejected_certificates
            .extend(rejected.map(|nack| nack.id.clone()));
    }

    fn add_report(&mut self, edge: &PeerEdge, report: HealthReport) {
        if report.is_withheld {
            self.withheld += 1;
            return;
        }
        self.entries += report.apis.len();
        if report.omitted > 0 {
            self.add_gap(edge, "has more APIs than fit in its report");
        }
        for api in report.apis {
            let observed = self.apis.entry(api.api_id).or_default();
            recent_traffic::add(&mut observed.traffic, &api.traffic.unwrap_or_default());
            observed.without_listener += usize::from(api.has_no_listener);
            if let Some(cluster) = &api.cluster
                && !api.has_no_listener
            {
                observed.clusters.add(edge, cluster);
            }
            observed.unserved +=
                usize::from(!api.has_no_listener && api.faults.iter().any(|fault| fault.is_fatal));
            for fault in &api.faults {
                let alike = api.faults.iter().filter(|other| other.kind == fault.kind);
                observed.add_faults(
                    fault.kind(),
                    alike.map(|fault| shorten(&fault.message)).collect(),
                );
            }
        }
    }

    /// Adds what an edge says without a query.
    fn add_listed_rejections(&mut self, edge: &PeerEdge) {
        for nack in listed_rejections(edge).filter(|nack| nack.kind == ObjectKind::Api.as_str()) {
            let kind = match nack.code.as_str() {
                SECRET_UNAVAILABLE => Kind::Secret,
                _ => Kind::Rejected,
            };
            let observed = self.apis.entry(nack.id.clone()).or_default();
            observed.add_faults(kind, vec![nack.message.clone()]);
        }
    }

    fn add_gap(&mut self, edge: &PeerEdge, problem: &str) {
        let gap = format!("the edge {} {problem}", edge.edge_id);
        self.gap = self.gap.take().into_iter().chain([gap]).min();
    }
}
