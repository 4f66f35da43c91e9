//! The transactions of a call.

use tidegate_control_access::Principal;
use tidegate_control_admin_core::{AdminError, PreparedWrite};
use tidegate_migration_item::Body;
use tidegate_proto::admin::v1::migrate_item_response::Outcome;
use tidegate_state::StateReader;

use super::{
    job::{Job, Task},
    transaction::{Local, Transaction},
};
use crate::{grants::Mode, importer::Importer, record::Status};

/// One transaction.
#[derive(Clone, Copy)]
pub(crate) enum Stage {
    Put {
        step: u32,
        has_problems: bool,
    },
    /// Takes away what the item no longer gives, with its memberships.
    Restrict,
    /// Takes away only memberships.
    RestrictGrants,
    Close,
    /// Closes the object of a failed put, whose old version may give more access than Gravitee does now.
    CloseOutdated,
    Remove,
}

impl Stage {
    pub(crate) fn is_withdrawal(self) -> bool {
        !matches!(self, Self::Put { .. })
    }
}

/// Prepares one stage of a job.
pub(crate) fn prepare(
    job: &Job,
    importer: &dyn Importer,
    stage: Stage,
    state: &dyn StateReader,
    principal: &Principal<'_>,
) -> Result<PreparedWrite, AdminError> {
    let mut txn = Transaction::begin(job, importer, state, principal)?;
    match stage {
        Stage::Put { step: 0, .. } => return txn.put(),
        Stage::Put { step, has_problems } => return txn.continue_put(step, has_problems),
        Stage::Restrict if txn.local == Local::Deleted => {
            return txn.finish(Outcome::DeletedHere, false);
        }
        _ if !txn.has_object() => {}
        _ if job.task == Task::Remove && txn.record.status == Status::Removed => {}
        Stage::Restrict => restrict(&mut txn)?,
        Stage::RestrictGrants => txn.reconcile_grants(Mode::Restrict)?,
        Stage::CloseOutdated if txn.local == Local::Edited || txn.is_up_to_date()? => {}
        Stage::CloseOutdated if job.keeps_running && txn.was_active() => {
            let message = "it keeps running its earlier version, which lacks any protection that Gravitee has added since: remove the cause and run again, or stop it";
            txn.cx.needs_work("outdated-version", "", message);
        }
        // Changing the stored draft would void its review, and each run would change it back.
        Stage::CloseOutdated if txn.record.written == txn.digest => {
            txn.record.status = Status::Incomplete;
            importer.stop(&mut txn.cx, &txn.record.local_id)?;
        }
        Stage::Close | Stage::CloseOutdated => close(&mut txn)?,
        Stage::Remove => {
            importer.remove(&mut txn.cx, &txn.record.local_id)?;
            txn.record.status = Status::Removed;
            return txn.finish(Outcome::Removed, false);
        }
    }
    let outcome = txn.outcome();
    txn.finish(outcome, false)
}

fn restrict(txn: &mut Transaction<'_>) -> Result<(), AdminError> {
    let job = txn.job;
    // Each version is applied once, so that an operator can start here what stays stopped in Gravitee.
    if txn.record.restricted != txn.digest {
        match job.item.body {
            Body::Unmappable => close(txn)?,
            _ => txn
                .importer
                .restrict(&mut txn.cx, &txn.record.local_id, &job.item)?,
        }
        txn.record.restricted.clone_from(&txn.digest);
        if txn.record.status != Status::Incomplete {
            txn.record.status = Status::Outdated;
        }
    }
    txn.reconcile_grants(Mode::Restrict)
}

fn close(txn: &mut Transaction<'_>) -> Result<(), AdminError> {
    txn.record.status = Status::Incomplete;
    txn.importer.close(&mut txn.cx, &txn.record.local_id)
}
