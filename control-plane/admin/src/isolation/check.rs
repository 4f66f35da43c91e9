//! Runs all rules on a write.

use tidegate_control_access::Principal;
use tidegate_state::{Op, StateReader};

use super::{Notices, RouteCache, Write, groups, names, owners, routes};
use crate::AdminError;

/// Applies the rules to the operations of a write that the caller has the permissions for.
pub(crate) fn check(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    cache: &RouteCache,
    ops: &[Op],
) -> Result<Notices, AdminError> {
    let (write, mut notices) = (
        Write {
            state,
            principal,
            ops,
        },
        Notices::default(),
    );
    names::check(write, &mut notices)?;
    groups::check(write, &mut notices)?;
    owners::check(write, &mut notices)?;
    routes::check(write, cache, &mut notices)?;
    Ok(notices)
}
