//! The state that the two tasks of a consumer share, and the receipts that change it.

use std::{cell::RefCell, rc::Rc};

use tokio::sync::Notify;
use tokio_util::sync::DropGuard;

use super::{Commits, group::Group, offset_tracker::OffsetTracker};
use crate::{Client, ClientError, Partition, partition::Offsets};

#[derive(Debug)]
pub(super) struct Shared {
    pub(super) client: Rc<Client>,
    pub(super) group: Group,
    pub(super) commits: Commits,
    pub(super) fetch_bytes_max: i32,
    pub(super) assignment: RefCell<Assignment>,
    /// Wakes the reader when the assignment changes.
    pub(super) changed: Notify,
    /// Wakes the membership task when a receipt is settled.
    pub(super) settled: Notify,
}

/// The partitions that a consumer has now.
#[derive(Debug, Default)]
pub(super) struct Assignment {
    /// Counts assignments, so that records and receipts of an earlier one are ignored.
    pub(super) epoch: u64,
    /// Sorted. A position in it is called a slot.
    pub(super) partitions: Vec<(Partition, OffsetTracker)>,
    /// The part of its cursor that names partitions of other members.
    pub(super) unassigned: Offsets,
    /// Whether records may be delivered; false during a rebalance.
    pub(super) is_active: bool,
    /// The error that stopped the membership task.
    pub(super) failure: Option<ClientError>,
}

impl Shared {
    pub(super) fn update(&self, change: impl FnOnce(&mut Assignment)) {
        change(&mut self.assignment.borrow_mut());
        self.changed.notify_one();
    }
}

impl Assignment {
    pub(super) fn replace(&mut self, offsets: Offsets, unassigned: Offsets) {
        self.unassigned = unassigned;
        self.partitions = offsets
            .into_iter()
            .map(|(partition, offset)| (partition, OffsetTracker::new(offset)))
            .collect();
        self.epoch += 1;
        self.is_active = true;
    }

    /// Returns the tracker of a slot, if records of this epoch may be delivered.
    pub(super) fn active(
        &mut self,
        epoch: u64,
        slot: usize,
    ) -> Option<&mut (Partition, OffsetTracker)> {
        self.partitions
            .get_mut(slot)
            .filter(|_| self.is_active && self.epoch == epoch)
    }

    pub(super) fn offsets(&self, offset: impl Fn(&OffsetTracker) -> i64) -> Offsets {
        self.partitions
            .iter()
            .map(|(partition, tracker)| (partition.clone(), offset(tracker)))
            .collect()
    }
}

/// Keeps a consumer in its group, until the consumer and all its receipts are dropped.
#[derive(Debug)]
pub(super) struct Handle {
    pub(super) shared: Rc<Shared>,
    pub(super) _close: DropGuard,
}

/// The claim on one delivered record. If it is dropped unacknowledged, no later offset of the partition is committed.
#[derive(Debug)]
pub struct Receipt {
    pub(super) handle: Rc<Handle>,
    pub(super) epoch: u64,
    pub(super) slot: usize,
    pub(super) offset: i64,
    pub(super) is_acknowledged: bool,
}

impl Receipt {
    /// Marks the record as done with.
    pub fn acknowledge(mut self) {
        self.is_acknowledged = true;
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        let shared = &self.handle.shared;
        let mut assignment = shared.assignment.borrow_mut();
        if assignment.epoch == self.epoch
            && let Some((_, tracker)) = assignment.partitions.get_mut(self.slot)
        {
            tracker.settle(self.offset, self.is_acknowledged);
            shared.settled.notify_one();
        }
    }
}
