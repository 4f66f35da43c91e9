//! Partitions, and positions in them.

use std::{collections::BTreeMap, fmt, str::FromStr};

use tidegate_kafka_codec::typed::messages::TopicName;

use crate::ClientError;

/// One partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    /// The topic.
    pub topic: TopicName,
    /// Its number, from 0.
    pub index: i32,
}

/// The offset of the next record to read, by partition.
pub(crate) type Offsets = BTreeMap<Partition, i64>;

/// The last record that was read in each partition, written as `orders@0#41,1#7;audit@2#900~CLUSTER`. In a partition where
/// none was read, the offset is the one before the start, which may be -1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cursor {
    pub(crate) offsets: Offsets,
    /// The end of the ID of the cluster that it is for. Gravitee's message IDs lack it.
    pub(crate) cluster: Option<String>,
}

pub(crate) fn topic_name(name: &str) -> TopicName {
    TopicName(name.to_owned().into())
}

/// Builds the nested lists of a request: `topic` gets the parts of consecutive partitions of one topic.
pub(crate) fn by_topic<'p, P, T>(
    parts: impl IntoIterator<Item = (&'p Partition, P)>,
    topic: impl Fn(TopicName, Vec<P>) -> T,
) -> Vec<T> {
    let mut topics: Vec<(&TopicName, Vec<P>)> = Vec::new();
    for (partition, part) in parts {
        match topics.last_mut() {
            Some((name, parts)) if **name == partition.topic => parts.push(part),
            _ => topics.push((&partition.topic, vec![part])),
        }
    }
    topics
        .into_iter()
        .map(|(name, parts)| topic(name.clone(), parts))
        .collect()
}

/// Writes partitions, each with the offset of its next record, as a [`Cursor`]; nothing if there is none.
pub(crate) fn write_cursor<'p>(
    out: &mut impl fmt::Write,
    offsets: impl Iterator<Item = (&'p Partition, i64)>,
    cluster: &str,
) -> fmt::Result {
    let mut topic = None;
    for (partition, next) in offsets {
        match topic.replace(&partition.topic) {
            Some(previous) if *previous == partition.topic => out.write_char(',')?,
            Some(_) => write!(out, ";{}@", &*partition.topic.0)?,
            None => write!(out, "{}@", &*partition.topic.0)?,
        }
        write!(out, "{}#{}", partition.index, next - 1)?;
    }
    topic.map_or(Ok(()), |_| write!(out, "~{cluster}"))
}

impl fmt::Display for Partition {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}@{}", &*self.topic.0, self.index)
    }
}

impl FromStr for Cursor {
    type Err = ClientError;

    fn from_str(text: &str) -> Result<Self, ClientError> {
        let (text, cluster) = text
            .split_once('~')
            .map_or((text, None), |(text, cluster)| {
                (text, Some(cluster.to_owned()))
            });
        parse(text)
            .map(|offsets| Self { offsets, cluster })
            .ok_or_else(|| ClientError::InvalidCursor("it is not the ID of a message".into()))
    }
}

fn parse(text: &str) -> Option<Offsets> {
    let mut offsets = Offsets::new();
    for topic in text.split(';') {
        let (name, positions) = topic.split_once('@')?;
        let name = topic_name(name);
        for position in positions.split(',') {
            let (index, last) = position.split_once('#')?;
            let partition = Partition {
                topic: name.clone(),
                index: index.parse().ok()?,
            };
            let next = last
                .parse::<i64>()
                .ok()?
                .checked_add(1)
                .filter(|next| *next >= 0)?;
            if offsets.insert(partition, next).is_some() {
                return None;
            }
        }
    }
    Some(offsets)
}

#[cfg(test)]
mod tests {
    use super::{Cursor, write_cursor};

    #[test]
    fn a_cursor_survives_a_round_trip() {
        let text = "audit@2#900;orders@0#41,1#-1~abc";
        let Cursor { offsets, cluster } = text.parse().unwrap();
        assert_eq!(Vec::from_iter(offsets.values().copied()), [901, 42, 0]);
        let mut written = String::new();
        write_cursor(
            &mut written,
            offsets.iter().map(|(partition, next)| (partition, *next)),
            &cluster.unwrap(),
        )
        .unwrap();
        assert_eq!(written, text);
    }

    #[test]
    fn rejects_malformed_cursors() {
        for text in [
            "",
            "a",
            "a@0",
            "a@0#",
            "a@x#1",
            "a@0#-2",
            "a@0#1,0#2",
            "a@0#1;",
            "a@0#9223372036854775807",
        ] {
            assert!(text.parse::<Cursor>().is_err(), "{text}");
        }
    }
}
