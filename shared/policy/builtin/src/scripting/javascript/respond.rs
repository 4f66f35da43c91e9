//! What the process of a script does with a request.

use std::sync::Arc;

use tidegate_expression::TimeAndRandom;

use super::{
    budget::Budget,
    engine,
    protocol::{BATCH_TIME_MAX, BatchResponse, RunRequest, RunResponse},
    reuse,
};

/// Does the runs of a request that [`tidegate_policy::ScriptProcesses`] has passed on, and returns the response. Some built-in
/// functions cannot be interrupted, so it may never return.
///
/// # Errors
/// Fails if `request` is not one of this policy.
pub fn respond(request: &[u8], clock: &Arc<dyn TimeAndRandom>) -> postcard::Result<Vec<u8>> {
    let (first, mut rest) = postcard::take_from_bytes::<RunRequest<'_>>(request)?;
    let (started, budget) = (clock.nanos(), Budget::default());
    // It costs a system call.
    if !rest.is_empty() {
        budget.start(clock);
    }
    let (first, mut later) = (run(&first, clock), Vec::new());
    while !rest.is_empty() && !budget.has_taken(BATCH_TIME_MAX) {
        let (next, after) = postcard::take_from_bytes::<RunRequest<'_>>(rest)?;
        later.push(run(&next, clock));
        rest = after;
    }
    postcard::to_stdvec(&BatchResponse {
        first,
        later,
        elapsed_nanos: clock.nanos().saturating_sub(started),
    })
}

fn run(request: &RunRequest<'_>, clock: &Arc<dyn TimeAndRandom>) -> RunResponse {
    let response = match request.kept {
        Some(script) => reuse::run(script, request, clock),
        None => engine::run(request, clock),
    };
    response.unwrap_or_else(|error| RunResponse {
        outcome: Err(error),
        is_slow: false,
    })
}
