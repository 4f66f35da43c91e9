//! The messages between an edge and the process of a script. Both are the same program, so the format has no version.

use serde::{Deserialize, Serialize};
use tidegate_policy::ScriptId;

/// A run of a script.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RunRequest<'a> {
    /// The script whose kept engine the run uses; `None` for a new engine.
    pub(super) kept: Option<ScriptId>,
    pub(super) source: &'a str,
    /// Whether the value of the script is needed.
    pub(super) has_value: bool,
    /// The arguments of the prelude's `begin`.
    pub(super) json: &'a str,
    pub(super) request_body: Option<&'a str>,
    pub(super) response_body: Option<&'a str>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RunResponse {
    /// `Ok(None)` if the run asked for a kept engine and needs a new one.
    pub(super) outcome: Result<Option<RunOutcome>, String>,
    /// Whether the run took long enough to delay other scripts.
    pub(super) is_slow: bool,
}

/// Outcome of a run.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum RunOutcome {
    /// The script finished.
    Finished(Collected),
    /// The script waits for the HTTP calls in this JSON array.
    Suspended(String),
}

/// What the prelude has collected after a run.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Collected {
    /// The changes, as JSON.
    pub(super) changes: String,
    /// The value of the script as text.
    pub(super) value: Option<String>,
}
