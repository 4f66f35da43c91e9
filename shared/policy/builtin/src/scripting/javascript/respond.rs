//! What the process of a script does with a request.

use std::sync::Arc;

use tidegate_expression::TimeAndRandom;

use super::{
    engine,
    protocol::{RunRequest, RunResponse},
    reuse,
};

/// Runs the script of a request that [`tidegate_policy::ScriptProcesses`] has passed on, and returns the response. Some built-in
/// functions cannot be interrupted, so it may never return.
///
/// # Errors
/// Fails if `request` is not one of this policy.
pub fn respond(request: &[u8], clock: &Arc<dyn TimeAndRandom>) -> postcard::Result<Vec<u8>> {
    let request: RunRequest<'_> = postcard::from_bytes(request)?;
    let response = match request.kept {
        Some(script) => reuse::run(script, &request, clock),
        None => engine::run(&request, clock),
    };
    postcard::to_stdvec(&response.unwrap_or_else(|error| RunResponse {
        outcome: Err(error),
        is_slow: false,
    }))
}
