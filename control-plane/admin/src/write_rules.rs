//! The rules that apply to every write, whichever method has prepared it.

use std::borrow::Cow;

use tidegate_control_access::Principal;
use tidegate_control_score::Scorer;
use tidegate_state::{Op, StateReader, Txn};

use crate::{
    AdminError, Call, PreparedWrite,
    apis::messaging::add_messaging,
    audit::{self, AuditSettings},
    authorization,
    isolation::{self, Notices, RouteCache},
    notifiers, reviews, rollouts, scores,
};

/// The settings and caches of the rules.
pub(crate) struct WriteRules {
    pub audit: AuditSettings,
    pub scorer: Scorer,
    pub routes: RouteCache,
}

impl WriteRules {
    pub(crate) fn new(audit: AuditSettings) -> Self {
        Self {
            audit,
            scorer: Scorer::default(),
            routes: RouteCache::default(),
        }
    }

    /// Authorises a prepared write, and adds what belongs in the same log entry: owners, audit records, notifications and
    /// the state of reviews and rollouts. `txn` has the time and the author.
    pub(crate) fn complete(
        &self,
        state: &dyn StateReader,
        (call, principal): (&Call, &Principal<'_>),
        txn: &Txn,
        write: &mut PreparedWrite,
    ) -> Result<Notices, AdminError> {
        let notices = self.authorize(state, principal, &changes(&write.ops))?;
        authorization::keep_administrator(state, write)?;
        isolation::add_owners(state, principal, &mut write.ops)?;
        add_messaging(state, &mut write.ops)?;
        notifiers::suspend_orphaned(state, write)?;
        let ended = rollouts::enforce(state, &txn.actor, &write.ops)?;
        write.preconditions.extend(ended.preconditions);
        write.ops.extend(ended.ops);
        let changes = changes(&write.ops);
        // Reviews that only follow a draft are neither audited nor reported.
        let followed = reviews::enforce(state, txn, &changes)?;
        scores::enforce(state, &self.scorer, write)?;
        let used_ids = isolation::record_used_ids(state, &changes)?;
        let records = audit::records_of(state, call, self.audit, &changes)?;
        notifiers::add_notifications(state, txn, call.identity.user(), &mut write.ops)?;
        write.preconditions.extend(followed.preconditions);
        write
            .ops
            .extend(followed.ops.into_iter().chain(used_ids).chain(records));
        Ok(notices)
    }

    /// Fails where [`Self::complete`] would for lack of a right, a review or a sufficient score.
    pub(crate) fn check_dry_run(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        write: &PreparedWrite,
    ) -> Result<Notices, AdminError> {
        let changes = changes(&write.ops);
        let notices = self.authorize(state, principal, &changes)?;
        reviews::enforce(state, &Txn::default(), &changes)?;
        scores::enforce(state, &self.scorer, write)?;
        Ok(notices)
    }

    fn authorize(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        ops: &[Op],
    ) -> Result<Notices, AdminError> {
        authorization::check_operations(state, principal, ops)?;
        isolation::check(state, principal, &self.routes, ops)
    }
}

/// Returns the operations without those that only empty an API before its deletion, as pruning does.
fn changes(ops: &[Op]) -> Cow<'_, [Op]> {
    let is_change = |op: &&Op| !matches!(op, Op::PutApi(put) if put.record.document.is_empty());
    match ops.iter().all(|op| is_change(&op)) {
        true => Cow::Borrowed(ops),
        false => ops.iter().filter(is_change).cloned().collect(),
    }
}
