//! Logs when members become unreachable or recover while this node leads. openraft would log this
//! on every message, ten times a second.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use openraft::{Raft, RaftMetrics, async_runtime::WatchReceiver as _};
use tokio::time::{Instant, sleep};

use crate::{
    disk_reserve::DiskReserve,
    members::{LIVENESS_TIMEOUT, alive},
    state_machine::StateMachine,
    status::Status,
    types::TypeConfig,
};

/// Interval between liveness polls.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Member liveness as logged since this node became leader.
#[derive(Debug)]
struct Liveness {
    since: Instant,
    unresponsive: BTreeSet<u64>,
    /// Members that were unresponsive in the last poll.
    suspects: BTreeSet<u64>,
}

/// Logs liveness changes, and tells `reserve` of them, until dropped.
pub(crate) async fn watch(raft: Raft<TypeConfig, StateMachine>, reserve: Arc<DiskReserve>) {
    let mut liveness = None;
    loop {
        sleep(POLL_INTERVAL).await;
        let unresponsive = unresponsive(&raft.metrics().borrow_watched());
        log_changes(&mut liveness, unresponsive);
        let voters = Status::from_metrics(&raft.metrics().borrow_watched(), 0).voters;
        match &liveness {
            Some(liveness) => reserve.followers.update(&voters, &liveness.unresponsive),
            None => reserve.followers.clear(),
        }
    }
}

/// Returns the unresponsive members, or `None` if this node is not the leader.
///
/// A distant learner may miss heartbeat deadlines; it counts as healthy if it is caught up.
fn unresponsive(metrics: &RaftMetrics<TypeConfig>) -> Option<BTreeSet<u64>> {
    let status = Status::from_metrics(metrics, 0);
    if !status.is_leader {
        return None;
    }
    let alive = alive(metrics, LIVENESS_TIMEOUT);
    let is_healthy = |id: &u64| {
        let is_caught_up = status.matched.get(id) == Some(&status.last_log);
        alive.contains(id) || is_caught_up && !status.voters.contains(id)
    };
    let members = status.members.iter().map(|member| member.id);
    Some(members.filter(|id| !is_healthy(id)).collect())
}

fn log_changes(liveness: &mut Option<Liveness>, unresponsive: Option<BTreeSet<u64>>) {
    let Some(unresponsive) = unresponsive else {
        *liveness = None;
        return;
    };
    let liveness = liveness.get_or_insert_with(|| Liveness {
        since: Instant::now(),
        unresponsive: BTreeSet::new(),
        suspects: BTreeSet::new(),
    });
    // A new leader has not received acks from all members yet.
    if liveness.since.elapsed() < LIVENESS_TIMEOUT {
        return;
    }
    // Require two polls in a row: one may fall between a write after an idle period and a distant
    // learner's ack.
    let confirmed: BTreeSet<u64> = unresponsive
        .intersection(&liveness.suspects)
        .copied()
        .collect();
    for node in confirmed.difference(&liveness.unresponsive) {
        tracing::warn!(node, "a member is not responding");
    }
    for node in liveness.unresponsive.difference(&confirmed) {
        tracing::info!(node, "the member is responding again");
    }
    liveness.unresponsive = confirmed;
    liveness.suspects = unresponsive;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn reports_unresponsive_members_after_grace_period() {
        let mut liveness = None;
        let mut poll = |unresponsive: Option<&[u64]>| {
            log_changes(
                &mut liveness,
                unresponsive.map(|ids| ids.iter().copied().collect()),
            );
            liveness
                .as_ref()
                .map(|liveness| liveness.unresponsive.len())
        };
        assert_eq!(poll(None), None);
        assert_eq!(poll(Some(&[2, 3])), Some(0), "no peer had time to respond");
        tokio::time::advance(LIVENESS_TIMEOUT).await;
        assert_eq!(poll(Some(&[3])), Some(0), "its response may be in flight");
        assert_eq!(poll(Some(&[2, 3])), Some(1));
        assert_eq!(poll(Some(&[3])), Some(1));
        assert_eq!(poll(Some(&[])), Some(0));
        assert_eq!(poll(None), None);
    }
}
