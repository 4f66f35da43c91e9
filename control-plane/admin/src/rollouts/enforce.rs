//! What other writes do to a rollout. It looks at operations, so it covers every method that rolls an API back or stops it.

use tidegate_control_distribution::rollouts::{Change, ROLLOUTS, Rollout, Status};
use tidegate_state::{Collection as _, Op, StateReader};

use crate::{AdminError, PreparedWrite};

/// Returns what ends the rollouts of the APIs that `ops` roll back or stop.
///
/// A rollout that starts meanwhile changes its API's revision, which every such write requires.
pub(crate) fn enforce(
    state: &dyn StateReader,
    actor: &str,
    ops: &[Op],
) -> Result<PreparedWrite, AdminError> {
    let mut write = PreparedWrite::default();
    for op in ops {
        let (environment, id) = match op {
            Op::Deploy(op) if op.rollback_of > 0 => (&op.environment, &op.api_id),
            Op::SetApiState(op) if !op.started => (&op.environment, &op.api_id),
            _ => continue,
        };
        let is_deletion = |op: &Op| matches!(op, Op::DeleteApi(op) if op.id == *id);
        let stored = Rollout::read(state, environment, id)?;
        let stored = stored.filter(|stored| !stored.value.status.is_finished());
        let Some(stored) = stored.filter(|_| !ops.iter().any(is_deletion)) else {
            continue;
        };
        let ended = |reason: String| stored.value.with_status(Status::rolled_back(&reason));
        if let Op::Deploy(rollback) = op {
            // The deployment itself withdraws the new version.
            let number = rollback.rollback_of;
            let next = ended(format!("{actor} has rolled back to deployment {number}"));
            let precondition = ROLLOUTS.precondition(environment, id, stored.revision);
            write.preconditions.push(precondition);
            write.ops.push(next.put_op(environment, id));
        } else {
            let next = ended(format!("{actor} has stopped the API"));
            let change = Change::new(state, environment, id, &stored, &next)?;
            write.preconditions.push(change.precondition);
            write.ops.extend(change.ops);
        }
    }
    Ok(write)
}
