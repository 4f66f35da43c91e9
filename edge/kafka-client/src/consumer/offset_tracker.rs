//! Tracks which records of a partition are acknowledged.

use std::collections::BTreeMap;

use crate::partition::TopicTag;

/// The state of one partition. Records are delivered in order, and acknowledged in any order.
#[derive(Debug)]
pub(super) struct OffsetTracker {
    /// The offset of the next record to deliver.
    pub(super) position: i64,
    /// The topic that the offsets belong to.
    pub(super) topic: Option<TopicTag>,
    /// Delivered, and neither acknowledged nor abandoned; with the value of `resets` at that time.
    pending: BTreeMap<i64, u32>,
    /// The lowest offset that will never be acknowledged.
    abandoned: Option<i64>,
    /// The last record, while its reader waits before passing it on.
    pub(super) paused: Option<Delivered>,
    resets: u32,
}

/// A delivered record. After a truncation, another one has its offset.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delivered {
    offset: i64,
    resets: u32,
}

/// What has become of a delivered record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Settlement {
    Acknowledged,
    /// Its reader may have passed it on.
    Abandoned,
    /// Its reader has not passed it on, and reads no more.
    Unused,
}

impl OffsetTracker {
    pub(super) fn new(position: i64, topic: Option<TopicTag>) -> Self {
        Self {
            position,
            topic,
            pending: BTreeMap::new(),
            abandoned: None,
            paused: None,
            resets: 0,
        }
    }

    pub(super) fn deliver(&mut self, offset: i64) -> Delivered {
        self.paused = None;
        self.pending.insert(offset, self.resets);
        self.position = offset.saturating_add(1);
        Delivered {
            offset,
            resets: self.resets,
        }
    }

    pub(super) fn settle(&mut self, record: Delivered, settlement: Settlement) {
        let Delivered { offset, resets } = record;
        if self.pending.get(&offset) != Some(&resets) {
            return;
        }
        self.pending.remove(&offset);
        if settlement != Settlement::Acknowledged {
            self.abandoned = Some(self.abandoned.map_or(offset, |lowest| lowest.min(offset)));
        }
        if settlement == Settlement::Unused && self.is_last(record) {
            self.position = offset;
        }
    }

    /// Gives back the paused record, so that the partition's next owner reads it.
    pub(super) fn give_back_paused(&mut self) {
        if let Some(record) = self.paused.take() {
            self.settle(record, Settlement::Unused);
        }
    }

    pub(super) fn is_given_back(&self, record: Delivered) -> bool {
        self.position == record.offset && self.resets == record.resets
    }

    /// Moves the position, and forgets the records from there on, which no longer exist.
    pub(super) fn reset(&mut self, position: i64) {
        self.pending.split_off(&position);
        self.abandoned.take_if(|abandoned| *abandoned >= position);
        (self.position, self.resets) = (position, self.resets.wrapping_add(1));
    }

    pub(super) fn is_last(&self, record: Delivered) -> bool {
        self.position == record.offset.saturating_add(1)
    }

    pub(super) fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Returns the offset before which all records are acknowledged.
    pub(super) fn acknowledged(&self) -> i64 {
        let open = self
            .pending
            .keys()
            .next()
            .copied()
            .into_iter()
            .chain(self.abandoned);
        open.fold(self.position, i64::min)
    }
}

#[cfg(test)]
mod tests {
    use super::{
        OffsetTracker,
        Settlement::{Abandoned, Acknowledged},
    };

    #[test]
    fn commits_only_the_contiguous_prefix() {
        let mut tracker = OffsetTracker::new(5, None);
        // Compaction leaves gaps.
        let [first, second, third] = [5, 6, 9].map(|offset| tracker.deliver(offset));
        for (acknowledged, expected) in [(third, 5), (first, 6), (second, 10)] {
            tracker.settle(acknowledged, Acknowledged);
            assert_eq!(tracker.acknowledged(), expected);
        }
    }

    #[test]
    fn never_commits_past_an_abandoned_record() {
        let mut tracker = OffsetTracker::new(0, None);
        let delivered = [0, 1, 2, 3].map(|offset| tracker.deliver(offset));
        for (index, settlement) in [
            (0, Acknowledged),
            (2, Abandoned),
            (1, Abandoned),
            (3, Acknowledged),
        ] {
            tracker.settle(delivered[index], settlement);
        }
        assert_eq!(tracker.acknowledged(), 1);
        assert!(!tracker.has_pending());
    }

    #[test]
    fn a_truncated_record_does_not_acknowledge_its_successor() {
        let mut tracker = OffsetTracker::new(0, None);
        let [kept, truncated] = [0, 1].map(|offset| tracker.deliver(offset));
        tracker.reset(1);
        tracker.deliver(1);
        tracker.settle(truncated, Acknowledged);
        assert_eq!(tracker.acknowledged(), 0);
        tracker.settle(kept, Acknowledged);
        assert_eq!(tracker.acknowledged(), 1);
    }

    #[test]
    fn a_rebalance_gives_back_only_a_paused_record() {
        let mut tracker = OffsetTracker::new(0, None);
        let [passed_on, last] = [0, 1].map(|offset| tracker.deliver(offset));
        tracker.give_back_paused();
        assert!(tracker.position == 2 && !tracker.is_given_back(last));
        tracker.paused = Some(last);
        tracker.give_back_paused();
        assert!(tracker.position == 1 && tracker.is_given_back(last));
        assert!(!tracker.is_given_back(passed_on));
    }
}
