//! The states of rollouts and alerts, for the metrics of a node.

use std::time::Duration;

use tidegate_control_distribution::rollouts::{ASSET_ROLLOUTS, ROLLOUTS, Rollout, Status};
use tidegate_state::{Collection as _, StateReader, query};

use crate::{alerts, error::AdminError, page, rollouts::Named};

/// How long a rollout is listed after its end, so that a rule can report its rollback.
const ENDED_AGE_MAX: Duration = Duration::from_secs(3600);

/// The names and values of the labels of one series.
type Labels = Vec<(&'static str, String)>;

/// The series of two gauges, each of which has the value 1.
#[derive(Debug, Default)]
pub struct States {
    pub rollouts: Vec<Labels>,
    pub alerts: Vec<Labels>,
}

impl States {
    /// Reads all environments. Returns `None` if the state cannot be read, which is logged.
    pub fn read(state: &dyn StateReader, now_ms: u64) -> Option<Self> {
        let log = |error: &AdminError| tracing::error!(?error, "cannot read rollouts and alerts");
        Self::read_all(state, now_ms).inspect_err(log).ok()
    }

    fn read_all(state: &dyn StateReader, now_ms: u64) -> Result<Self, AdminError> {
        let (mut states, mut environments) = (Self::default(), Vec::new());
        page::for_each(
            |after| query::environments(state, after, query::PAGE_MAX),
            |stored| environments.push(stored.value.id),
        )?;
        for environment in &environments {
            states.add_rollouts(state, environment, now_ms)?;
            for alert in alerts::statuses(state, environment)? {
                let name = alert
                    .state()
                    .as_str_name()
                    .trim_start_matches("ALERT_STATE_");
                states.alerts.push(vec![
                    ("environment", environment.clone()),
                    ("alert", alert.name),
                    ("level", alert.severity.to_lowercase()),
                    ("muted", (alert.muted_until_ms > 0).to_string()),
                    ("state", name.to_lowercase()),
                ]);
            }
        }
        Ok(states)
    }

    fn add_rollouts(
        &mut self,
        state: &dyn StateReader,
        environment: &str,
        now_ms: u64,
    ) -> Result<(), AdminError> {
        let mut all = Vec::new();
        for collection in [ROLLOUTS, ASSET_ROLLOUTS] {
            page::for_each(
                |after| collection.list(state, environment, after, query::PAGE_MAX),
                |stored| {
                    all.extend(
                        Rollout::subject(collection.kind, &stored.value.id)
                            .map(|subject| (subject, stored)),
                    )
                },
            )?;
        }
        for (subject, stored) in all {
            let name = match Rollout::decode(&stored.value)?.status {
                Status::Running => "running",
                Status::Paused { .. } => "paused",
                _ if Duration::from_millis(now_ms.saturating_sub(stored.updated_ms))
                    > ENDED_AGE_MAX =>
                {
                    continue;
                }
                Status::Completed => "completed",
                Status::RolledBack { .. } => "rolled_back",
            };
            self.rollouts.push(vec![
                ("environment", environment.to_owned()),
                ("kind", subject.kind().to_owned()),
                ("name", Named::read(state, environment, subject)?.name),
                ("state", name.to_owned()),
            ]);
        }
        Ok(())
    }
}
