//! One fetch from one broker.

use std::{collections::BTreeMap, fmt::Display, rc::Rc, time::Duration};

use tidegate_kafka_codec::{
    records::{AbortedTransactions, Batch, Chunk, chunks},
    typed::{
        ResponseError,
        messages::{
            FetchRequest,
            fetch_request::{FetchPartition, FetchTopic},
            fetch_response::PartitionData,
        },
    },
};
use tidegate_model::api::IsolationLevel;
use tokio::time::{Instant, sleep};

use super::{
    Commits,
    assignment::AssignmentState,
    validation::{after_out_of_range, moved_positions},
};
use crate::{
    ClientError, Partition,
    client::{FRESH, REQUEST_TIMEOUT},
    connection::Address,
    error::check,
    partition::{Offsets, TopicTag, by_topic},
    retry::backoff,
};

/// How long the broker holds a fetch while it has no records. Long, because most clients are idle.
const FETCH_WAIT_MS: u16 = 10_000;

/// After a longer pause between two fetches, the topic may have been deleted and created again without an error.
const UNNOTICED_GAP: Duration = Duration::from_secs(1);

/// A partition to fetch from.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) slot: usize,
    pub(super) partition: Partition,
    pub(super) offset: i64,
    /// The topic that the offset belongs to.
    pub(super) topic: Option<TopicTag>,
    /// The current one, as far as the client knows.
    pub(super) leader_epoch: i32,
    /// When its last fetch has ended.
    pub(super) idle_since: Instant,
    /// Since when its fetches have been failing.
    pub(super) failing_since: Option<Instant>,
}

/// What a fetch has brought for one partition.
#[derive(Debug)]
pub(super) enum Fetched {
    /// Each with whether it has records for the reader, which markers and aborted transactions do not.
    Batches(Vec<(Batch, bool)>),
    /// The position no longer exists, and this one replaces it.
    Reset(i64),
    /// It was not fetched.
    Unchanged,
}

pub(super) type Responses = Vec<(Request, Result<Fetched, ClientError>)>;

/// Fetches from the leader of `requests`. After a failure it pauses and looks for their new leaders.
pub(super) async fn fetch(
    shared: Rc<AssignmentState>,
    epoch: u64,
    leader: Option<Address>,
    mut requests: Vec<Request>,
) -> Responses {
    // Boxed, because idle consumers hold this future.
    let sent = match Box::pin(validate(&shared, leader, &mut requests)).await {
        Ok((_, moved)) if !moved.is_empty() => return reset(requests, &moved),
        Ok((leader, _)) => send(&shared, &leader, &requests).await,
        Err(error) => Err(error),
    };
    let mut responses = match sent {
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

/// Returns the leader, and new positions for the partitions that need one.
async fn validate(
    shared: &AssignmentState,
    leader: Option<Address>,
    requests: &mut [Request],
) -> Result<(Address, Offsets), ClientError> {
    let leader = leader.ok_or(ClientError::Broker(ResponseError::LeaderNotAvailable))?;
    let paused = requests
        .iter()
        .filter(|request| request.idle_since.elapsed() > UNNOTICED_GAP);
    shared
        .client
        .refresh(paused.map(|request| &request.partition), UNNOTICED_GAP)
        .await;
    for request in &mut *requests {
        request.leader_epoch = shared.client.metadata.leader_epoch(&request.partition);
    }
    let moved = moved_positions(shared, &leader, requests).await?;
    Ok((leader, moved))
}

fn reset(requests: Vec<Request>, moved: &Offsets) -> Responses {
    let response = |request: Request| {
        let fetched = moved
            .get(&request.partition)
            .map_or(Fetched::Unchanged, |offset| Fetched::Reset(*offset));
        (request, Ok(fetched))
    };
    requests.into_iter().map(response).collect()
}

async fn send(
    shared: &AssignmentState,
    leader: &Address,
    requests: &[Request],
) -> Result<Vec<(Partition, PartitionData)>, ClientError> {
    let parts = requests.iter().map(|request| {
        let part = FetchPartition::default()
            .with_partition(request.partition.index)
            .with_fetch_offset(request.offset)
            .with_current_leader_epoch(request.leader_epoch);
        (
            &request.partition,
            part.with_partition_max_bytes(shared.fetch_bytes_max),
        )
    });
    let request = FetchRequest::default()
        .with_max_wait_ms(FETCH_WAIT_MS.into())
        .with_min_bytes(1)
        .with_isolation_level((shared.isolation_level == IsolationLevel::ReadCommitted).into())
        .with_max_bytes(shared.fetch_bytes_max)
        .with_topics(by_topic(parts, |name, parts| {
            FetchTopic::default()
                .with_topic(name)
                .with_partitions(parts)
        }));
    let limit = Duration::from_millis(FETCH_WAIT_MS.into()) + REQUEST_TIMEOUT;
    let response = shared.client.send(leader, &request, limit).await?;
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
    shared: &AssignmentState,
    requests: Vec<Request>,
    partitions: Vec<(Partition, PartitionData)>,
) -> Responses {
    let mut partitions = BTreeMap::from_iter(partitions);
    let mut responses = Vec::with_capacity(requests.len());
    for request in requests {
        let data = partitions.remove(&request.partition).unwrap_or_default();
        let result = match check(data.error_code) {
            Err(ClientError::Broker(ResponseError::OffsetOutOfRange)) => {
                after_out_of_range(shared, &request)
                    .await
                    .map(Fetched::Reset)
            }
            checked => checked
                .and_then(|()| batches(&request, &data))
                .map(Fetched::Batches),
        };
        // Before a commit can name the new position.
        if matches!(&result, Ok(Fetched::Batches(_))) {
            shared
                .group
                .leader_epochs
                .borrow_mut()
                .insert(request.partition.clone(), request.leader_epoch);
        }
        responses.push((request, result));
    }
    responses
}

fn batches(request: &Request, data: &PartitionData) -> Result<Vec<(Batch, bool)>, ClientError> {
    let unreadable = |cause: &dyn Display| {
        ClientError::protocol(format_args!(
            "{}#{}: {cause}",
            request.partition, request.offset
        ))
    };
    let listed = data.aborted_transactions.iter().flatten();
    let mut aborted =
        AbortedTransactions::new(listed.map(|one| (one.first_offset, one.producer_id.0)));
    let mut batches = Vec::new();
    for chunk in data.records.iter().flat_map(chunks) {
        match chunk {
            Ok(Chunk::Batch(batch)) => {
                let is_aborted = batch.is_transactional()
                    && aborted.includes(
                        batch.producer_id(),
                        batch.next_offset(),
                        batch.is_control(),
                    );
                let has_records = !is_aborted && !batch.is_control();
                batches.push((batch, has_records));
            }
            Ok(Chunk::Legacy(_)) if batches.is_empty() => {
                return Err(unreadable(&"records in a format older than Kafka 0.11"));
            }
            Err(error) if batches.is_empty() => return Err(unreadable(&error)),
            // The next fetch starts there.
            Ok(Chunk::Partial(_) | Chunk::Legacy(_)) | Err(_) => break,
        }
    }
    Ok(batches)
}

async fn commit_ahead(
    shared: &AssignmentState,
    epoch: u64,
    responses: &Responses,
) -> Result<(), ClientError> {
    let mut offsets = Offsets::new();
    for (request, result) in responses {
        // After a rebalance, this commit would count for the new generation.
        let is_active = shared
            .assignment
            .borrow()
            .active(epoch, request.slot)
            .is_some();
        if let (Ok(Fetched::Batches(batches)), true) = (result, is_active) {
            offsets.extend(
                batches
                    .last()
                    .map(|(last, _)| (request.partition.clone(), last.next_offset())),
            );
        }
    }
    shared.group.commit(&offsets).await
}

async fn back_off(shared: &AssignmentState, responses: &Responses) {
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
        shared
            .client
            .refresh(failed().map(|request| &request.partition), FRESH)
            .await;
    }
}
