//! One fetch from one broker.

use std::{collections::BTreeMap, rc::Rc, time::Duration};

use tidegate_kafka_codec::{
    records::{Batch, Chunk, chunks},
    typed::{
        ResponseError,
        messages::{
            FetchRequest,
            fetch_request::{FetchPartition, FetchTopic},
            fetch_response::PartitionData,
        },
    },
};
use tokio::time::{Instant, sleep};

use super::{
    Commits,
    assignment::Shared,
    start::{EARLIEST, list_offsets, refresh_leaders},
};
use crate::{
    ClientError, Partition,
    client::REQUEST_TIMEOUT,
    connection::Address,
    error::check,
    partition::{Offsets, by_topic},
    retry::backoff,
};

/// How long the broker holds a fetch while it has no records. Long, because most clients are idle.
const FETCH_WAIT_MS: u16 = 10_000;

/// A partition to fetch from.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) slot: usize,
    pub(super) partition: Partition,
    pub(super) offset: i64,
    /// Since when its fetches have been failing.
    pub(super) failing_since: Option<Instant>,
}

/// What a fetch has brought for one partition.
#[derive(Debug)]
pub(super) enum Fetched {
    Batches(Vec<Batch>),
    /// The position no longer exists, and this is the oldest that does.
    Reset(i64),
}

pub(super) type Responses = Vec<(Request, Result<Fetched, ClientError>)>;

/// Fetches from the leader of `requests`. After a failure it pauses and looks for their new leaders.
pub(super) async fn fetch(
    shared: Rc<Shared>,
    epoch: u64,
    leader: Option<Address>,
    requests: Vec<Request>,
) -> Responses {
    let mut responses = match send(&shared, leader, &requests).await {
        // Boxed, because idle consumers hold this future.
        Ok(partitions) => Box::pin(read(&shared, requests, partitions)).await,
        Err(error) => requests
            .into_iter()
            .map(|request| (request, Err(error.clone())))
            .collect(),
    };
    if shared.commits == Commits::BeforeDelivery
        && let Err(error) = Box::pin(commit_ahead(&shared, epoch, &responses)).await
    {
        responses
            .iter_mut()
            .for_each(|(_, result)| *result = Err(error.clone()));
    }
    Box::pin(back_off(&shared, &responses)).await;
    responses
}

async fn send(
    shared: &Shared,
    leader: Option<Address>,
    requests: &[Request],
) -> Result<Vec<(Partition, PartitionData)>, ClientError> {
    let leader = leader.ok_or(ClientError::Broker(ResponseError::LeaderNotAvailable))?;
    let parts = requests.iter().map(|request| {
        let part = FetchPartition::default()
            .with_partition(request.partition.index)
            .with_fetch_offset(request.offset);
        (
            &request.partition,
            part.with_partition_max_bytes(shared.fetch_bytes_max),
        )
    });
    let request = FetchRequest::default()
        .with_max_wait_ms(FETCH_WAIT_MS.into())
        .with_min_bytes(1)
        .with_max_bytes(shared.fetch_bytes_max)
        .with_topics(by_topic(parts, |name, parts| {
            FetchTopic::default()
                .with_topic(name)
                .with_partitions(parts)
        }));
    let limit = Duration::from_millis(FETCH_WAIT_MS.into()) + REQUEST_TIMEOUT;
    let response = shared.client.send(&leader, &request, limit).await?;
    check(response.error_code)?;
    let partitions = response.responses.into_iter().flat_map(|topic| {
        topic.partitions.into_iter().map(move |data| {
            (
                Partition {
                    topic: topic.topic.clone(),
                    index: data.partition_index,
                },
                data,
            )
        })
    });
    Ok(partitions.collect())
}

async fn read(
    shared: &Shared,
    requests: Vec<Request>,
    partitions: Vec<(Partition, PartitionData)>,
) -> Responses {
    let mut partitions = BTreeMap::from_iter(partitions);
    let mut responses = Vec::with_capacity(requests.len());
    for request in requests {
        let data = partitions.remove(&request.partition).unwrap_or_default();
        let result = match check(data.error_code) {
            // Retention has overtaken the consumer, or the topic is new. The oldest record loses the least.
            Err(ClientError::Broker(ResponseError::OffsetOutOfRange)) => {
                tracing::warn!(partition = %request.partition, offset = request.offset, "the offset of a consumer no longer exists; continuing at the oldest record");
                let earliest = list_offsets(
                    &shared.client,
                    std::slice::from_ref(&request.partition),
                    EARLIEST,
                )
                .await;
                earliest.map(|offsets| Fetched::Reset(offsets.into_values().next().unwrap_or(0)))
            }
            checked => checked.and_then(|()| batches(&data)).map(Fetched::Batches),
        };
        responses.push((request, result));
    }
    responses
}

fn batches(data: &PartitionData) -> Result<Vec<Batch>, ClientError> {
    let mut batches = Vec::new();
    for chunk in data.records.iter().flat_map(chunks) {
        match chunk? {
            Chunk::Batch(batch) => batches.push(batch),
            Chunk::Partial(_) => break,
            Chunk::Legacy(_) => {
                return Err(ClientError::protocol(
                    "records in a format older than Kafka 0.11",
                ));
            }
        }
    }
    Ok(batches)
}

async fn commit_ahead(
    shared: &Shared,
    epoch: u64,
    responses: &Responses,
) -> Result<(), ClientError> {
    let mut offsets = Offsets::new();
    for (request, result) in responses {
        // After a rebalance, this commit would count for the new generation.
        let is_active = shared
            .assignment
            .borrow_mut()
            .active(epoch, request.slot)
            .is_some();
        if let (Ok(Fetched::Batches(batches)), true) = (result, is_active) {
            offsets.extend(
                batches
                    .last()
                    .map(|last| (request.partition.clone(), last.next_offset())),
            );
        }
    }
    shared.group.commit(&offsets).await
}

async fn back_off(shared: &Shared, responses: &Responses) {
    let failed = || {
        responses
            .iter()
            .filter(|(_, result)| result.is_err())
            .map(|(request, _)| request)
    };
    let failing = failed().map(|request| {
        request
            .failing_since
            .map_or(Duration::ZERO, |since| since.elapsed())
    });
    if let Some(failing) = failing.min() {
        sleep(backoff(failing)).await;
        refresh_leaders(&shared.client, failed().map(|request| &request.partition)).await;
    }
}
