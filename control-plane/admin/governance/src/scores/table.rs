//! The scores of all APIs of an environment, as far as this node has them.

use std::{sync::Arc, time::Duration};

use tidegate_control_admin_core::{AdminError, Call, Store};
use tidegate_control_rights::Visible;
use tidegate_control_score::{Job, Rules, ScoreKey, Scorer};
use tidegate_proto::admin::v1::ScoreSummary;
use tidegate_state::{ApiId, EnvironmentId, StateReader, query};
use tidegate_telemetry::tasks::Tasks;
use tokio::{sync::Mutex, time::timeout};

/// How long a call waits for missing scores.
const WAIT: Duration = Duration::from_secs(2);
/// How long they are computed after it. A slow ruleset must not occupy the node once no client asks.
const BACKGROUND_TIME: Duration = Duration::from_secs(60);
const PAGE: usize = 100;

/// Which APIs to score, each with `N` sets of rules.
pub(super) struct Selection<const N: usize> {
    pub environment: EnvironmentId,
    pub visible: Visible,
    pub rules: [Arc<Rules>; N],
}

pub(super) struct Row<const N: usize> {
    pub id: String,
    pub name: String,
    /// `None` while it is pending.
    pub scores: [Option<ScoreSummary>; N],
}

impl<const N: usize> Row<N> {
    pub(super) fn is_pending(&self) -> bool {
        self.scores.contains(&None)
    }
}

/// Converts a number of rows for a response.
pub(super) fn count(rows: usize) -> u32 {
    u32::try_from(rows).unwrap_or(u32::MAX)
}

#[derive(Debug)]
pub(super) struct Tables {
    store: Store,
    pub(super) scorer: Scorer,
    tasks: Tasks,
    /// One table is filled at a time, which leaves the scorer room for single APIs and deployments.
    filling: Arc<Mutex<()>>,
}

impl Tables {
    pub(super) fn new(store: Store, scorer: Scorer, tasks: Tasks) -> Self {
        Self {
            store,
            scorer,
            tasks,
            filling: Arc::default(),
        }
    }

    /// Returns a row for each selected API, after a short wait for those that are pending.
    pub(super) async fn rows<const N: usize>(
        &self,
        call: &Call,
        selection: Selection<N>,
    ) -> Result<Vec<Row<N>>, AdminError> {
        let selection = Arc::new(selection);
        let read = || {
            let (selection, scorer) = (Arc::clone(&selection), self.scorer.clone());
            self.store
                .read_local(call, move |state| selection.rows(state, &scorer))
        };
        let rows = read().await?;
        let pending: Vec<_> = rows
            .iter()
            .filter(|row| row.is_pending())
            .map(|row| row.id.clone())
            .collect();
        if pending.is_empty() {
            return Ok(rows);
        }
        let (store, scorer, selected) = (
            self.store.clone(),
            self.scorer.clone(),
            Arc::clone(&selection),
        );
        let filled = async {
            let guard = Arc::clone(&self.filling).lock_owned().await;
            let filling = async move {
                let _guard = guard;
                timeout(BACKGROUND_TIME, selected.fill(&store, &scorer, pending)).await
            };
            self.tasks.spawn("scores", filling).await
        };
        // The rows show what is still pending, whatever the outcome.
        let _outcome = timeout(WAIT.min(call.deadline.remaining() / 2), filled).await;
        read().await
    }
}

impl<const N: usize> Selection<N> {
    fn rows(&self, state: &dyn StateReader, scorer: &Scorer) -> Result<Vec<Row<N>>, AdminError> {
        let (mut rows, mut after) = (Vec::new(), None);
        loop {
            let page = query::apis(state, &self.environment, after.as_deref(), PAGE)?;
            let apis = page.items.into_iter().map(|stored| stored.value);
            for api in apis.filter(|api| self.visible.contains(&api.id)) {
                let mut scores = [None; N];
                for (score, rules) in scores.iter_mut().zip(&self.rules) {
                    let key = ScoreKey::of(state, &self.environment, &api, rules)?;
                    *score = scorer.cached(&key);
                }
                rows.push(Row {
                    id: api.id.into(),
                    name: api.name,
                    scores,
                });
            }
            after = page.next;
            if after.is_none() {
                return Ok(rows);
            }
        }
    }

    async fn fill(self: Arc<Self>, store: &Store, scorer: &Scorer, ids: Vec<String>) {
        for id in ids {
            for rules in &self.rules {
                if let Err(error) = self
                    .score(store, scorer, ApiId::unchecked(&id), Arc::clone(rules))
                    .await
                {
                    tracing::warn!(?error, api = id, "cannot score an API");
                }
            }
        }
    }

    async fn score(
        &self,
        store: &Store,
        scorer: &Scorer,
        id: ApiId,
        rules: Arc<Rules>,
    ) -> Result<(), AdminError> {
        let (environment, cache) = (self.environment.clone(), scorer.clone());
        let read = store.read_unbounded(move |state| {
            let Some(api) = query::api(state, &environment, &id)? else {
                return Ok(None);
            };
            match cache.cached(&ScoreKey::of(state, &environment, &api.value, &rules)?) {
                Some(_) => Ok(None),
                None => Ok(Some(Job::read(state, &environment, api.value, rules)?)),
            }
        });
        if let Some(job) = read.await? {
            let scored = scorer.score(job).await;
            scored.map_err(|error| AdminError::Internal(error.to_string()))?;
        }
        Ok(())
    }
}
