//! Finds the batches of aborted transactions in a fetch response.

use std::collections::HashSet;

use tidegate_kafka_codec::typed::messages::fetch_response::AbortedTransaction;

/// Follows the batches of one partition, in order.
pub(super) struct AbortedTransactions {
    /// The first offset and the producer of those that have not begun yet, the last one first.
    ahead: Vec<(i64, i64)>,
    /// The producers whose current transaction is aborted.
    producers: HashSet<i64>,
}

impl AbortedTransactions {
    pub(super) fn new(listed: &[AbortedTransaction]) -> Self {
        let mut ahead = Vec::from_iter(
            listed
                .iter()
                .map(|one| (one.first_offset, one.producer_id.0)),
        );
        ahead.sort_unstable_by(|one, other| other.cmp(one));
        Self {
            ahead,
            producers: HashSet::new(),
        }
    }

    /// Returns whether a transactional batch that ends before `next_offset` is aborted. A control batch ends a transaction.
    pub(super) fn includes(&mut self, producer: i64, next_offset: i64, is_control: bool) -> bool {
        while let Some((_, producer)) = self.ahead.pop_if(|(first, _)| *first < next_offset) {
            self.producers.insert(producer);
        }
        if is_control {
            self.producers.remove(&producer)
        } else {
            self.producers.contains(&producer)
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_kafka_codec::typed::messages::ProducerId;

    use super::*;

    #[test]
    fn only_the_batches_between_the_start_and_the_marker_are_aborted() {
        let listed = AbortedTransaction::default()
            .with_producer_id(ProducerId(7))
            .with_first_offset(2);
        let mut aborted = AbortedTransactions::new(&[listed]);
        let batches = [
            (7, false),
            (7, true),
            (7, false),
            (8, false),
            (7, true),
            (7, false),
        ];
        let found = (1..)
            .zip(batches)
            .map(|(next, (producer, is_control))| aborted.includes(producer, next, is_control));
        assert_eq!(
            Vec::from_iter(found),
            [false, false, true, false, true, false]
        );
    }
}
