//! Writes marks to the replicated state: all that wait at once, in one entry of the log.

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
    shelf::{Outcome, Reservation},
};

/// Marks of one entry.
pub(crate) const AT_ONCE: usize = 1000;
/// Time after which the books ask for a mark again.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);
/// Time between two warnings that there is no room for marks.
const WARN_AGAIN: Duration = Duration::from_mins(1);
/// Pause before marks are written again that came in the middle of a change of owners.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

pub(crate) struct Marks {
    consensus: Consensus,
    quotas: Arc<Quotas>,
    /// Marks without room of which operators do not know yet.
    without_room: usize,
    warn_at: Instant,
}

impl Marks {
    pub(crate) fn new(consensus: Consensus, quotas: Arc<Quotas>) -> Self {
        Self {
            consensus,
            quotas,
            without_room: 0,
            warn_at: Instant::now(),
        }
    }

    /// Writes one entry after the other; what comes meanwhile is in the next.
    pub(crate) async fn write(mut self, mut waiting: mpsc::Receiver<Reservation>) {
        let mut batch = Vec::with_capacity(AT_ONCE);
        while waiting.recv_many(&mut batch, AT_ONCE).await > 0 {
            let deadline = Instant::now() + WRITE_TIMEOUT;
            while !batch.is_empty() && Instant::now() < deadline {
                batch = self.propose(batch, deadline).await;
            }
            batch.clear();
        }
    }

    /// Writes the marks of one epoch; returns those that are left.
    async fn propose(&mut self, batch: Vec<Reservation>, deadline: Instant) -> Vec<Reservation> {
        let quotas = Arc::clone(&self.quotas);
        let _writing = quotas.mark_writer.lock().await;
        let shelf = &quotas.shelf;
        let current = batch
            .into_iter()
            .filter_map(|reservation| Some((shelf.epoch_for(&reservation)?, reservation)));
        let current: Vec<_> = current.collect();
        let Some(epoch) = current.iter().map(|(epoch, _)| *epoch).max() else {
            return Vec::new();
        };
        // While the shelf follows a change, some places are behind.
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
        let left = deadline.saturating_duration_since(Instant::now());
        let reply = self.consensus.propose(txn, left).await;
        match reply {
            Ok(Reply::Done { numbers, .. }) => self.reserved(&now, &numbers),
            // Others are owners by now; this node learns it in a moment.
            Ok(Reply::Rejected { code, .. }) if code == code::EPOCH_OVER => {
                later.extend(now);
                sleep(RETRY_PAUSE).await;
            }
            Ok(reply @ (Reply::Rejected { .. } | Reply::Conflict { .. })) => {
                tracing::error!(?reply, "marks of quotas were refused");
            }
            Err(error) => {
                tracing::warn!(%error, "marks of quotas were not written; edges decide alone until they are");
            }
        }
        later
    }

    /// Tells the books what is durable, and the edges what they get for it. `without_room` are positions, in order.
    fn reserved(&mut self, reservations: &[Reservation], without_room: &[u64]) {
        self.without_room += without_room.len();
        if self.without_room > 0 && self.warn_at <= Instant::now() {
            tracing::warn!(
                count = self.without_room,
                "more counters with long windows than the state keeps; their owners count them in memory alone"
            );
            self.without_room = 0;
            self.warn_at = Instant::now() + WARN_AGAIN;
        }
        let written = reservations.len() - without_room.len();
        self.quotas
            .marks
            .fetch_add(written as u64, Ordering::Relaxed);
        let mut outcome = Outcome::default();
        for (position, reservation) in (0_u64..).zip(reservations) {
            let has_room = without_room.binary_search(&position).is_err();
            let shelf = &self.quotas.shelf;
            shelf.reserved(reservation, has_room, &mut outcome);
        }
        self.quotas.settle(outcome, None);
    }
}
