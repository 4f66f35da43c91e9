//! Describes the abort of a rollout as a deployment of its old version.

use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_state::{
    ApiId, EnvironmentId, Op, RolloutSubject, StateReader,
    op::{Deploy, DeployAsset},
    query,
};

/// Returns the operation to assume for the rollout of deployment `number`. It is not complete enough to be written.
pub(crate) fn return_to_old_version(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    subject: &RolloutSubject,
    number: u64,
) -> Result<Option<Op>, AdminError> {
    let Some(old) = query::live(state, environment, subject.kind(), &subject.id)? else {
        return Ok(None);
    };
    let object = lookup::encoded_object(state, &old.value.object_hash)?;
    let environment = environment.clone();
    Ok(Some(match subject.asset {
        None => Op::from(Deploy {
            environment,
            api_id: ApiId::unchecked(&subject.id),
            rollback_of: number.saturating_sub(1),
            object,
            ..Deploy::default()
        }),
        Some(kind) => Op::from(DeployAsset {
            environment,
            kind: kind.into(),
            id: subject.id.clone(),
            object,
            ..DeployAsset::default()
        }),
    }))
}
