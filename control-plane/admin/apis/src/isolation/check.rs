//! Runs all rules on a write.

use tidegate_control_admin_core::{AdminError, PendingWrite, WriteRule};

use super::{groups, names, owners, routes, write::Write};

/// The write rule that applies the rules between teams. The caller has the permissions for the operations.
pub struct TeamIsolation;

impl WriteRule for TeamIsolation {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, pending: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        let (ops, mut notices) = (pending.changes(), pending.notices.clone());
        let write = Write {
            state: pending.state,
            principal: pending.principal,
            registry: pending.registry,
            ops: &ops,
        };
        names::check(write, &mut notices)?;
        groups::check(write, &mut notices)?;
        owners::check(write, &mut notices)?;
        routes::check(write, &mut notices)?;
        pending.notices = notices;
        Ok(())
    }
}
