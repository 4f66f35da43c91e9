//! Writes high-water marks to the replicated state, batching all queued marks into one log entry.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use tidegate_consensus::Consensus;
use tidegate_state::{Reply, Txn, code, op::MarkQuotas};
use tidegate_telemetry::clock::now_ms;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use crate::{
    Quotas,
    owned_shards::{Outcome, Reservation},
};

/// Maximum number of marks per log entry.
pub(crate) const BATCH_MAX: usize = 1000;
/// Bounds of the write timeout, after which the shard requests the mark again.
const WRITE_TIMEOUT_MIN: Duration = Duration::from_secs(1);
const WRITE_TIMEOUT_MAX: Duration = Duration::from_secs(8);
/// Minimum interval between warnings that the state has no capacity for marks.
const WARN_INTERVAL: Duration = Duration::from_mins(1);
/// Delay before retrying marks that were written during an owner change.
const RETRY_DELAY: Duration = Duration::from_millis(10);

pub(crate) struct MarkWriter {
    consensus: Consensus,
    quotas: Arc<Quotas>,
    /// Marks rejected for lack of capacity since the last warning.
    over_capacity: usize,
    warn_at: Instant,
}

impl MarkWriter {
    pub(crate) fn new(consensus: Consensus, quotas: Arc<Quotas>) -> Self {
        Self {
            consensus,
            quotas,
            over_capacity: 0,
            warn_at: Instant::now(),
        }
    }

    /// Writes one entry at a time. Marks that arrive meanwhile go into the next.
    pub(crate) async fn write(mut self, mut queue: mpsc::Receiver<Reservation>) {
        let mut batch = Vec::with_capacity(BATCH_MAX);
        let mut last_write = Duration::ZERO;
        while queue.recv_many(&mut batch, BATCH_MAX).await > 0 {
            let started = Instant::now();
            let deadline = started + write_timeout(last_write);
            while !batch.is_empty() && Instant::now() < deadline {
                batch = self.propose(batch, deadline).await;
            }
            batch.clear();
            last_write = started.elapsed();
        }
    }

    /// Writes the marks of one epoch and returns the rest.
    async fn propose(&mut self, batch: Vec<Reservation>, deadline: Instant) -> Vec<Reservation> {
        let quotas = Arc::clone(&self.quotas);
        let _writing = quotas.mark_writer.lock().await;
        let shards = &quotas.owned_shards;
        let current = batch
            .into_iter()
            .filter_map(|reservation| Some((shards.epoch_for(&reservation)?, reservation)));
        let current: Vec<_> = current.collect();
        let Some(epoch) = current.iter().map(|(epoch, _)| *epoch).max() else {
            return Vec::new();
        };
        // While the shard table applies an owner change, some shards are still in the old epoch.
        let (now, later): (Vec<_>, Vec<_>) = current.into_iter().partition(|(of, _)| *of == epoch);
        let now: Vec<_> = now
            .into_iter()
            .map(|(_, reservation)| reservation)
            .collect();
        let mut later: Vec<_> = later
            .into_iter()
            .map(|(_, reservation)| reservation)
            .collect();
        let op = MarkQuotas {
            epoch,
            marks: now
                .iter()
                .map(|reservation| reservation.row.clone())
                .collect(),
        };
        let txn = Txn {
            actor: "quotas".to_owned(),
            time_ms: now_ms(),
            ops: vec![op.into()],
            ..Txn::default()
        };
        let remaining = deadline.saturating_duration_since(Instant::now());
        let reply = self.consensus.propose(txn, remaining).await;
        match reply {
            Ok(Reply::Done { numbers, .. }) => self.reserved(&now, &numbers),
            // The owners have changed; this node will learn of it shortly.
            Ok(Reply::Rejected { code, .. }) if code == code::EPOCH_OVER => {
                later.extend(now);
                sleep(RETRY_DELAY).await;
            }
            Ok(reply @ (Reply::Rejected { .. } | Reply::Conflict { .. })) => {
                tracing::error!(?reply, "quota marks were rejected");
            }
            Err(error) => {
                tracing::warn!(%error, "cannot write quota marks; edges fall back to local decisions until they are written");
            }
        }
        later
    }

    /// Notifies the shards which marks are durable and sends the resulting grants. `over_capacity`
    /// holds sorted positions in `reservations`.
    fn reserved(&mut self, reservations: &[Reservation], over_capacity: &[u64]) {
        self.over_capacity += over_capacity.len();
        if self.over_capacity > 0 && self.warn_at <= Instant::now() {
            tracing::warn!(
                count = self.over_capacity,
                "too many counters with long windows for the replicated state; their owners count them in memory only"
            );
            self.over_capacity = 0;
            self.warn_at = Instant::now() + WARN_INTERVAL;
        }
        let written = reservations.len() - over_capacity.len();
        self.quotas
            .marks_written
            .fetch_add(written as u64, Ordering::Relaxed);
        let mut outcome = Outcome::default();
        for (position, reservation) in (0_u64..).zip(reservations) {
            let has_capacity = over_capacity.binary_search(&position).is_err();
            let shards = &self.quotas.owned_shards;
            shards.reserved(reservation, has_capacity, &mut outcome);
        }
        self.quotas.dispatch(outcome, None);
    }
}

/// A write that times out releases no tokens, even if it commits. So the timeout grows while commits are slow.
fn write_timeout(last_write: Duration) -> Duration {
    last_write
        .saturating_mul(2)
        .clamp(WRITE_TIMEOUT_MIN, WRITE_TIMEOUT_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_write_timeout_outgrows_slow_commits() {
        let timeouts =
            [0, 1, 2, 3, 8].map(|last| write_timeout(Duration::from_secs(last)).as_secs());
        assert_eq!(timeouts, [1, 2, 4, 6, 8]);
    }
}
