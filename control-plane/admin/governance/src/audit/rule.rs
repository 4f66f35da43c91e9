//! Adds the audit records to a write.

use tidegate_control_admin_core::{
    AdminError, PendingWrite, WriteRule, audit_log, audit_log::Patches,
    audit_settings::AuditSettings,
};

use super::entries::Entries;

/// The write rule that records the operations of a write in its own log entry.
pub struct AuditRecords(pub AuditSettings);

impl WriteRule for AuditRecords {
    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        let (state, call, ops) = (write.state, write.call, write.changes());
        if ops.is_empty() || !audit_log::is_on(call, self.0) {
            return Ok(());
        }
        let patches = Patches::new(audit_log::has_filled_share(state, call, self.0)?);
        let entries = Entries::of(state, &ops, patches)?;
        if !entries.is_empty() {
            write
                .records
                .ops
                .push(audit_log::append(state, call, self.0, entries)?);
        }
        Ok(())
    }
}
