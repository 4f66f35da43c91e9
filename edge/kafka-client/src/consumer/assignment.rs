//! The state that the two tasks of a consumer share, and the receipts that change it.

use std::{cell::RefCell, rc::Rc};

use tidegate_model::api::{IsolationLevel, OffsetReset};
use tokio::sync::Notify;
use tokio_util::sync::DropGuard;

use super::{
    Commits,
    group::Group,
    offset_tracker::{Delivered, OffsetTracker, Settlement},
};
use crate::{Client, ClientError, Partition, partition::Offsets};

#[derive(Debug)]
pub(super) struct AssignmentState {
    pub(super) client: Rc<Client>,
    pub(super) group: Group,
    pub(super) commits: Commits,
    pub(super) fetch_bytes_max: i32,
    pub(super) offset_reset: OffsetReset,
    pub(super) isolation_level: IsolationLevel,
    pub(super) assignment: RefCell<Assignment>,
    /// Wakes the reader when the assignment changes.
    pub(super) changed: Notify,
    /// Wakes the membership task when a receipt is settled.
    pub(super) settled: Notify,
}

/// Receipts share it, so that they still count if a rebalance leaves their partition with this member.
pub(super) type Tracker = Rc<RefCell<OffsetTracker>>;

/// The partitions that a consumer has now.
#[derive(Debug, Default)]
pub(super) struct Assignment {
    /// Counts assignments, so that fetches of an earlier one are ignored.
    pub(super) epoch: u64,
    /// Sorted. A position in it is called a slot.
    pub(super) partitions: Vec<(Partition, Tracker)>,
    /// The part of its cursor that names partitions of other members.
    pub(super) unassigned: Offsets,
    /// Whether records may be delivered; false during a rebalance.
    pub(super) is_active: bool,
    /// The error that stopped the membership task.
    pub(super) failure: Option<ClientError>,
}

impl AssignmentState {
    pub(super) fn update(&self, change: impl FnOnce(&mut Assignment)) {
        change(&mut self.assignment.borrow_mut());
        self.changed.notify_one();
    }
}

impl Assignment {
    pub(super) fn replace(&mut self, partitions: Vec<(Partition, Tracker)>, unassigned: Offsets) {
        (self.partitions, self.unassigned) = (partitions, unassigned);
        self.epoch += 1;
        self.is_active = true;
    }

    /// Returns the tracker of a slot, if records of this epoch may be delivered.
    pub(super) fn active(&self, epoch: u64, slot: usize) -> Option<&(Partition, Tracker)> {
        self.partitions
            .get(slot)
            .filter(|_| self.is_active && self.epoch == epoch)
    }

    fn owns(&self, tracker: &Tracker) -> bool {
        self.is_active
            && self
                .partitions
                .iter()
                .any(|(_, own)| Rc::ptr_eq(own, tracker))
    }

    pub(super) fn offsets(&self, offset: impl Fn(&OffsetTracker) -> i64) -> Offsets {
        self.partitions
            .iter()
            .map(|(partition, tracker)| (partition.clone(), offset(&tracker.borrow())))
            .collect()
    }

    pub(super) fn has_pending(&self) -> bool {
        self.partitions
            .iter()
            .any(|(_, tracker)| tracker.borrow().has_pending())
    }
}

/// Keeps a consumer in its group, until the consumer and all its receipts are dropped.
#[derive(Debug)]
pub(super) struct Handle {
    pub(super) shared: Rc<AssignmentState>,
    pub(super) _close: DropGuard,
}

/// The claim on one delivered record. If it is dropped unacknowledged, no later offset of the partition is committed.
#[derive(Debug)]
pub struct Receipt {
    pub(super) handle: Rc<Handle>,
    pub(super) tracker: Tracker,
    pub(super) record: Delivered,
    pub(super) settlement: Settlement,
}

impl Receipt {
    /// Marks the record as done with.
    pub fn acknowledge(mut self) {
        self.settlement = Settlement::Acknowledged;
    }

    /// Marks the record as not passed on, so that the group reads it again also if it commits before delivery. Returns whether it
    /// will, which needs it to be the last record that is read.
    #[must_use]
    pub fn give_back(mut self) -> bool {
        self.settlement = Settlement::Unused;
        let (shared, tracker) = (&self.handle.shared, self.tracker.borrow());
        let can_move_group = match shared.commits {
            Commits::Never => false,
            // A rebalance commits the position after the record.
            Commits::BeforeDelivery => shared.assignment.borrow().owns(&self.tracker),
            Commits::AfterAcknowledgement => true,
        };
        tracker.is_given_back(self.record) || (can_move_group && tracker.is_last(self.record))
    }

    /// Lets a rebalance give the record back until [`Self::resume`]. No further record may be read meanwhile.
    pub fn pause(&self) {
        if self.handle.shared.commits == Commits::BeforeDelivery {
            self.tracker.borrow_mut().paused = Some(self.record);
        }
    }

    /// Returns whether the record may still be passed on. Otherwise the group reads it again.
    #[must_use]
    pub fn resume(&self) -> bool {
        let mut tracker = self.tracker.borrow_mut();
        tracker.paused = None;
        !tracker.is_given_back(self.record)
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        self.tracker
            .borrow_mut()
            .settle(self.record, self.settlement);
        self.handle.shared.settled.notify_one();
    }
}
