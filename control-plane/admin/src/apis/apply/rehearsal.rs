//! What a decision would come to. The replicated rules are a function of state and transaction, so they can be asked
//! without anything being written.

use tidegate_state::{Op, Overlay, Reply, StateReader, Txn, Write, op::DeleteAsset};
use tidegate_telemetry::clock::now_ms;

use crate::{Decision, Fault};

/// A place in the log behind everything that is there.
const LAST: u64 = u64::MAX;

/// The state as it would be after what was decided.
pub(super) fn after<'a>(
    state: &'a dyn StateReader,
    decision: &Decision,
) -> Result<Overlay<&'a dyn StateReader>, Fault> {
    let mut after = Overlay::new(state);
    after.absorb(writes(state, decision)?);
    Ok(after)
}

/// Adds what was decided on `after`, the state after `decision`, to both.
pub(super) fn join(
    after: &mut Overlay<&dyn StateReader>,
    decision: &mut Decision,
    more: Decision,
) -> Result<(), Fault> {
    let written = writes(after, &more)?;
    after.absorb(written);
    // What the same request writes has no revision yet, and relies on the one it had.
    let stored = more.preconditions.into_iter();
    let stored = stored.filter(|one| one.revision != LAST);
    decision.preconditions.extend(stored);
    for op in more.ops {
        // Each new subscription writes its application unchanged: once is enough, because certificates are long.
        if !matches!(op, Op::PutApplication(_)) || !decision.ops.contains(&op) {
            decision.ops.push(op);
        }
    }
    Ok(())
}

/// Refuses a decision that the rules would refuse.
pub(super) fn check(state: &dyn StateReader, decision: &Decision) -> Result<(), Fault> {
    writes(state, decision).map(|_writes| ())
}

fn writes(state: &dyn StateReader, decision: &Decision) -> Result<Vec<Write>, Fault> {
    if decision.ops.is_empty() {
        return Ok(Vec::new());
    }
    let txn = Txn {
        time_ms: now_ms(),
        preconditions: decision.preconditions.clone(),
        ops: decision.ops.clone(),
        ..Txn::default()
    };
    let applied = tidegate_state::apply(state, LAST, &txn)
        .map_err(|error| Fault::Internal(format!("a rehearsal: {error}")))?;
    match applied.reply {
        Reply::Done { .. } => Ok(applied.writes),
        Reply::Conflict { .. } => Err(Fault::Contention),
        Reply::Rejected {
            code,
            message,
            path,
        } => {
            let message = match deleted_asset(&decision.ops, &path) {
                Some(id) => format!("{id:?} cannot be deleted: {message}"),
                None => message,
            };
            Err(Fault::rejected(&code, &message, &path))
        }
    }
}

/// The asset that could not be deleted at a place such as `ops[3].id`: the rules only say who uses it.
fn deleted_asset<'a>(ops: &'a [Op], path: &str) -> Option<&'a str> {
    let (position, _) = path.strip_prefix("ops[")?.split_once(']')?;
    match ops.get(position.parse::<usize>().ok()?)? {
        Op::DeleteAsset(DeleteAsset { id, .. }) => Some(id.as_str()),
        _ => None,
    }
}
