//! The consumer as its caller sees it: it fetches when the caller asks for a record and none is buffered.

use std::{collections::VecDeque, fmt, rc::Rc, time::Duration};

use futures::{FutureExt as _, StreamExt as _, future::LocalBoxFuture, stream::FuturesUnordered};
use tidegate_kafka_codec::{
    records::{Batch, Compression, Record, Records},
    typed::ResponseError,
};
use tidegate_policy::CostEstimate;
use tokio::{sync::Notify, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    ConsumerOptions, Receipt,
    assignment::{Handle, Shared},
    fetch::{Fetched, Request, Responses, fetch},
    group::Group,
    membership::{Membership, RECOVERY_TIME},
    start::Start,
};
use crate::{
    Client, ClientError, Partition,
    partition::{Offsets, write_cursor},
    retry::retry,
};

/// How long opening waits for a topic to be created or a leader to be elected.
const OPEN_RETRY: Duration = Duration::from_secs(5);
/// Maximum size of a decompressed batch.
const BATCH_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Typical decompression ratio.
const EXPANSION: usize = 4;

/// A record with its place.
#[derive(Debug)]
pub struct Consumed {
    /// Its partition.
    pub partition: Partition,
    /// Its offset.
    pub offset: i64,
    /// Its timestamp, in Unix milliseconds.
    pub timestamp_ms: i64,
    /// Its key, value and headers.
    pub record: Record,
    /// Acknowledges it.
    pub receipt: Receipt,
}

/// Reads the records of some topics. It leaves its group when it and all its receipts are dropped.
pub struct Consumer {
    handle: Rc<Handle>,
    /// The assignment that the other fields belong to.
    epoch: u64,
    /// The slots that are not being fetched, each with the time since which that has been failing.
    idle: VecDeque<(usize, Option<Instant>)>,
    fetches: FuturesUnordered<LocalBoxFuture<'static, Responses>>,
    buffered: VecDeque<(usize, Batch)>,
    current: Option<(usize, Batch, Records)>,
}

impl Consumer {
    /// Opens a consumer, whose membership runs in `tasks`. It does not wait for the group.
    ///
    /// # Errors
    /// The cluster is unreachable, a topic cannot be read, or the cursor is invalid.
    pub async fn open(
        client: &Rc<Client>,
        options: ConsumerOptions,
        tasks: &TaskTracker,
    ) -> Result<Self, ClientError> {
        let is_retriable = |error: &ClientError| match error {
            ClientError::Broker(ResponseError::UnknownTopicOrPartition) => {
                options.topics.may_create()
            }
            other => other.is_transient(),
        };
        let prepare = async || {
            Start::prepare(client, &options, &options.topics.partitions(client).await?).await
        };
        let start = retry(OPEN_RETRY, is_retriable, prepare).await?;
        let shared = Rc::new(Shared {
            client: Rc::clone(client),
            group: Group::new(Rc::clone(client), options.group),
            commits: options.commits,
            fetch_bytes_max: options.fetch_bytes_max,
            assignment: Default::default(),
            changed: Notify::new(),
            settled: Notify::new(),
        });
        let closed = CancellationToken::new();
        let membership = Membership {
            shared: Rc::clone(&shared),
            topics: options.topics,
            start,
            closed: closed.clone(),
            partitions: Vec::new(),
            committed: Offsets::new(),
        };
        tasks.spawn_local(membership.run());
        Ok(Self {
            handle: Rc::new(Handle {
                shared,
                _close: closed.drop_guard(),
            }),
            epoch: 0,
            idle: VecDeque::new(),
            fetches: FuturesUnordered::new(),
            buffered: VecDeque::new(),
            current: None,
        })
    }

    /// Waits until it has an assignment, which may be empty.
    ///
    /// # Errors
    /// It cannot join its group.
    pub async fn assigned(&mut self) -> Result<(), ClientError> {
        loop {
            {
                let assignment = self.handle.shared.assignment.borrow();
                assignment.failure.clone().map_or(Ok(()), Err)?;
                if !assignment.is_active || assignment.epoch != self.epoch {
                    (self.fetches, self.buffered, self.current) = Default::default();
                    self.idle = (0..assignment.partitions.len())
                        .map(|slot| (slot, None))
                        .collect();
                    self.epoch = assignment.epoch;
                }
                if assignment.is_active {
                    return Ok(());
                }
            }
            self.handle.shared.changed.notified().await;
        }
    }

    /// Returns its position as the text of a [`Cursor`](crate::Cursor); empty if it has no partition.
    pub fn cursor(&self) -> String {
        let assignment = self.handle.shared.assignment.borrow();
        let assigned = assignment
            .partitions
            .iter()
            .map(|(partition, tracker)| (partition, tracker.position));
        let unassigned = assignment
            .unassigned
            .iter()
            .map(|(partition, offset)| (partition, *offset));
        let mut text = String::with_capacity(64);
        // Writing to a string does not fail.
        let _ = write_cursor(
            &mut text,
            assigned.chain(unassigned),
            &self.handle.shared.client.metadata.cluster(),
        );
        text
    }

    /// Returns the next record. If the future is dropped, the consumer must be dropped too.
    ///
    /// # Errors
    /// The cluster rejects a request, or has been unavailable for half a minute.
    pub async fn next(&mut self) -> Result<Consumed, ClientError> {
        loop {
            self.assigned().await?;
            if self.current.is_some() {
                match self.read_current()? {
                    Some(consumed) => return Ok(consumed),
                    None => continue,
                }
            }
            if let Some((slot, batch)) = self.buffered.pop_front() {
                let records = Box::pin(self.decompress(&batch)).await?;
                self.current = Some((slot, batch, records));
                continue;
            }
            self.start_fetches();
            let responses = tokio::select! {
                Some(responses) = self.fetches.next() => responses,
                () = self.handle.shared.changed.notified() => continue,
            };
            self.accept(responses)?;
        }
    }

    /// Returns the next record of the current batch, or finishes that.
    fn read_current(&mut self) -> Result<Option<Consumed>, ClientError> {
        let mut assignment = self.handle.shared.assignment.borrow_mut();
        let Some((slot, batch, records)) = &mut self.current else {
            return Ok(None);
        };
        if let Some((partition, tracker)) = assignment.active(self.epoch, *slot) {
            let mut record = Record::default();
            while !batch.is_control() && records.read(&mut record)? {
                // A fetch returns whole batches, also from before its offset.
                let offset = batch.offset(&record);
                if offset >= tracker.position {
                    tracker.deliver(offset);
                    let receipt = Receipt {
                        handle: Rc::clone(&self.handle),
                        epoch: self.epoch,
                        slot: *slot,
                        offset,
                        is_acknowledged: false,
                    };
                    return Ok(Some(Consumed {
                        partition: partition.clone(),
                        offset,
                        timestamp_ms: batch.timestamp_ms(&record),
                        record,
                        receipt,
                    }));
                }
            }
            tracker.position = tracker.position.max(batch.next_offset());
        }
        self.current = None;
        Ok(None)
    }

    async fn decompress(&self, batch: &Batch) -> Result<Records, ClientError> {
        let is_compressed = batch.compression()? != Compression::None;
        let effort = CostEstimate::for_bytes(if is_compressed {
            batch.bytes().len() * EXPANSION
        } else {
            0
        });
        let services = &self.handle.shared.client.services;
        let records = services
            .run_or_offload(effort, batch, |batch| batch.records(BATCH_BYTES_MAX))
            .await;
        Ok(records.map_err(ClientError::protocol)??)
    }

    fn start_fetches(&mut self) {
        let shared = &self.handle.shared;
        let assignment = shared.assignment.borrow();
        let requests = self.idle.drain(..).filter_map(|(slot, failing_since)| {
            let (partition, tracker) = assignment.partitions.get(slot)?;
            Some(Request {
                slot,
                partition: partition.clone(),
                offset: tracker.position,
                failing_since,
            })
        });
        for (leader, requests) in shared
            .client
            .metadata
            .by_leader(requests, |request| &request.partition)
        {
            self.fetches
                .push(fetch(Rc::clone(shared), self.epoch, leader, requests).boxed_local());
        }
    }

    fn accept(&mut self, responses: Responses) -> Result<(), ClientError> {
        let mut served = Vec::new();
        for (
            Request {
                slot,
                failing_since,
                ..
            },
            result,
        ) in responses
        {
            match result {
                Ok(Fetched::Batches(batches)) if batches.is_empty() => {
                    self.idle.push_back((slot, None))
                }
                Ok(Fetched::Batches(batches)) => {
                    self.buffered
                        .extend(batches.into_iter().map(|batch| (slot, batch)));
                    served.push((slot, None));
                }
                Ok(Fetched::Reset(offset)) => {
                    if let Some((_, tracker)) = self
                        .handle
                        .shared
                        .assignment
                        .borrow_mut()
                        .active(self.epoch, slot)
                    {
                        tracker.position = offset;
                    }
                    self.idle.push_back((slot, None));
                }
                Err(error) => {
                    let since = failing_since.unwrap_or_else(Instant::now);
                    if !(error.is_retriable() || error.needs_rejoin())
                        || since.elapsed() > RECOVERY_TIME
                    {
                        return Err(error);
                    }
                    self.idle.push_back((slot, Some(since)));
                }
            }
        }
        // The broker fills a response in the order of the request, so a busy partition must not stay first.
        self.idle.extend(served);
        Ok(())
    }
}

impl fmt::Debug for Consumer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Consumer")
            .field("epoch", &self.epoch)
            .finish_non_exhaustive()
    }
}
