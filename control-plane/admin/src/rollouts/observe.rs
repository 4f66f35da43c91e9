//! Reads rollouts, finds their edges, and asks those for their traffic.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use futures::{StreamExt as _, stream};
use tidegate_control_distribution::{
    edges::EdgeDirectory,
    rollouts::{Presence, Rollout, RolloutEdge, sample},
};
use tidegate_model::tags::TagSelector;
use tidegate_proto::{
    raft::v1::PeerEdge,
    report::v1::RolloutCounts,
    sync::v1::{RolloutsAsk, answer, ask},
};
use tidegate_state::{Resource, StateReader, query};
use tidegate_sync::waves::{CANDIDATE_KIND, EdgeLabels, WAVES_KIND};
use tokio::time::Instant;

use crate::{AdminError, edges::is_revoked, entitlement::Entitlement, page};

/// Time for all queries of one round.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
const QUERIES_MAX: usize = 64;
/// See [`RolloutsAsk`].
const APIS_PER_QUERY_MAX: usize = 100;

/// The newest rollout of an API, with what selects and evaluates its edges.
#[derive(Debug)]
pub(super) struct Observed {
    pub environment: String,
    pub api_id: String,
    pub stored: Resource<Rollout>,
    /// Those of the old and the new version.
    entitlements: Vec<Entitlement>,
    /// Empty once it is completed or rolled back.
    candidate_hash: bytes::Bytes,
    /// The revision of its last change that edges receive.
    revision: u64,
    /// Whether the cluster has entered a new epoch since its last change.
    pub is_from_earlier_epoch: bool,
    /// Filled by [`EdgeList::assign`].
    pub edges: Vec<RolloutEdge>,
}

impl Observed {
    pub(super) fn read(
        state: &dyn StateReader,
        environment: &str,
        api_id: &str,
    ) -> Result<Option<Self>, AdminError> {
        let Some(stored) = Rollout::read(state, environment, api_id)? else {
            return Ok(None);
        };
        let live = |kind| query::live(state, environment, kind, api_id);
        let (old, candidate, waves) = (live("api")?, live(CANDIDATE_KIND)?, live(WAVES_KIND)?);
        let newest = waves.as_ref().or(candidate.as_ref());
        let versions = old.into_iter().chain(candidate.clone());
        Ok(Some(Self {
            environment: environment.to_owned(),
            api_id: api_id.to_owned(),
            revision: newest.map_or(stored.revision, |live| live.revision),
            is_from_earlier_epoch: query::cluster(state)?
                .is_some_and(|cluster| cluster.revision > stored.revision),
            stored,
            entitlements: versions
                .map(|live| Entitlement::new(environment, live.value))
                .collect(),
            candidate_hash: candidate
                .map(|live| live.value.object_hash)
                .unwrap_or_default(),
            edges: Vec::new(),
        }))
    }

    /// Reads the rollouts of an environment that have not ended.
    pub(super) fn read_active(
        state: &dyn StateReader,
        environment: &str,
    ) -> Result<Vec<Self>, AdminError> {
        let mut ids = Vec::new();
        page::for_each(
            |after| query::candidates(state, environment, after, query::PAGE_MAX),
            |id| ids.push(id),
        )?;
        let found = ids.iter().map(|id| Self::read(state, environment, id));
        found.filter_map(Result::transpose).collect()
    }
}

/// The edges of all reachable nodes.
#[derive(Debug)]
pub(super) struct EdgeList {
    /// Each with its node.
    edges: Vec<(u64, PeerEdge)>,
    /// Whether every node has responded.
    pub is_complete: bool,
}

impl EdgeList {
    pub(super) async fn fetch(directory: &EdgeDirectory) -> Self {
        let (edges, is_complete) = directory.list_checked().await;
        Self { edges, is_complete }
    }

    /// Gives each rollout its edges: those that are entitled to both versions.
    pub(super) fn assign(
        &self,
        state: &dyn StateReader,
        rollouts: &mut [Observed],
    ) -> Result<(), AdminError> {
        for (_, edge) in &self.edges {
            let Ok(selector) = TagSelector::parse(&edge.tags) else {
                continue;
            };
            let labels =
                EdgeLabels::new(&edge.edge_id, &edge.region, selector.inclusions().clone());
            let is_revoked = !edge.connected && is_revoked(state, &edge.edge_id)?;
            let entitled = rollouts.iter_mut().filter(|rollout| {
                let mut versions = rollout.entitlements.iter();
                rollout.environment == edge.environment
                    && versions.all(|version| version.includes_selector(&selector))
            });
            for rollout in entitled {
                let (hash, revision) = (&rollout.candidate_hash, rollout.revision);
                let mut found = RolloutEdge::new(edge, labels.clone(), hash, revision);
                if is_revoked {
                    found.presence = Presence::Left;
                }
                rollout.edges.push(found);
            }
        }
        Ok(())
    }

    /// Asks the sampled edges of `rollouts` for their traffic. An edge that does not respond in time keeps none.
    pub(super) async fn count_traffic(
        &self,
        directory: &EdgeDirectory,
        mut rollouts: Vec<&mut Observed>,
    ) {
        let mut wanted: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for rollout in &rollouts {
            for edge in sample(&rollout.edges, &rollout.stored.value.started_waves()) {
                let apis = wanted.entry(&edge.id).or_default();
                apis.push(rollout.api_id.clone());
            }
        }
        let mut reports = self.query(directory, &wanted).await;
        for rollout in &mut rollouts {
            let waves = rollout.stored.value.started_waves();
            for edge in &mut rollout.edges {
                let counts = reports.get_mut(&edge.id);
                let counts = counts.and_then(|report| report.remove(&rollout.api_id));
                // The edge may be a wave behind or ahead.
                let expected = (
                    waves.deployment,
                    waves.waves.len(),
                    edge.wave(&waves).is_some(),
                );
                edge.traffic = counts.and_then(|counts| counts_if(counts, expected));
            }
        }
    }

    /// Returns the counts by edge and API.
    async fn query(
        &self,
        directory: &EdgeDirectory,
        wanted: &BTreeMap<&str, Vec<String>>,
    ) -> HashMap<String, HashMap<String, RolloutCounts>> {
        let deadline = Instant::now() + QUERY_TIMEOUT;
        let mut queries = Vec::new();
        for (node, edge) in &self.edges {
            let Some(apis) = wanted.get(edge.edge_id.as_str()) else {
                continue;
            };
            queries.push(async move {
                let mut counts = HashMap::new();
                for api_ids in apis.chunks(APIS_PER_QUERY_MAX).map(<[String]>::to_vec) {
                    let ask = ask::Kind::Rollouts(RolloutsAsk { api_ids });
                    let response = directory.query(*node, &edge.edge_id, ask, deadline).await;
                    if let Ok(answer::Kind::Rollouts(report)) = response {
                        let all = report.rollouts.into_iter();
                        counts.extend(all.map(|one| (one.api_id.clone(), one)));
                    }
                }
                (edge.edge_id.clone(), counts)
            });
        }
        let responses = stream::iter(queries).buffer_unordered(QUERIES_MAX);
        responses.collect().await
    }
}

/// Returns the traffic if it is that of the expected deployment, number of waves and version.
fn counts_if(counts: RolloutCounts, expected: (u64, usize, bool)) -> Option<RolloutCounts> {
    let found = (counts.deployment, counts.waves as usize, counts.is_in_wave);
    (found == expected).then_some(counts)
}
