//! Runs all rules on a write.

use std::sync::Arc;

use tidegate_control_admin_core::{AdminError, PendingWrite, WriteRule};

use super::{RouteCache, groups, names, owners, routes, write::Write};

/// The write rule that applies the rules between teams. The caller has the permissions for the operations.
pub struct TeamIsolation(pub Arc<RouteCache>);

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
        routes::check(write, &self.0, &mut notices)?;
        pending.notices = notices;
        Ok(())
    }
}
