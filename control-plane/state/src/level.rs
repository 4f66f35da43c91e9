//! Feature levels: which operations all members of a cluster understand.
//!
//! The cluster's level is raised by [`SetFeatureLevel`](crate::op::SetFeatureLevel) once all members are upgraded. Until
//! then every replica rejects an operation whose [`required`](crate::op::required) level is higher. A transaction that
//! demands more than [`SUPPORTED`] is fatal, because skipping it would diverge.
//!
//! Only the state machine, Raft and offline recovery meet a level below [`MINIMUM`]. All other code may assume it.

pub use tidegate_release::{MINIMUM, SUPPORTED};

use crate::ApplyError;

/// Level from which an identity records when it was last seen.
pub(crate) const SEEN_IDENTITIES: u32 = 3;

/// Level from which an identity records when its token was created.
pub(crate) const TOKEN_CREATION: u32 = 7;

/// Stops the replica when the transaction is of a newer release.
pub(crate) fn check_release(min_level: u32) -> Result<(), ApplyError> {
    if min_level > SUPPORTED {
        return Err(ApplyError::LevelTooNew {
            needed: min_level,
            supported: SUPPORTED,
        });
    }
    Ok(())
}
