//! Where a consumer starts in each partition.

use std::collections::BTreeSet;

use tidegate_kafka_codec::typed::{
    ResponseError,
    messages::{
        BrokerId, ListOffsetsRequest,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    },
};
use tidegate_model::api::OffsetReset;

use super::{Commits, ConsumerOptions, assignment::Shared};
use crate::{
    Client, ClientError, Cursor, Partition,
    client::REQUEST_TIMEOUT,
    error::check,
    metadata::FRESH,
    partition::{Offsets, by_topic},
};

/// The timestamps that stand for the two ends of a partition.
pub(super) const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

/// The offsets to start from, in the order of their precedence.
#[derive(Debug)]
pub(super) struct Start {
    /// Used once: the cursor, or the previous positions of a consumer without a group.
    pub(super) seeks: Offsets,
    /// Whether the group's offsets count.
    reads_committed: bool,
    /// The ends of the partitions when the consumer was opened, so that it misses nothing while it joins.
    latest: Offsets,
    /// Whether a partition without any of these starts at its oldest record, instead of failing.
    may_reset: bool,
}

impl Start {
    /// Checks the cursor, and records the ends of the partitions if it may start there.
    pub(super) async fn prepare(
        client: &Client,
        options: &ConsumerOptions,
        partitions: &[Partition],
    ) -> Result<Self, ClientError> {
        let mut start = Self {
            seeks: Offsets::new(),
            reads_committed: options.commits != Commits::Never || options.cursor.is_some(),
            latest: Offsets::new(),
            may_reset: options.offset_reset != OffsetReset::None,
        };
        match &options.cursor {
            Some(cursor) => {
                check_cursor(client, cursor, partitions).await?;
                start.seeks.clone_from(&cursor.offsets);
            }
            None if options.seek_ms.is_some() => {
                start.seeks = offsets_at(client, partitions, options.seek_ms).await?
            }
            None if options.offset_reset == OffsetReset::Latest => {
                start.latest = offsets_at(client, partitions, options.latest_ms).await?
            }
            None => {}
        }
        Ok(start)
    }

    /// Returns the offsets for an assignment, and those of them that the group has not committed.
    pub(super) async fn resolve(
        &self,
        shared: &Shared,
        assigned: BTreeSet<Partition>,
    ) -> Result<(Offsets, Offsets), ClientError> {
        let unknown: Vec<_> = assigned
            .iter()
            .filter(|partition| !self.seeks.contains_key(partition))
            .cloned()
            .collect();
        let committed = match self.reads_committed && !unknown.is_empty() {
            true => shared.group.committed(&unknown).await?,
            false => Offsets::new(),
        };
        let (mut offsets, mut missing) = (Offsets::new(), Vec::new());
        for partition in assigned {
            match [&self.seeks, &committed, &self.latest]
                .iter()
                .find_map(|known| known.get(&partition))
            {
                Some(offset) => drop(offsets.insert(partition, *offset)),
                None if self.may_reset => missing.push(partition),
                None => return Err(ClientError::NoOffset(partition.to_string().into())),
            }
        }
        // Also with `latest`: the partition is newer than the consumer, and so are all its records.
        offsets.extend(list_offsets(&shared.client, &missing, EARLIEST).await?);
        let mut uncommitted = offsets.clone();
        uncommitted.retain(|partition, _| !committed.contains_key(partition));
        Ok((offsets, uncommitted))
    }
}

async fn check_cursor(
    client: &Client,
    Cursor {
        offsets: cursor,
        cluster,
    }: &Cursor,
    partitions: &[Partition],
) -> Result<(), ClientError> {
    if cluster
        .as_ref()
        .is_some_and(|cluster| *cluster != *client.metadata.cluster())
    {
        return Err(ClientError::InvalidCursor(
            "it is for another cluster".into(),
        ));
    }
    let named: Vec<_> = cursor.keys().cloned().collect();
    if named
        .iter()
        .any(|partition| partitions.binary_search(partition).is_err())
    {
        return Err(ClientError::InvalidCursor(
            "it names a topic or a partition that this API does not read".into(),
        ));
    }
    let earliest = list_offsets(client, &named, EARLIEST).await?;
    let latest = list_offsets(client, &named, LATEST).await?;
    for (partition, offset) in cursor {
        if Some(offset) < earliest.get(partition) {
            return Err(ClientError::InvalidCursor(
                "the messages after it have expired".into(),
            ));
        }
        if Some(offset) > latest.get(partition) {
            return Err(ClientError::InvalidCursor(
                "it is beyond the newest message".into(),
            ));
        }
    }
    Ok(())
}

/// Returns the offsets of the first records at or after a time, or else the ends of the partitions.
async fn offsets_at(
    client: &Client,
    partitions: &[Partition],
    time_ms: Option<u64>,
) -> Result<Offsets, ClientError> {
    // The ends first, so that a record which arrives between the two requests is not skipped.
    let mut offsets = list_offsets(client, partitions, LATEST).await?;
    if let Some(time_ms) = time_ms.and_then(|time_ms| i64::try_from(time_ms).ok()) {
        let found = list_offsets(client, partitions, time_ms).await?;
        offsets.extend(found.into_iter().filter(|(_, offset)| *offset >= 0));
    }
    Ok(offsets)
}

/// Returns one end of each partition, or its offset at a timestamp. After an error, their leaders are fetched again for the next attempt.
pub(super) async fn list_offsets(
    client: &Client,
    partitions: &[Partition],
    end: i64,
) -> Result<Offsets, ClientError> {
    let listed = ask_leaders(client, partitions, end).await;
    if listed.is_err() {
        refresh_leaders(client, partitions.iter()).await;
    }
    listed
}

pub(super) async fn refresh_leaders(client: &Client, partitions: impl Iterator<Item = &Partition>) {
    for topic in partitions
        .map(|partition| &partition.topic)
        .collect::<BTreeSet<_>>()
    {
        // The request that needs the leader reports the outage.
        if client
            .partition_count(topic, FRESH, false)
            .await
            .is_err_and(|error| !error.is_transient())
        {
            return;
        }
    }
}

async fn ask_leaders(
    client: &Client,
    partitions: &[Partition],
    end: i64,
) -> Result<Offsets, ClientError> {
    let mut offsets = Offsets::new();
    for (leader, led) in client.metadata.by_leader(partitions, |partition| partition) {
        let leader = leader.ok_or(ClientError::Broker(ResponseError::LeaderNotAvailable))?;
        let parts = led.iter().map(|partition| {
            (
                *partition,
                ListOffsetsPartition::default()
                    .with_partition_index(partition.index)
                    .with_timestamp(end),
            )
        });
        let topics = by_topic(parts, |name, parts| {
            ListOffsetsTopic::default()
                .with_name(name)
                .with_partitions(parts)
        });
        let request = ListOffsetsRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_topics(topics);
        for topic in client
            .send(&leader, &request, REQUEST_TIMEOUT)
            .await?
            .topics
        {
            for found in topic.partitions {
                check(found.error_code)?;
                offsets.insert(
                    Partition {
                        topic: topic.name.clone(),
                        index: found.partition_index,
                    },
                    found.offset,
                );
            }
        }
    }
    match partitions
        .iter()
        .all(|partition| offsets.contains_key(partition))
    {
        true => Ok(offsets),
        false => Err(ClientError::protocol("the response lacks a partition")),
    }
}
