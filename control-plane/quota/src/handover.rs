//! Hands exact counts over to the next owners, before an owner change and at shutdown.
//!
//! The owner closes the shards first, so that it grants no more of their tokens in this epoch. Only
//! then is it safe to lower their marks: a late write is either still correct, or rejected because
//! the epoch is over.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use prost::Message as _;
use tidegate_consensus::ProposeError;
use tidegate_proto::raft::v1::HandOverQuotasRequest;
use tidegate_quota::shard::Shard;
use tidegate_state::{QuotaMark, Reply, Txn, op::SetHighWaterMarks};
use tidegate_telemetry::{clock::now_ms, tasks::blocking};
use tokio::time::{Instant, timeout, timeout_at};

use crate::{Quotas, high_water::BATCH_MAX};

/// Timeout of a handover. Closed shards have no owner meanwhile; marks not written by then keep
/// their higher values.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(1500);
/// If shards are still closed after this time, the leader's owner change has failed.
const CLOSED_MAX: Duration = Duration::from_secs(2);
/// Size at which a log entry takes no further marks.
const ENTRY_BYTES: usize = 512 * 1024;

impl Quotas {
    /// Asks the `current` owners of an epoch to hand over the shards that move to the `next` ones.
    /// Waits for a bounded time.
    pub(crate) async fn request_handover(
        self: &Arc<Self>,
        epoch: u64,
        current: &[u64],
        next: &[u64],
    ) {
        let request = async |node_id: u64| {
            if node_id == self.context.node_id {
                self.hand_over(epoch, next.to_vec()).await;
            } else if let Ok((mut client, stamp)) = self.peers.member(node_id) {
                let request = HandOverQuotasRequest {
                    stamp: Some(stamp),
                    epoch,
                    next_owners: next.to_vec(),
                };
                if let Err(error) = client.hand_over_quotas(request).await {
                    tracing::debug!(node_id, %error, "owner did not hand over its counters");
                }
            }
        };
        let requests = join_all(current.iter().copied().map(request));
        // The change of owners is safe without a handover.
        if timeout(HANDOVER_TIMEOUT, requests).await.is_err() {
            tracing::warn!(
                epoch,
                "quota handover timed out; part of some limits may stay unused"
            );
        }
    }

    /// Hands over all shards. The node grants no tokens afterwards.
    pub async fn hand_over_all(self: &Arc<Self>) {
        let epoch = self.owners.borrow().epoch;
        let deadline = Instant::now() + HANDOVER_TIMEOUT;
        self.hand_over(epoch, Vec::new()).await;
        // A handover that the leader requested may have closed the shards, and still be writing their counts.
        drop(timeout_at(deadline, self.mark_writer.lock()).await);
    }

    /// Closes the shards that this node owns in `epoch` and not among the `next` owners, and stores their exact counts.
    pub async fn hand_over(self: &Arc<Self>, epoch: u64, next: Vec<u64>) {
        let own = Some(self.context.node_id);
        let lost = Shard::all().filter(|shard| shard.owner(&next) != own);
        let lost: Vec<Shard> = lost
            .filter(|shard| self.owned_shards.owns(*shard, epoch))
            .collect();
        if lost.is_empty() {
            return;
        }
        let deadline = Instant::now() + HANDOVER_TIMEOUT;
        // Probe first: if nothing can be written, as with a full disk, no new epoch would reopen
        // the shards.
        let probe = self.set_marks(epoch, Vec::new(), deadline).await;
        if !matches!(probe, Ok(Reply::Done { .. })) {
            return;
        }
        let Ok(_writing) = timeout_at(deadline, self.mark_writer.lock()).await else {
            return;
        };
        *self.closed.lock() = Some((epoch, Instant::now()));
        let quotas = Arc::clone(self);
        let marks = blocking(move || quotas.owned_shards.close(&lost, epoch)).await;
        for entry in entries(marks.unwrap_or_default()) {
            let written = self.set_marks(epoch, entry, deadline).await;
            if !matches!(written, Ok(Reply::Done { .. })) {
                tracing::warn!(
                    ?written,
                    "exact quota counts were not stored; part of some limits stays unused"
                );
                return;
            }
        }
    }

    /// Returns whether shards were closed for an owner change that has not happened. Only a new
    /// epoch reopens them.
    pub(crate) fn is_handover_overdue(&self, epoch: u64) -> bool {
        let closed = *self.closed.lock();
        let is_running = self.context.is_quota_candidate();
        is_running && closed.is_some_and(|(of, at)| of == epoch && at.elapsed() > CLOSED_MAX)
    }

    /// Replaces marks in one log entry. Unless there are none, the caller holds `mark_writer`.
    pub(crate) async fn set_marks(
        &self,
        epoch: u64,
        marks: Vec<QuotaMark>,
        deadline: Instant,
    ) -> Result<Reply, ProposeError> {
        let txn = Txn {
            actor: "quotas".to_owned(),
            time_ms: now_ms(),
            ops: vec![SetHighWaterMarks { epoch, marks }.into()],
            ..Txn::default()
        };
        let remaining = deadline.saturating_duration_since(Instant::now());
        self.consensus().propose(txn, remaining).await
    }
}

/// Splits marks into log entries of bounded size.
fn entries(marks: Vec<QuotaMark>) -> Vec<Vec<QuotaMark>> {
    let mut entries: Vec<Vec<QuotaMark>> = Vec::new();
    let mut bytes = 0;
    for mark in marks {
        let size = mark.encoded_len();
        match entries.last_mut() {
            Some(entry) if entry.len() < BATCH_MAX && bytes < ENTRY_BYTES => {
                bytes += size;
                entry.push(mark);
            }
            Some(_) | None => {
                bytes = size;
                entries.push(vec![mark]);
            }
        }
    }
    entries
}

#[cfg(test)]
mod tests {
    use tidegate_state::QuotaHandover;

    use super::*;

    #[test]
    fn entries_are_bounded_by_count_and_size() {
        let lengths = |count, key_bytes| {
            let handover = Some(QuotaHandover {
                key: "k".repeat(key_bytes),
                ..QuotaHandover::default()
            });
            let mark = QuotaMark {
                handover,
                ..QuotaMark::default()
            };
            entries(vec![mark; count])
                .iter()
                .map(Vec::len)
                .collect::<Vec<_>>()
        };
        assert_eq!(lengths(BATCH_MAX + 1, 1), [BATCH_MAX, 1]);
        assert_eq!(lengths(5, ENTRY_BYTES / 2), [2, 2, 1]);
    }
}
