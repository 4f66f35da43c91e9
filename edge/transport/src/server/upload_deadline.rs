//! The end of the time that a client has for its whole request body.

use std::time::Duration;

use crate::{
    body::BodyError,
    time_limit::TimeLimit,
    timers::{ticks, to_ticks},
};

/// Needs no timer: a client that sends nothing meets the limit of a pause first.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UploadDeadline {
    limit: Duration,
    last_tick: u64,
}

impl UploadDeadline {
    pub(crate) fn after(limit: Duration) -> Self {
        Self {
            limit,
            last_tick: ticks() + to_ticks(limit),
        }
    }

    /// Call it for each part of the body.
    pub(crate) fn check(self) -> Result<(), BodyError> {
        if ticks() > self.last_tick {
            return Err(BodyError::ClientTimeout(TimeLimit::upload(self.limit)));
        }
        Ok(())
    }
}
