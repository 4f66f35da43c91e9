//! Tracks which records of a partition are acknowledged.

use std::collections::BTreeSet;

/// The state of one partition. Records are delivered in order, and acknowledged in any order.
#[derive(Debug)]
pub(super) struct OffsetTracker {
    /// The offset of the next record to deliver.
    pub(super) position: i64,
    /// Delivered, and neither acknowledged nor abandoned.
    pending: BTreeSet<i64>,
    /// The lowest offset that will never be acknowledged.
    abandoned: Option<i64>,
}

impl OffsetTracker {
    pub(super) fn new(position: i64) -> Self {
        Self {
            position,
            pending: BTreeSet::new(),
            abandoned: None,
        }
    }

    pub(super) fn deliver(&mut self, offset: i64) {
        self.pending.insert(offset);
        self.position = offset.saturating_add(1);
    }

    /// Records that a delivered record was acknowledged, or that it will not be.
    pub(super) fn settle(&mut self, offset: i64, is_acknowledged: bool) {
        if self.pending.remove(&offset) && !is_acknowledged {
            self.abandoned = Some(self.abandoned.map_or(offset, |lowest| lowest.min(offset)));
        }
    }

    pub(super) fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Returns the offset before which all records are acknowledged.
    pub(super) fn acknowledged(&self) -> i64 {
        let open = self
            .pending
            .first()
            .copied()
            .into_iter()
            .chain(self.abandoned);
        open.fold(self.position, i64::min)
    }
}

#[cfg(test)]
mod tests {
    use super::OffsetTracker;

    fn delivered(offsets: &[i64]) -> OffsetTracker {
        let mut tracker = OffsetTracker::new(offsets[0]);
        offsets.iter().for_each(|offset| tracker.deliver(*offset));
        tracker
    }

    #[test]
    fn commits_only_the_contiguous_prefix() {
        // Compaction leaves gaps.
        let mut tracker = delivered(&[5, 6, 9]);
        for (acknowledged, expected) in [(9, 5), (5, 6), (6, 10)] {
            tracker.settle(acknowledged, true);
            assert_eq!(tracker.acknowledged(), expected);
        }
    }

    #[test]
    fn never_commits_past_an_abandoned_record() {
        let mut tracker = delivered(&[0, 1, 2, 3]);
        for (offset, is_acknowledged) in [(0, true), (2, false), (1, false), (3, true)] {
            tracker.settle(offset, is_acknowledged);
        }
        assert_eq!(tracker.acknowledged(), 1);
        assert!(!tracker.has_pending());
    }
}
