//! The consumer as its caller sees it: it fetches when the caller asks for a record and none is buffered.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    rc::Rc,
    time::Duration,
};

use futures::{FutureExt as _, StreamExt as _, future::LocalBoxFuture, stream::FuturesUnordered};
use tidegate_edge_core::shares::SHARE_BACKOFF;
use tidegate_kafka_codec::{
    records::{Batch, Compression, Record, RecordError, Records},
    typed::ResponseError,
};
use tidegate_policy::{CostEstimate, OffloadError, budget::Resource};
use tokio::{sync::Notify, time::Instant};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    ConsumerOptions, LagProbe, Receipt,
    assignment::{AssignmentState, Handle},
    fetch::{Fetched, Request, Responses, fetch},
    group::Group,
    membership::{Membership, RECOVERY_TIME},
    offset_tracker::Settlement,
    start::Start,
};
use crate::{
    Client, ClientError, Partition,
    partition::{Offsets, write_cursor, write_tags},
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
    /// Set if the batch cannot be decoded from this offset on. `record` is then empty, and stands for the rest of the batch.
    pub defect: Option<RecordError>,
    /// Acknowledges it.
    pub receipt: Receipt,
}

/// Reads the records of some topics. It leaves its group when it and all its receipts are dropped.
pub struct Consumer {
    handle: Rc<Handle>,
    /// The assignment that the other fields belong to.
    epoch: u64,
    /// The slots that are not being fetched.
    idle: VecDeque<Idle>,
    fetches: FuturesUnordered<LocalBoxFuture<'static, Responses>>,
    /// By slot, each with whether it has records for the caller.
    buffered: VecDeque<(usize, Batch, bool)>,
    current: Option<(usize, Batch, Result<Records, RecordError>)>,
    /// The last assignment whose end the caller was told of.
    revoked_epoch: u64,
}

struct Idle {
    slot: usize,
    since: Instant,
    failing_since: Option<Instant>,
}

impl Idle {
    fn new(slot: usize, failing_since: Option<Instant>) -> Self {
        Self {
            slot,
            since: Instant::now(),
            failing_since,
        }
    }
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
        let prepare = async || Start::prepare(client, &options).await;
        let start = retry(OPEN_RETRY, is_retriable, prepare).await?;
        let shared = Rc::new(AssignmentState {
            client: Rc::clone(client),
            group: Group::new(Rc::clone(client), options.group, options.topics.digest()),
            commits: options.commits,
            fetch_bytes_max: options.fetch_bytes_max,
            offset_reset: options.offset_reset,
            isolation_level: options.isolation_level,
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
            revoked: BTreeMap::new(),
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
            revoked_epoch: 0,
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
                        .map(|slot| Idle::new(slot, None))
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

    /// Returns its position as the text of a [`Cursor`](crate::Cursor); empty if it has no partition. The cursor is
    /// for these topics, and not for later ones of the same names.
    pub fn cursor(&self) -> String {
        let (assignment, metadata) = (
            self.handle.shared.assignment.borrow(),
            &self.handle.shared.client.metadata,
        );
        let (assigned, unassigned) = (assignment.partitions.iter(), assignment.unassigned.iter());
        let offsets = assigned
            .clone()
            .map(|(partition, tracker)| (partition, tracker.borrow().position));
        let mut text = String::with_capacity(64);
        // Writing to a string does not fail.
        let _ = write_cursor(
            &mut text,
            offsets.chain(
                unassigned
                    .clone()
                    .map(|(partition, offset)| (partition, *offset)),
            ),
            &metadata.cluster(),
        );
        let tags = assigned.map(|(partition, tracker)| (partition, tracker.borrow().topic));
        let _ = write_tags(
            &mut text,
            tags.chain(
                unassigned.map(|(partition, _)| (partition, metadata.tag(&partition.topic))),
            ),
        );
        text
    }

    /// Returns a probe for its lag.
    pub fn lag_probe(&self) -> LagProbe {
        LagProbe(Rc::downgrade(&self.handle.shared))
    }

    /// Returns the next record, or `None` when a rebalance begins, which waits briefly for the receipts so far. If the future is
    /// dropped, the consumer must be dropped too.
    ///
    /// # Errors
    /// Fails if the cluster rejects the consumer, or is unavailable for too long.
    pub async fn next(&mut self) -> Result<Option<Consumed>, ClientError> {
        loop {
            if !self.handle.shared.assignment.borrow().is_active && self.revoked_epoch != self.epoch
            {
                self.revoked_epoch = self.epoch;
                return Ok(None);
            }
            self.assigned().await?;
            if self.current.is_some() {
                match self.read_current() {
                    Some(consumed) => return Ok(Some(consumed)),
                    None => continue,
                }
            }
            if let Some((slot, batch, has_records)) = self.buffered.pop_front() {
                if has_records {
                    let records = Box::pin(self.decompress(&batch)).await?;
                    self.current = Some((slot, batch, records));
                } else {
                    self.finish(slot, &batch);
                }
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
    fn read_current(&mut self) -> Option<Consumed> {
        let (slot, batch, records) = self.current.as_mut()?;
        let consumed = self
            .handle
            .shared
            .assignment
            .borrow()
            .active(self.epoch, *slot)
            .and_then(|(partition, tracker)| {
                let position = tracker.borrow().position;
                let (offset, record, defect) = match first_from(position, batch, records) {
                    Ok(record) => record.map(|record| (batch.offset(&record), record, None))?,
                    Err(defect) => (
                        position.max(batch.base_offset()),
                        Record::default(),
                        Some(defect),
                    ),
                };
                let receipt = Receipt {
                    handle: Rc::clone(&self.handle),
                    tracker: Rc::clone(tracker),
                    record: tracker.borrow_mut().deliver(offset),
                    settlement: Settlement::Abandoned,
                };
                Some(Consumed {
                    partition: partition.clone(),
                    offset,
                    timestamp_ms: batch.timestamp_ms(&record),
                    record,
                    defect,
                    receipt,
                })
            });
        if let Some((slot, batch, _)) = self.current.take_if(|_| {
            consumed
                .as_ref()
                .is_none_or(|consumed| consumed.defect.is_some())
        }) {
            self.finish(slot, &batch);
        }
        consumed
    }

    /// Moves the position beyond a batch.
    fn finish(&self, slot: usize, batch: &Batch) {
        if let Some((_, tracker)) = self
            .handle
            .shared
            .assignment
            .borrow()
            .active(self.epoch, slot)
        {
            let mut tracker = tracker.borrow_mut();
            tracker.position = tracker.position.max(batch.next_offset());
        }
    }

    /// Waits while the API is over a share, because the batch may be committed already.
    async fn decompress(&self, batch: &Batch) -> Result<Result<Records, RecordError>, ClientError> {
        let is_compressed = batch
            .compression()
            .is_ok_and(|compression| compression != Compression::None);
        let effort = CostEstimate::for_bytes(if is_compressed {
            batch.bytes().len() * EXPANSION
        } else {
            0
        });
        let (services, mut backoff) = (&self.handle.shared.client.services, SHARE_BACKOFF);
        loop {
            let shares = services.shares.clone();
            let decompress = move |batch: &Batch| {
                // The size is known only afterwards. The job checks, so that queued jobs see each other's charges.
                if is_compressed {
                    shares.check_excess(Resource::Memory)?;
                }
                let mut records = batch.records(BATCH_BYTES_MAX);
                if let Ok(records) = &mut records {
                    shares.charge_bytes(records.content_mut());
                }
                Ok(records)
            };
            match services
                .run_or_offload(effort, batch, decompress)
                .await
                .flatten()
            {
                Err(OffloadError::Overloaded(_)) => tokio::time::sleep(backoff.next_delay()).await,
                records => return Ok(records?),
            }
        }
    }

    fn start_fetches(&mut self) {
        let shared = &self.handle.shared;
        let assignment = shared.assignment.borrow();
        let requests = self.idle.drain(..).filter_map(
            |Idle {
                 slot,
                 since,
                 failing_since,
             }| {
                let (partition, tracker) = assignment.partitions.get(slot)?;
                let tracker = tracker.borrow();
                Some(Request {
                    slot,
                    partition: partition.clone(),
                    offset: tracker.position,
                    topic: tracker.topic,
                    leader_epoch: -1,
                    idle_since: since,
                    failing_since,
                })
            },
        );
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
        for (request, result) in responses {
            let slot = request.slot;
            match result {
                Ok(Fetched::Batches(batches)) if !batches.is_empty() => {
                    self.buffered.extend(
                        batches
                            .into_iter()
                            .map(|(batch, has_records)| (slot, batch, has_records)),
                    );
                    served.push(slot);
                }
                Ok(Fetched::Batches(_) | Fetched::Unchanged) => {
                    self.idle.push_back(Idle::new(slot, None))
                }
                Ok(Fetched::Reset(offset)) => {
                    self.reset(request, offset);
                    self.idle.push_back(Idle::new(slot, None));
                }
                Err(error) => {
                    let since = request.failing_since.unwrap_or_else(Instant::now);
                    if !(error.is_retriable() || error.needs_rejoin())
                        || since.elapsed() > RECOVERY_TIME
                    {
                        return Err(error);
                    }
                    self.idle.push_back(Idle::new(slot, Some(since)));
                }
            }
        }
        // The broker fills a response in the order of the request, so a busy partition must not stay first.
        self.idle
            .extend(served.into_iter().map(|slot| Idle::new(slot, None)));
        Ok(())
    }

    fn reset(&self, request: Request, offset: i64) {
        let shared = &self.handle.shared;
        if let Some((_, tracker)) = shared.assignment.borrow().active(self.epoch, request.slot) {
            let mut tracker = tracker.borrow_mut();
            tracker.reset(offset);
            tracker.topic = shared.client.metadata.tag(&request.partition.topic);
            shared
                .group
                .leader_epochs
                .borrow_mut()
                .insert(request.partition, request.leader_epoch);
            shared.settled.notify_one();
        }
    }
}

/// Returns the first record at or after `position`. A fetch returns whole batches, also from before its offset.
fn first_from(
    position: i64,
    batch: &Batch,
    records: &mut Result<Records, RecordError>,
) -> Result<Option<Record>, RecordError> {
    let (records, mut record) = (
        records.as_mut().map_err(|defect| defect.clone())?,
        Record::default(),
    );
    while records.read(&mut record)? {
        if batch.offset(&record) >= position {
            return Ok(Some(record));
        }
    }
    Ok(None)
}

impl fmt::Debug for Consumer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Consumer")
            .field("epoch", &self.epoch)
            .finish_non_exhaustive()
    }
}
