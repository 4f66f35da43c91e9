//! What the process of a script does with a request.

use std::{sync::Arc, time::Duration};

use tidegate_expression::TimeAndRandom;

use super::{
    budget::{Budget, TIME_MAX},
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

/// Returns the processor time after which to kill the process, if `request` has several runs.
///
/// It leaves just enough time for the engine to interrupt a run. All runs are then repeated alone, so with the limit of a single
/// run, the others would wait twice as long for one that cannot be interrupted.
#[must_use]
pub fn batch_time_limit(request: &[u8]) -> Option<Duration> {
    let (_, later) = postcard::take_from_bytes::<RunRequest<'_>>(request).ok()?;
    (!later.is_empty()).then_some(TIME_MAX * 3 / 2)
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
