//! Schedules the comparison of the replicas, and tells its result.

use std::time::Duration;

use tidegate_state::{Txn, level, op::CheckState, query};
use tokio::time::{Instant, sleep};

use super::node::Consensus;
use crate::replica_check::CHECK_TIMEOUT;

/// Minimum applied entries between two checks.
const ENTRIES_MIN: u64 = 1_000;

/// Minimum time between two checks. The interval is also at least `COST_FACTOR` times the last
/// check's duration, which caps the cost at 1 % of a core.
const INTERVAL_MIN: Duration = Duration::from_secs(10);

const COST_FACTOR: u32 = 100;

/// How often the leader polls whether a check is due.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Proposes a check whenever one is due, while this node leads.
pub(crate) async fn schedule(consensus: Consensus) {
    let (mut last_index, mut pause) = (0, INTERVAL_MIN);
    let mut last = Instant::now();
    loop {
        sleep(POLL_INTERVAL).await;
        let status = consensus.status();
        let is_due =
            status.applied.saturating_sub(last_index) >= ENTRIES_MIN && last.elapsed() >= pause;
        if !status.is_leader || !is_due {
            continue;
        }
        let started = Instant::now();
        if let Some(index) = consensus.check_replicas().await {
            // The leader's hashing time stands in for that of the other nodes.
            while consensus.digest_at(index).is_none() && started.elapsed() < CHECK_TIMEOUT {
                sleep(POLL_INTERVAL).await;
            }
            last_index = index;
            pause = INTERVAL_MIN.max(started.elapsed().saturating_sub(POLL_INTERVAL) * COST_FACTOR);
        }
        last = Instant::now();
    }
}

impl Consensus {
    /// Makes all nodes compare their states now, and returns the log index of the check.
    ///
    /// Returns `None` if the proposal failed, or the cluster is below the minimum level, where a peer may not know the entry.
    pub async fn check_replicas(&self) -> Option<u64> {
        let level = query::feature_level(&self.state()).ok()?;
        if level < level::MINIMUM {
            return None;
        }
        let txn = Txn {
            actor: "replica check".to_owned(),
            ops: vec![CheckState {}.into()],
            ..Txn::default()
        };
        match self.propose(txn, CHECK_TIMEOUT).await {
            Ok(tidegate_state::Reply::Done { revision, .. }) => Some(revision),
            _ => None,
        }
    }
}
