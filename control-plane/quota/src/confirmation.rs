//! Proof that this node still owns what it thinks it owns, for windows so short that nothing of them is written anywhere.
//!
//! It is asked for only while such windows are in use. One round through consensus serves all shards.

use std::{sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_quota::time::CONFIRMED_MS;
use tidegate_state::query;
use tidegate_telemetry::tasks::Tasks;
use tokio::{
    sync::{Notify, watch},
    time::{sleep, timeout},
};

use crate::clock::Clock;

/// Pause between two rounds.
const PAUSE: Duration = Duration::from_millis(100);
/// Longest time of a round: a later answer would prove nothing.
const ROUND_TIMEOUT: Duration = Duration::from_millis(CONFIRMED_MS);
/// Longest time a report waits for the first round.
const WAIT_MAX: Duration = Duration::from_millis(200);
/// Age up to which a proof is worth having, in milliseconds.
const FRESH_MS: u64 = CONFIRMED_MS * 3 / 4;

/// An instant at which the owners of an epoch were the newest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Confirmed {
    pub(crate) epoch: u64,
    /// By this node's [`Clock`], before it asked.
    pub(crate) at_ms: u64,
}

/// What the last round came to; `None` if it failed, or before the first.
type Round = Option<Confirmed>;

/// Proofs on demand.
#[derive(Debug)]
pub(crate) struct Confirmation {
    wanted: Arc<Notify>,
    rounds: watch::Receiver<Round>,
    clock: Clock,
}

impl Confirmation {
    pub(crate) fn start(consensus: Consensus, clock: Clock, tasks: &Tasks) -> Self {
        let wanted = Arc::new(Notify::new());
        let (sender, rounds) = watch::channel(None);
        let confirming = confirm(consensus, clock, Arc::clone(&wanted), sender);
        tasks.spawn("quota confirmation", confirming);
        Self {
            wanted,
            rounds,
            clock,
        }
    }

    /// The newest proof; waits for one only if there has been none lately. Nobody waits after a round has failed: there may be
    /// no quorum for long, and the reports behind this one can do without a proof.
    pub(crate) async fn get(&self) -> Option<Confirmed> {
        self.wanted.notify_one();
        let mut rounds = self.rounds.clone();
        let is_first = rounds.has_changed().is_ok_and(|has_ended| !has_ended);
        let newest = *rounds.borrow_and_update();
        let has_failed = newest.is_none() && !is_first;
        if has_failed || newest.is_some_and(|newest| self.is_fresh(newest)) {
            return newest;
        }
        let answered = timeout(WAIT_MAX, rounds.changed()).await;
        answered.ok()?.ok()?;
        *rounds.borrow()
    }

    fn is_fresh(&self, confirmed: Confirmed) -> bool {
        self.clock.now_ms() < confirmed.at_ms + FRESH_MS
    }
}

async fn confirm(
    consensus: Consensus,
    clock: Clock,
    wanted: Arc<Notify>,
    rounds: watch::Sender<Round>,
) {
    loop {
        wanted.notified().await;
        let at_ms = clock.now_ms();
        let round = match consensus.read_index(ROUND_TIMEOUT).await {
            Ok(_index) => query::quota_owners(&consensus.state())
                .inspect_err(|error| tracing::error!(%error, "owners of quotas cannot be read"))
                .ok()
                .map(|owners| Confirmed {
                    epoch: owners.epoch,
                    at_ms,
                }),
            Err(error) => {
                tracing::debug!(%error, "short windows cannot be opened now");
                None
            }
        };
        rounds.send_replace(round);
        sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn the_first_round_is_waited_for_and_none_while_they_fail() {
        let (sender, rounds) = watch::channel(None);
        let clock = Clock::start();
        let confirmation = Confirmation {
            wanted: Arc::default(),
            rounds,
            clock,
        };
        assert_eq!(confirmation.get().now_or_never(), None);
        sender.send_replace(None);
        assert_eq!(confirmation.get().now_or_never(), Some(None));
        let confirmed = Some(Confirmed {
            epoch: 1,
            at_ms: clock.now_ms(),
        });
        sender.send_replace(confirmed);
        assert_eq!(confirmation.get().now_or_never(), Some(confirmed));
    }
}
