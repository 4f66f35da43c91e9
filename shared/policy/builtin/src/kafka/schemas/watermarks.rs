//! Which records were already stored when the registry was queried. Its negative result holds only for those.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
};

use tidegate_policy::KafkaRecord;

/// Maximum number of partitions of one query. Others need a later query.
const PARTITIONS_MAX: usize = 64;

/// The end offsets of partitions, by the hash of the topic and partition.
#[derive(Debug, Default)]
pub(super) struct Watermarks(BTreeMap<u64, i64>);

impl Watermarks {
    /// Adds the partition of a fetched record.
    pub(super) fn add(&mut self, record: &KafkaRecord) {
        if let Some(offset) = record.offset {
            self.raise(
                key(record),
                offset
                    .saturating_add(1)
                    .max(record.high_watermark.unwrap_or(0)),
            );
        }
    }

    /// Adds those of an earlier query, as far as there is room.
    pub(super) fn merge(&mut self, earlier: &Self) {
        for (key, end) in &earlier.0 {
            self.raise(*key, *end);
        }
    }

    pub(super) fn covers(&self, record: &KafkaRecord) -> bool {
        self.0
            .get(&key(record))
            .zip(record.offset)
            .is_some_and(|(end, offset)| offset < *end)
    }

    fn raise(&mut self, key: u64, end: i64) {
        if let Some(known) = self.0.get_mut(&key) {
            *known = end.max(*known);
        } else if self.0.len() < PARTITIONS_MAX {
            self.0.insert(key, end);
        }
    }
}

fn key(record: &KafkaRecord) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default()
        .hash_one((&record.broker_topic, record.partition))
}
