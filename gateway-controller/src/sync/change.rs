//! A change that is not stored yet.

use std::time::Duration;

use tidegate_model::gateway::Problem;
use tidegate_net::Backoff;
use tokio::time::Instant;

use super::manifest::Manifest;

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));

pub(super) struct Change {
    /// `None` for a deletion.
    pub manifest: Option<Manifest>,
    /// Why it was rejected, and when to try again.
    pub rejection: Option<(Problem, Instant)>,
    pub backoff: Backoff,
}

impl Change {
    pub(super) fn new(manifest: Option<Manifest>) -> Self {
        Self {
            manifest,
            rejection: None,
            backoff: BACKOFF,
        }
    }
}
