//! The `range` assignor and the messages that the members of a group exchange.
//!
//! Version 0 of both messages is written. Later versions only append fields, which are skipped, so a group may also
//! have members of the Java client and of librdkafka.

use std::collections::BTreeSet;

use bytes::{Buf as _, BufMut as _, Bytes};
use tidegate_kafka_codec::typed::messages::TopicName;

use crate::{
    Partition,
    partition::{by_topic, topic_name},
};

pub(super) const NAME: &str = "range";

/// Divides the sorted `partitions` among members, given in the order of their IDs by their topics.
pub(super) fn assign(
    members: &[BTreeSet<TopicName>],
    partitions: &[Partition],
) -> Vec<Vec<Partition>> {
    let mut assigned = vec![Vec::new(); members.len()];
    for mut left in partitions.chunk_by(|one, other| one.topic == other.topic) {
        let all = members.iter().zip(&mut assigned);
        let subscribers: Vec<_> = all
            .filter(|(topics, _)| topics.contains(&left[0].topic))
            .collect();
        for (remaining, (_, own)) in (1..=subscribers.len()).rev().zip(subscribers) {
            let (taken, rest) = left.split_at(left.len().div_ceil(remaining));
            own.extend_from_slice(taken);
            left = rest;
        }
    }
    assigned
}

pub(super) fn write_subscription(partitions: &[Partition]) -> Bytes {
    let mut out = write(partitions, |_, _| {});
    // The user data is the number of partitions: a member that rejoins starts a rebalance only if its subscription differs.
    out.put_i32(4);
    put_count(&mut out, partitions.len());
    out.into()
}

pub(super) fn write_assignment(partitions: &[Partition]) -> Bytes {
    let mut out = write(partitions, |out, indexes| {
        put_count(out, indexes.len());
        indexes.iter().for_each(|index| out.put_i32(*index));
    });
    // No user data.
    out.put_i32(-1);
    out.into()
}

/// Writes a list of topics, each followed by what `after_name` makes of its partitions.
fn write(partitions: &[Partition], after_name: impl Fn(&mut Vec<u8>, &[i32])) -> Vec<u8> {
    let topics = by_topic(
        partitions
            .iter()
            .map(|partition| (partition, partition.index)),
        |name, indexes| (name, indexes),
    );
    let mut out = vec![0, 0];
    put_count(&mut out, topics.len());
    for (name, indexes) in topics {
        // Topic names have at most 249 bytes.
        out.put_i16(i16::try_from(name.len()).unwrap_or(0));
        out.put_slice(name.as_bytes());
        after_name(&mut out, &indexes);
    }
    out
}

fn put_count(out: &mut Vec<u8>, count: usize) {
    out.put_i32(i32::try_from(count).unwrap_or(0));
}

pub(super) fn read_subscription(mut bytes: &[u8]) -> Option<BTreeSet<TopicName>> {
    bytes.try_get_i16().ok()?;
    (0..bytes.try_get_i32().ok()?)
        .map(|_| read_name(&mut bytes))
        .collect()
}

pub(super) fn read_assignment(mut bytes: &[u8]) -> Option<BTreeSet<Partition>> {
    let mut partitions = BTreeSet::new();
    // A member that gets nothing may get no message.
    if bytes.try_get_i16().is_err() {
        return Some(partitions);
    }
    for _ in 0..bytes.try_get_i32().ok()? {
        let topic = read_name(&mut bytes)?;
        for _ in 0..bytes.try_get_i32().ok()? {
            partitions.insert(Partition {
                topic: topic.clone(),
                index: bytes.try_get_i32().ok()?,
            });
        }
    }
    Some(partitions)
}

fn read_name(bytes: &mut &[u8]) -> Option<TopicName> {
    let length = usize::try_from(bytes.try_get_i16().ok()?).ok()?;
    Some(topic_name(
        std::str::from_utf8(bytes.split_off(..length)?).ok()?,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partitions(topics: &[(&str, i32)]) -> Vec<Partition> {
        let numbered = |(name, count): &(&str, i32)| {
            let topic = topic_name(name);
            (0..*count).map(move |index| Partition {
                topic: topic.clone(),
                index,
            })
        };
        topics.iter().flat_map(numbered).collect()
    }

    #[test]
    fn assigns_ranges_to_the_subscribers_of_each_topic() {
        let members = [&["a", "b"][..], &["a"], &["a", "b"]]
            .map(|topics| topics.iter().map(|name| topic_name(name)).collect());
        let assigned = assign(&members, &partitions(&[("a", 4), ("b", 1), ("c", 1)]));
        let names = |own: &Vec<Partition>| {
            own.iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(
            assigned.iter().map(names).collect::<Vec<_>>(),
            ["a@0 a@1 b@0", "a@2", "a@3"]
        );
    }

    #[test]
    fn reads_its_own_messages_and_rejects_truncated_ones() {
        let all = partitions(&[("a", 2), ("b", 1)]);
        let assignment = write_assignment(&all);
        assert_eq!(Vec::from_iter(read_assignment(&assignment).unwrap()), all);
        assert_eq!(read_assignment(&assignment[..12]), None);
        assert_eq!(
            read_subscription(&write_subscription(&all)).unwrap().len(),
            2
        );
        assert_eq!(read_subscription(&[0, 0, 0x7f, 0xff, 0xff, 0xff]), None);
    }
}
