//! The Kafka clusters that the edges of an API have reported, for the edges that start without a history of their own.

use serde::{Deserialize, Serialize};

/// Further clusters of an API are not remembered.
const CLUSTERS_MAX: usize = 1000;
/// The time that all edges of a region get to follow a switch. Clusters that are in use together for longer both stay.
const TRANSITION_MS: u64 = 60 * 60 * 1000;

/// A cluster that edges of one tenant use in one region. DNS or a secret can give each region its own.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct KnownCluster {
    /// Empty for the edges without one.
    pub tenant: String,
    /// Empty for the edges without one.
    pub region: String,
    /// The ID that its brokers report.
    pub id: String,
    /// When an edge last saw it replace another cluster, in Unix milliseconds.
    pub changed_ms: Option<u64>,
    /// Whether a transactional producer without a tag may be of that other cluster.
    pub fences_untagged: bool,
}

/// The clusters of one API.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownClusters(Vec<KnownCluster>);

impl KnownCluster {
    fn is_beside(&self, other: &Self) -> bool {
        self.tenant == other.tenant && self.region == other.region
    }
}

impl KnownClusters {
    /// Returns those of all tenants and regions.
    #[must_use]
    pub fn all(&self) -> &[KnownCluster] {
        &self.0
    }

    /// Returns the cluster that the clients of a new edge have last used, if that edge finds the cluster `id`. A new
    /// region or tenant shares the history of those that use the same cluster.
    #[must_use]
    pub fn last_used(&self, tenant: &str, region: &str, id: &str) -> Option<&KnownCluster> {
        let is_own = |cluster: &KnownCluster| cluster.tenant == tenant && cluster.region == region;
        self.0
            .iter()
            .filter(|cluster| is_own(cluster) || cluster.id == id)
            .max_by_key(|cluster| (is_own(cluster), cluster.id == id, cluster.changed_ms))
    }

    /// Adds an edge's report. Only edges decide what is a switch, so their disagreement is none.
    pub fn add(&mut self, report: &KnownCluster) {
        let is_same = |cluster: &KnownCluster| cluster.is_beside(report) && cluster.id == report.id;
        if let Some(known) = self.0.iter_mut().find(|cluster| is_same(cluster)) {
            if report.changed_ms > known.changed_ms {
                known.clone_from(report);
            }
        } else if self.0.len() < CLUSTERS_MAX {
            // An edge does not report a switch that it has learnt from here, but its successors need it too.
            let shared = self.last_used(&report.tenant, &report.region, &report.id);
            let shared = shared.filter(|cluster| {
                cluster.id == report.id && cluster.changed_ms > report.changed_ms
            });
            let latest = shared.unwrap_or(report);
            self.0.push(KnownCluster {
                changed_ms: latest.changed_ms,
                fences_untagged: latest.fences_untagged,
                ..report.clone()
            });
        }
    }

    /// Takes the reports of all edges, and forgets the clusters that a switch has left. A return is then a switch again.
    pub fn remove_replaced(&mut self, reports: &[KnownCluster], now_ms: u64) {
        let is_recent = |time_ms: u64| now_ms.saturating_sub(time_ms) < TRANSITION_MS;
        self.0.retain(|known| {
            let nearby = || reports.iter().filter(|report| report.is_beside(known));
            nearby().any(|report| report.id == known.id)
                || !nearby().any(|report| report.changed_ms.is_some_and(is_recent))
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(region: &str, id: &str, changed_ms: Option<u64>) -> KnownCluster {
        KnownCluster {
            region: region.to_owned(),
            id: id.to_owned(),
            changed_ms,
            ..KnownCluster::default()
        }
    }

    #[test]
    fn edges_that_always_disagree_change_nothing_when_they_restart() {
        let all = [report("eu", "a", None), report("eu", "b", Some(0))];
        let mut known = KnownClusters(all.to_vec());
        for reports in [
            &all[..],
            &all[..1],
            &all[1..],
            &[report("eu", "b", None)][..],
        ] {
            reports.iter().for_each(|report| known.add(report));
            known.remove_replaced(reports, TRANSITION_MS);
            assert_eq!(known.all(), all);
        }
        assert_eq!(known.last_used("", "eu", "a"), Some(&all[0]));
    }

    #[test]
    fn a_switch_concerns_only_its_tenant_and_region() {
        let reports = [report("eu", "b", Some(5)), report("us", "b", None)];
        let mut known = KnownClusters(vec![report("eu", "a", None), report("us", "b", None)]);
        reports.iter().for_each(|report| known.add(report));
        known.remove_replaced(&reports, 6);
        assert_eq!(known.last_used("", "eu", "a"), Some(&reports[0]));
        assert_eq!(known.last_used("", "us", "b"), Some(&reports[1]));
        assert_eq!(known.last_used("", "asia", "b"), Some(&reports[0]));
        assert_eq!(known.last_used("", "asia", "c"), None);
        assert_eq!(known.last_used("other", "eu", "a"), None);
    }
}
