//! Rejects the variables that 0.4.0 read and this release does not.
//!
//! Any other unknown `TIDEGATE_…` variable is ignored, because Kubernetes and the command line use that prefix too.

use std::env;

/// Each variable of 0.4.0, and the one that replaces it.
const RENAMED: &[(&str, &str)] = &[
    (
        "TIDEGATE_ACCESS_LOG_SHARE",
        "TIDEGATE_ACCESS_LOG_SAMPLE_RATE",
    ),
    ("TIDEGATE_CERTIFICATE_LIFE", "TIDEGATE_CERTIFICATE_LIFETIME"),
    ("TIDEGATE_FORWARDED_FIELDS", "TIDEGATE_FORWARDED_HEADERS"),
    ("TIDEGATE_KAFKA_KEEP", "TIDEGATE_KAFKA_CONFIG_GRACE_PERIOD"),
    ("TIDEGATE_KAFKA_SESSION", "TIDEGATE_KAFKA_SESSION_LIFETIME"),
    ("TIDEGATE_PROBATION", "TIDEGATE_STABLE_AFTER"),
];

/// A variable that is set under a name that no program reads.
#[derive(Debug, thiserror::Error)]
#[error("{name}: unknown variable; rename it to {replacement}")]
pub struct RenamedVariable {
    name: &'static str,
    replacement: &'static str,
}

/// Keeps a server from starting with a default in place of a value that its operator has set.
///
/// # Errors
/// Names the first such variable, and its replacement.
pub fn reject_renamed_variables() -> Result<(), RenamedVariable> {
    match RENAMED.iter().find(|(name, _)| env::var_os(name).is_some()) {
        Some(&(name, replacement)) => Err(RenamedVariable { name, replacement }),
        None => Ok(()),
    }
}
