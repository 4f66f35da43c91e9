//! The batches that no node has acknowledged, within a limit on their memory.

use std::collections::VecDeque;

use tidegate_proto::analytics::v1::{Batch, Losses};

use crate::{
    batch::{PendingBatch, add_losses},
    excess::Excess,
};

/// Maximum number of batches that were sent and not acknowledged.
pub(crate) const WINDOW_BATCHES: usize = 8;

/// A batch that a node may have stored. It never changes again.
#[derive(Debug)]
struct SentBatch {
    sequence: u64,
    first_node: u64,
    batch: PendingBatch,
}

#[derive(Debug, Default)]
pub(crate) struct Buffer {
    bytes_max: usize,
    /// The memory of `sent` and `unsent`.
    bytes: usize,
    sent: VecDeque<SentBatch>,
    /// How many of `sent` were sent on the current stream.
    in_flight: usize,
    unsent: VecDeque<PendingBatch>,
    last_sequence: u64,
    /// Losses that wait for the next batch.
    unreported: Losses,
    /// All losses since the start.
    pub(crate) losses: Losses,
}

impl Buffer {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            ..Self::default()
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.sent.is_empty() && self.unsent.is_empty()
    }

    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Appends a batch unless it is empty, and makes room for it.
    pub(crate) fn push(&mut self, mut batch: PendingBatch) {
        add_losses(&mut self.losses, batch.losses);
        add_losses(&mut batch.losses, std::mem::take(&mut self.unreported));
        if batch.is_empty() {
            return;
        }
        self.bytes += batch.bytes();
        self.unsent.push_back(batch);
        self.shed();
    }

    /// Drops content and then records of the largest APIs, then whole batches, each from the oldest on, until the rest fits.
    fn shed(&mut self) {
        if self.bytes <= self.bytes_max {
            return;
        }
        // More than is needed, because this reads all records.
        let needed = self.bytes - self.bytes_max + self.bytes_max / 64;
        let mut excess = Excess::new(
            self.unsent.iter().flat_map(PendingBatch::record_sizes),
            needed,
        );
        for step in [PendingBatch::remove_contents, PendingBatch::remove_records] {
            for batch in &mut self.unsent {
                if excess.is_empty() {
                    break;
                }
                self.bytes -= batch.bytes();
                let lost = step(batch, &mut excess);
                self.bytes += batch.bytes();
                add_losses(&mut batch.losses, lost);
                add_losses(&mut self.losses, lost);
            }
        }
        while self.bytes > self.bytes_max
            && let Some(batch) = self.unsent.pop_front()
        {
            self.lose(&batch);
        }
    }

    /// Accounts for a batch that was removed and will never be stored.
    fn lose(&mut self, batch: &PendingBatch) {
        self.bytes -= batch.bytes();
        add_losses(&mut self.losses, batch.as_loss());
        // The next batch is the closest in time.
        let next = self.unsent.front_mut();
        let report = next.map_or(&mut self.unreported, |next| &mut next.losses);
        add_losses(report, batch.as_loss());
        add_losses(report, batch.losses);
    }

    /// Returns the next batch for the stream to `node`; `None` if there is none or the window is full.
    pub(crate) fn next(&mut self, node: u64) -> Option<Batch> {
        if self.in_flight == self.sent.len() {
            // Sent batches cannot be shed, so they must leave room for newer counts.
            let sent_bytes: usize = self.sent.iter().map(|sent| sent.batch.bytes()).sum();
            if self.sent.len() >= WINDOW_BATCHES || sent_bytes > self.bytes_max / 4 {
                return None;
            }
            let batch = self.unsent.pop_front()?;
            self.last_sequence += 1;
            self.sent.push_back(SentBatch {
                sequence: self.last_sequence,
                first_node: node,
                batch,
            });
        }
        let sent = self.sent.get(self.in_flight)?;
        self.in_flight += 1;
        Some(Batch {
            sequence: sent.sequence,
            first_node: sent.first_node,
            ..sent.batch.message()
        })
    }

    fn pop_in_flight(&mut self) -> Option<PendingBatch> {
        self.in_flight = self.in_flight.checked_sub(1)?;
        Some(self.sent.pop_front()?.batch)
    }

    /// Removes the oldest batch in flight. Returns false if that has another sequence number.
    pub(crate) fn acknowledge(&mut self, sequence: u64) -> bool {
        let is_oldest = self.sent.front().map(|sent| sent.sequence) == Some(sequence);
        let Some(batch) = is_oldest.then(|| self.pop_in_flight()).flatten() else {
            return false;
        };
        self.bytes -= batch.bytes();
        true
    }

    /// Drops the oldest batch in flight as lost.
    pub(crate) fn reject(&mut self) {
        if let Some(batch) = self.pop_in_flight() {
            self.lose(&batch);
        }
    }

    /// Makes [`Buffer::next`] start again at the oldest batch.
    pub(crate) fn rewind(&mut self) {
        self.in_flight = 0;
    }

    /// Drops all batches without counting them as lost.
    pub(crate) fn clear(&mut self) {
        *self = Self {
            last_sequence: self.last_sequence,
            losses: self.losses,
            ..Self::new(self.bytes_max)
        };
    }
}
