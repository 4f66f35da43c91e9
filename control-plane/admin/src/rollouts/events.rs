//! Derives audit records and notifications from the change of a rollout, so that no way to write it can omit one.

use tidegate_control_distribution::rollouts::{Rollout, Status};
use tidegate_model::notifier::EventType;
use tidegate_state::{DocumentRecord, StateReader};

use crate::AdminError;

/// What has happened to a rollout.
#[derive(Debug)]
pub(crate) struct RolloutEvent {
    pub audit_event: &'static str,
    pub notification: Option<EventType>,
    pub deployment: u64,
    pub message: String,
}

impl RolloutEvent {
    /// Returns the event of storing `record`; `None` for the start of a soak time.
    pub(crate) fn of(
        state: &dyn StateReader,
        environment: &str,
        record: &DocumentRecord,
    ) -> Result<Option<Self>, AdminError> {
        let after = Rollout::decode(record)?;
        let before = Rollout::read(state, environment, &record.id)?.map(|before| before.value);
        let before = before.filter(|before| before.deployment == after.deployment);
        let (audit_event, notification, what) = match (before, &after.status) {
            (None, _) => {
                let waves = Vec::from_iter(after.strategy.waves.iter().map(ToString::to_string));
                let what = format!("has the waves {}", waves.join(","));
                ("API_ROLLOUT_STARTED", None, what)
            }
            (_, Status::Paused { reason, .. }) => (
                "API_ROLLOUT_PAUSED",
                Some(EventType::RolloutPaused),
                format!("is paused: {reason}"),
            ),
            (_, Status::Completed) => (
                "API_ROLLOUT_COMPLETED",
                Some(EventType::RolloutCompleted),
                match after.waves.len() < after.strategy.waves.len() {
                    true => format!("was promoted in {}", after.describe_wave()),
                    false => "has passed all waves".to_owned(),
                },
            ),
            (_, Status::RolledBack { reason }) => (
                "API_ROLLOUT_ROLLED_BACK",
                Some(EventType::RolloutRolledBack),
                format!("was rolled back: {reason}"),
            ),
            (Some(before), Status::Running) if before.status != Status::Running => {
                ("API_ROLLOUT_RESUMED", None, "continues".to_owned())
            }
            (Some(before), Status::Running) if before.waves != after.waves => {
                let what = format!("is in {}", after.describe_wave());
                ("API_ROLLOUT_ADVANCED", None, what)
            }
            (Some(_), Status::Running) => return Ok(None),
        };
        Ok(Some(Self {
            audit_event,
            notification,
            deployment: after.deployment,
            message: format!("Deployment {} {what}", after.deployment),
        }))
    }
}
