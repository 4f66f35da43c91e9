//! Finds the rollouts that were rolled back, and that no later deployment has replaced.

use tidegate_control_admin_core::{AdminError, paging};
use tidegate_control_distribution::rollouts::{ROLLOUTS, Rollout, Status};
use tidegate_state::{
    Collection as _, EnvironmentId, Resource, RolloutSubject, StateReader, query,
};
use tidegate_telemetry::clock::now_ms;

const AGE_MS_MAX: u64 = 7 * 24 * 60 * 60 * 1000;

pub(super) fn read(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<(RolloutSubject, Resource<Rollout>)>, AdminError> {
    let (since_ms, mut recent, mut found) =
        (now_ms().saturating_sub(AGE_MS_MAX), Vec::new(), Vec::new());
    paging::for_each(
        |after| ROLLOUTS.list(state, environment, after, query::PAGE_MAX),
        |stored| recent.extend((stored.updated_ms >= since_ms).then_some(stored.value.id)),
    )?;
    for id in recent {
        let subject = RolloutSubject::api(&id);
        if let Some(stored) = Rollout::read(state, environment, &subject)?
&& matches!(stored.value.status, Status::RolledBack { .. })
// The deployment after that of the rollout records the rollback.
&& query::api(state, environment, &id.into())?.is_some_and(|api| api.value.deployed_number == stored.value.deployment + 1)
        {
            found.push((subject, stored));
        }
    }
    Ok(found)
}
