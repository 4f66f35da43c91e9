//! The states of rollouts, alerts and webhooks, for the metrics of a node.

use std::time::Duration;

use tidegate_control_admin_apis::deployments::Named;
use tidegate_control_admin_core::{AdminError, paging};
use tidegate_control_admin_subscriptions::webhooks::WebhookStatus;
use tidegate_control_distribution::rollouts::{ASSET_ROLLOUTS, ROLLOUTS, Rollout, Status};
use tidegate_state::{Collection as _, EnvironmentId, StateReader, query};

use crate::alerts;

/// How long a rollout is listed after its end, so that a rule can report its rollback.
const ENDED_AGE_MAX: Duration = Duration::from_secs(3600);

/// The names and values of the labels of one series.
type Labels = Vec<(&'static str, String)>;

/// The series of four gauges. Those of rollouts and alerts have the value 1.
#[derive(Debug, Default)]
pub struct States {
    pub rollouts: Vec<Labels>,
    pub alerts: Vec<Labels>,
    pub webhook_backlogs: Vec<(Labels, u64)>,
    pub failed_webhooks: Vec<(Labels, u64)>,
}

impl States {
    /// Reads all environments. Returns `None` if the state cannot be read, which is logged.
    pub fn read(state: &dyn StateReader, webhooks: &WebhookStatus, now_ms: u64) -> Option<Self> {
        let log = |error: &AdminError| tracing::error!(?error, "cannot read rollouts and alerts");
        let mut states = Self::read_all(state, now_ms).inspect_err(log).ok()?;
        for ((environment, api), of_api) in webhooks.get().unwrap_or_default().iter() {
            let labels = vec![("environment", environment.clone()), ("api", api.clone())];
            let backlog = of_api
                .backlogs
                .iter()
                .map(|(_, backlog)| *backlog)
                .fold(0, u64::saturating_add);
            states.webhook_backlogs.push((labels.clone(), backlog));
            states
                .failed_webhooks
                .push((labels, of_api.failed.len() as u64));
        }
        Some(states)
    }

    fn read_all(state: &dyn StateReader, now_ms: u64) -> Result<Self, AdminError> {
        let (mut states, mut environments) = (Self::default(), Vec::new());
        paging::for_each(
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
                    ("environment", environment.to_string()),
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
        environment: &EnvironmentId,
        now_ms: u64,
    ) -> Result<(), AdminError> {
        let mut all = Vec::new();
        for collection in [ROLLOUTS, ASSET_ROLLOUTS] {
            paging::for_each(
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
                ("environment", environment.to_string()),
                ("kind", subject.kind().to_owned()),
                ("name", Named::read(state, environment, subject)?.name),
                ("state", name.to_owned()),
            ]);
        }
        Ok(())
    }
}
