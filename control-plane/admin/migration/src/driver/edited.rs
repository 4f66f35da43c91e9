//! Keeps an edit that was made here, and reports how the object then differs from Gravitee's.

use tidegate_control_admin_core::{AdminError, PreparedWrite};
use tidegate_migration_item::{Body, ItemKind, RESUMED};
use tidegate_proto::admin::v1::migrate_item_response::Outcome;

use super::{digest::Digest, transaction::Transaction};
use crate::{grants::Mode, record::Status};

impl<'a> Transaction<'a> {
    pub(super) fn keep_edit(mut self) -> Result<PreparedWrite, AdminError> {
        let job = self.job;
        self.reconcile_grants(Mode::Full)?;
        // Gravitee has it again, and a later removal must withdraw these grants.
        if self.record.status == Status::Removed {
            self.record.status = Status::Outdated;
        }
        if !matches!(job.item.body, Body::Unmappable) {
            self.importer.merge(&mut self.cx, &job.item)?;
        }
        let mut missing = Vec::new();
        let has_conflict = self.record.written != self.digest
            && !self.unmerged_digest()?.matches(&self.record.unmerged);
        if has_conflict {
            let key = self.cx.key;
            let message = format!(
                "it has changed both here and in Gravitee, and keeps its settings here: make the same change here, \
                 or take Gravitee's version with `--overwrite {}/{}`",
                key.kind, key.id
            );
            self.cx.needs_work("edit-conflict", "", message);
        }
        // An item that was stored before the edit may never have been deployed, and neither may its assets.
        if has_conflict
            || self.record.status == Status::Incomplete
            || self.missing_asset()?.is_some()
        {
            missing = self.importer.missing_protections(&self.cx, &job.item)?;
        }
        if !missing.is_empty() {
            let message = format!(
                "the version that is deployed here may admit requests that Gravitee rejects: compare {}",
                missing.join(", ")
            );
            self.cx.needs_work("missing-protection", "", message);
        }
        if job.item.body.is_active_in_gravitee() && !self.was_active() {
            self.resume(missing.is_empty())?;
        }
        self.finish(Outcome::EditedHere, false)
    }

    /// Returns the digest of those parts of the item that an edit keeps out.
    pub(super) fn unmerged_digest(&self) -> Result<Digest<'a>, AdminError> {
        let job = self.job;
        let mut body = job.item.body.clone();
        self.importer.clear_merged(&mut body);
        Digest::new(&job.migration.files.keys, &(&job.item.name, &body))
    }

    /// Undoes the stop of an earlier run, or else reports that the object is active only in Gravitee.
    fn resume(&mut self, is_protected: bool) -> Result<(), AdminError> {
        let count = self.cx.write.ops.len();
        if self.record.is_suspended && is_protected {
            self.importer.resume(&mut self.cx, &self.record.local_id)?;
        }
        let inactive = match self.cx.key.kind {
            ItemKind::Api => {
                "it runs in Gravitee, but is stopped here: check it, and use `tidegate start`"
            }
            ItemKind::Subscription => {
                "it is accepted in Gravitee, but not here: if it is paused, use `tidegate subscription resume`"
            }
            _ => "it is active in Gravitee, but disabled here",
        };
        if self.cx.write.ops.len() > count {
            self.record.is_suspended = false;
            self.cx.differs(
                RESUMED,
                "",
                "it is active again as in Gravitee, and keeps its edits",
            );
        } else if self.record.is_suspended {
            self.cx.needs_work("inactive-here", "", inactive);
        } else {
            self.cx.differs("inactive-here", "", inactive);
        }
        Ok(())
    }
}
