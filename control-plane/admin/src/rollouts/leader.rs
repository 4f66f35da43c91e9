//! The leader's loop that advances all rollouts.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use tidegate_control_distribution::{
    edges::EdgeDirectory,
    rollouts::{Change, Controller, Rollout, Status, UNLISTED_WAIT},
};
use tidegate_proto::report::v1::RolloutCounts;
use tidegate_state::{StateReader, query};
use tidegate_telemetry::clock::now_ms;
use tokio::time::{Instant, sleep};

use super::observe::{EdgeList, Observed};
use crate::{AdminError, Call, IdempotentRequest, PreparedWrite, Store, page};

/// The author of the writes and their events.
pub(super) const ACTOR: &str = "rollouts";
/// Pause between two rounds.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// Time for edges to reconnect after all nodes have restarted.
const RECONNECT_WAIT: Duration = Duration::from_secs(10);
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
const WRITES_MAX: usize = 16;

/// Runs the rollouts of all environments while this node leads.
pub(crate) struct Leader {
    store: Store,
    directory: Arc<EdgeDirectory>,
    /// By environment, API and deployment.
    tracked: HashMap<(String, String, u64), Tracked>,
    started: Instant,
    /// Since when a node has not responded to the listing of edges.
    incomplete_since: Option<Instant>,
}

/// What the leader remembers of one rollout between rounds.
#[derive(Default)]
struct Tracked {
    controller: Controller,
    /// The number of waves that `traffic` is about.
    waves: usize,
    /// The last counts of each edge, so that a query that fails does not look like a lack of requests.
    traffic: HashMap<String, RolloutCounts>,
}

impl Leader {
    pub(crate) fn new(store: Store, directory: Arc<EdgeDirectory>) -> Self {
        Self {
            store,
            directory,
            tracked: HashMap::new(),
            started: Instant::now(),
            incomplete_since: None,
        }
    }

    pub(crate) async fn run(mut self) {
        loop {
            sleep(ROUND_INTERVAL).await;
            if !self.store.consensus().status().is_leader {
                self.tracked.clear();
                self.incomplete_since = None;
            } else if let Err(error) = self.round().await {
                tracing::warn!(?error, "cannot read the rollouts; trying again");
            }
        }
    }

    async fn round(&mut self) -> Result<(), AdminError> {
        let rollouts = self.observe().await?;
        let is_list_settled = self.started.elapsed() >= RECONNECT_WAIT
            && self
                .incomplete_since
                .is_none_or(|since| since.elapsed() >= UNLISTED_WAIT);
        let mut before = std::mem::take(&mut self.tracked);
        let mut writes = Vec::new();
        for mut rollout in rollouts {
            let number = rollout.stored.value.deployment;
            let key = (rollout.environment.clone(), rollout.api_id.clone(), number);
            let mut tracked = before.remove(&key).unwrap_or_default();
            if let Some(next) = tracked.decide(&mut rollout, is_list_settled) {
                writes.push(write(&self.store, rollout, next));
            }
            self.tracked.insert(key, tracked);
        }
        stream::iter(writes)
            .buffer_unordered(WRITES_MAX)
            .count()
            .await;
        Ok(())
    }

    /// Returns the rollouts that have not ended, with their edges.
    async fn observe(&mut self) -> Result<Vec<Observed>, AdminError> {
        let mut rollouts = self.store.read_unbounded(read_all).await?;
        if rollouts.is_empty() {
            return Ok(rollouts);
        }
        let edges = EdgeList::fetch(&self.directory).await;
        let since = self.incomplete_since.unwrap_or_else(Instant::now);
        self.incomplete_since = (!edges.is_complete).then_some(since);
        let assign = move |state: &dyn StateReader| {
            edges.assign(state, &mut rollouts)?;
            Ok((edges, rollouts))
        };
        let (edges, mut rollouts) = self.store.read_unbounded(assign).await?;
        let gated = Vec::from_iter(rollouts.iter_mut().filter(|rollout| {
            let strategy = &rollout.stored.value.strategy;
            !strategy.allow_failures || strategy.max_error_rate.or(strategy.max_p99_ratio).is_some()
        }));
        edges.count_traffic(&self.directory, gated).await;
        Ok(rollouts)
    }
}

impl Tracked {
    fn decide(&mut self, observed: &mut Observed, is_list_settled: bool) -> Option<Rollout> {
        let rollout = &observed.stored.value;
        if observed.is_from_earlier_epoch && rollout.status == Status::Running {
            let paused = Status::Paused {
                reason: "the cluster was recovered, and may have lost a rollback of this version"
                    .to_owned(),
                needs_acceptance: false,
            };
            return Some(Rollout {
                soak_started_ms: None,
                ..rollout.with_status(paused)
            });
        }
        if self.waves != rollout.waves.len() {
            self.waves = rollout.waves.len();
            self.traffic.clear();
        }
        let mut before = std::mem::take(&mut self.traffic);
        for edge in &mut observed.edges {
            edge.traffic = edge.traffic.take().or_else(|| before.remove(&edge.id));
            let known = edge.traffic.clone();
            self.traffic
                .extend(known.map(|traffic| (edge.id.clone(), traffic)));
        }
        self.controller.decide(
            rollout,
            &observed.edges,
            is_list_settled,
            Instant::now(),
            now_ms(),
        )
    }
}

fn read_all(state: &dyn StateReader) -> Result<Vec<Observed>, AdminError> {
    let (mut environments, mut all) = (Vec::new(), Vec::new());
    page::for_each(
        |after| query::environments(state, after, query::PAGE_MAX),
        |stored| environments.push(stored.value.id),
    )?;
    for environment in &environments {
        all.extend(Observed::read_active(state, environment)?);
    }
    Ok(all)
}

/// Stores a decision, unless the rollout has changed since it was observed. The next round repeats one that is lost.
async fn write(store: &Store, observed: Observed, next: Rollout) {
    let (environment, api_id) = (observed.environment, observed.api_id);
    let (revision, logged_id) = (observed.stored.revision, api_id.clone());
    let prepare = move |state: &dyn StateReader| {
        let stored = Rollout::read(state, &environment, &api_id)?;
        let Some(stored) = stored.filter(|stored| stored.revision == revision) else {
            return Ok(PreparedWrite::default());
        };
        Ok(Change::new(state, &environment, &api_id, &stored, &next)?.into())
    };
    let call = Call::internal_audited(ACTOR, WRITE_TIMEOUT);
    let written = async {
        let idempotency = IdempotentRequest::new(&call, "", "", &[])?;
        store.write(&call, &idempotency, prepare).await
    };
    if let Err(error) = written.await {
        tracing::warn!(
            api_id = logged_id,
            ?error,
            "cannot update a rollout; trying again"
        );
    }
}

impl From<Change> for PreparedWrite {
    fn from(change: Change) -> Self {
        Self {
            preconditions: vec![change.precondition],
            ops: change.ops,
            ..Self::default()
        }
    }
}
