//! The limits of the audit log.

use std::time::Duration;

/// How long records are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditSettings {
    /// Zero turns the log off.
    pub retention: Duration,
    /// Total size of the administrators' records above which the oldest are deleted earlier.
    pub bytes_max: u64,
}
