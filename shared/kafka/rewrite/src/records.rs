//! What policies do with records on their way, and what they demand of who produces them.
//!
//! A batch that no policy changes goes on as it came, compressed as it is. Consumers can lose records but not offsets: a batch
//! of which nothing is left still says where to go on. Producers cannot lose any, because a broker counts.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_kafka_codec::{
    Struct, Text, Value,
    records::{self, Batch, Chunk, Header, Record, RecordError, Rewriting, chunks},
    typed::ResponseError,
};
use tidegate_policy::{
    KafkaBatch, KafkaHeader, KafkaProducing, KafkaRecord, KafkaRecords, KafkaVerdict,
};

/// Longest batch that is looked into, decompressed. Brokers take batches of 1 MiB, as they come, if nobody changes that.
const BATCH_BYTES_MAX: usize = 64 * 1024 * 1024;
/// How much longer than they came all batches of a message may be beyond that: text is rarely compressed better.
const RATIO_MAX: usize = 16;

/// What a look into the records of one message needs.
#[derive(Debug)]
pub(crate) struct Room {
    /// What they may still take when they are decompressed. Thousands of batches fit into one message.
    pub(crate) bytes: usize,
    /// Whether a step was missing something.
    pub(crate) is_undecided: bool,
}

impl Room {
    /// For a message of a length.
    pub(crate) fn of(message_bytes: usize) -> Self {
        Self {
            bytes: message_bytes
                .saturating_mul(RATIO_MAX)
                .saturating_add(BATCH_BYTES_MAX),
            is_undecided: false,
        }
    }

    /// Whether any batch that is looked into has room.
    fn is_ample(&self) -> bool {
        self.bytes >= BATCH_BYTES_MAX
    }

    /// Reads a batch. One that cannot be read may have taken all the time of one that can.
    fn open(&mut self, batch: &Batch) -> Result<records::Records, RecordError> {
        let most = self.bytes.min(BATCH_BYTES_MAX);
        self.bytes -= most;
        let records = batch.records(most)?;
        self.bytes += most - records.bytes();
        Ok(records)
    }
}

/// The steps of one connection that look at records.
#[derive(Clone, Debug, Default)]
pub(crate) struct Records {
    pub(crate) publish: Vec<Arc<dyn KafkaRecords>>,
    pub(crate) subscribe: Vec<Arc<dyn KafkaRecords>>,
    pub(crate) producing: Vec<Arc<dyn KafkaProducing>>,
}

/// Why records of a partition may not go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refused {
    /// What the client is told.
    pub(crate) error: ResponseError,
    /// The reason in words.
    pub(crate) message: String,
    /// The record that is to blame, counted from the first one of its batch.
    pub(crate) record: Option<i32>,
}

impl Refused {
    fn new(error: ResponseError, message: impl Into<String>) -> Self {
        Self {
            error,
            message: message.into(),
            record: None,
        }
    }

    fn unreadable(error: &RecordError) -> Self {
        let code = match error {
            RecordError::Long(_) => ResponseError::MessageTooLarge,
            RecordError::UnknownCompression => ResponseError::UnsupportedCompressionType,
            RecordError::Headers(_) => ResponseError::InvalidRecord,
            RecordError::Malformed | RecordError::Checksum | RecordError::Damaged(_) => {
                ResponseError::CorruptMessage
            }
        };
        Self::new(code, error.to_string())
    }

    /// Clients come again after these errors.
    fn undecided(is_produced: bool) -> Self {
        let error = if is_produced {
            ResponseError::NotEnoughReplicas
        } else {
            ResponseError::KafkaStorageError
        };
        Self::new(error, "a policy cannot decide on the records now")
    }

    /// Old batches have no headers, and compressed ones are batches in batches.
    fn old() -> Self {
        let message = "records of a format before Kafka 0.11 cannot be looked at";
        Self::new(ResponseError::UnsupportedForMessageFormat, message)
    }
}

/// Where records belong.
struct Place {
    topic: Arc<str>,
    partition: i32,
    is_produced: bool,
}

impl Place {
    fn new(topic: &Text, partition: Option<i64>, is_produced: bool) -> Self {
        Self {
            topic: Arc::from(&**topic),
            // It was read as one of 32 bits.
            partition: partition
                .and_then(|index| index.try_into().ok())
                .unwrap_or(-1),
            is_produced,
        }
    }
}

impl Records {
    /// Whether a request to produce has to be looked into.
    pub(crate) fn see_produced(&self) -> bool {
        !self.publish.is_empty() || !self.producing.is_empty()
    }

    /// Whether fetched records have to be looked into.
    pub(crate) fn see_fetched(&self) -> bool {
        !self.subscribe.is_empty()
    }

    /// Decides on the records that a client produces to one partition, an element of `PartitionData`. `topic` is the client's
    /// name of it. Tells whether the records are others now.
    ///
    /// # Errors
    /// None of them may reach the broker.
    pub(crate) fn produce(
        &self,
        topic: &Text,
        acks: i16,
        partition: &mut Struct,
        room: &mut Room,
    ) -> Result<bool, Refused> {
        let Some(records) = partition.get("Records").and_then(Value::as_bytes).cloned() else {
            return Ok(false);
        };
        let mut chunks = chunks(&records);
        let batch = match chunks.next().transpose() {
            Ok(Some(Chunk::Batch(batch))) => batch,
            Ok(Some(Chunk::Old(_))) => return Err(Refused::old()),
            Ok(Some(Chunk::Rest(_))) => return Err(Refused::unreadable(&RecordError::Malformed)),
            Ok(None) => return Ok(false),
            Err(error) => return Err(Refused::unreadable(&error)),
        };
        if chunks.next().is_some() {
            // As brokers have it since there are batches of this format.
            let message = "a partition gets exactly one batch in a request to produce";
            return Err(Refused::new(ResponseError::InvalidRecord, message));
        }
        self.check(topic, acks, &batch)?;
        let place = Place::new(topic, partition.int("Index"), true);
        let changed = apply(&self.publish, &batch, &place, room)?;
        let is_changed = changed.is_some();
        if let Some(changed) = changed {
            partition.set("Records", Value::Bytes(changed));
        }
        Ok(is_changed)
    }

    fn check(&self, topic: &str, acks: i16, batch: &Batch) -> Result<(), Refused> {
        if self.producing.is_empty() {
            return Ok(());
        }
        let compression = batch.compression();
        let compression = compression.map_err(|error| Refused::unreadable(&error))?;
        let batch = KafkaBatch {
            topic,
            acks,
            compression: compression.name(),
            bytes: batch.bytes().len(),
            records: batch.count().try_into().unwrap_or(0),
            is_idempotent: batch.is_idempotent(),
            is_transactional: batch.is_transactional(),
        };
        let mut checks = self.producing.iter();
        checks
            .try_for_each(|step| step.check(&batch))
            .map_err(|reason| Refused::new(ResponseError::PolicyViolation, reason))
    }

    /// Decides on the records that a client gets from one partition, an element of `Partitions`. `topic` is the client's name
    /// of it. Tells whether the partition has changed.
    ///
    /// If a record is refused, the client first gets the batches before it, and the error when it asks for the next one. Batches
    /// for which there is no room are left out, as brokers do beyond the most bytes they are asked for.
    pub(crate) fn fetch(&self, topic: &Text, partition: &mut Struct, room: &mut Room) -> bool {
        let Some(records) = partition.get("Records").and_then(Value::as_bytes).cloned() else {
            return false;
        };
        if !self.see_fetched() || records.is_empty() {
            return false;
        }
        let place = Place::new(topic, partition.int("PartitionIndex"), false);
        let mut rewritten = Collected::default();
        let mut refused = None;
        for chunk in chunks(&records) {
            let has_room = room.is_ample();
            let decided = match chunk {
                Ok(Chunk::Batch(batch)) => apply(&self.subscribe, &batch, &place, room)
                    .map(|changed| rewritten.add(batch.bytes(), changed)),
                Ok(Chunk::Old(_)) => Err(Refused::old()),
                // Clients cannot use the beginning of a batch, but could read in it what they shall not see.
                Ok(Chunk::Rest(_)) => break,
                Err(error) => Err(Refused::unreadable(&error)),
            };
            match decided {
                Ok(()) => {}
                // It may be short enough when the client asks for it alone.
                Err(reason) if !has_room && reason.error == ResponseError::MessageTooLarge => break,
                Err(reason) => {
                    refused = Some(reason);
                    break;
                }
            }
        }
        if let Some(refused) = refused.filter(|_| rewritten.batches.is_empty()) {
            partition.set("ErrorCode", Value::Int(refused.error.code().into()));
        }
        rewritten.put(&records, partition)
    }
}

/// Batches of a partition that go on, from the first one on.
#[derive(Default)]
struct Collected {
    batches: Vec<Bytes>,
    /// Whether one of them is another one than before.
    is_changed: bool,
}

impl Collected {
    fn add(&mut self, before: &Bytes, changed: Option<Bytes>) {
        self.is_changed |= changed.is_some();
        self.batches.push(changed.unwrap_or_else(|| before.clone()));
    }

    /// Puts them into the partition in the place of what came, if that was something else. Tells whether it was.
    fn put(mut self, came: &Bytes, partition: &mut Struct) -> bool {
        let length: usize = self.batches.iter().map(Bytes::len).sum();
        let records = match self.batches.len() {
            _ if !self.is_changed && length == came.len() => return false,
            _ if !self.is_changed => came.slice(..length),
            1 => self.batches.swap_remove(0),
            _ => self.batches.concat().into(),
        };
        partition.set("Records", Value::Bytes(records));
        true
    }
}

/// Shows every record of a batch to the steps. Gives the new batch, if it is another one.
fn apply(
    steps: &[Arc<dyn KafkaRecords>],
    batch: &Batch,
    place: &Place,
    room: &mut Room,
) -> Result<Option<Bytes>, Refused> {
    // What became of a transaction is nobody's record. Brokers take no such batch from clients.
    if steps.is_empty() || batch.is_control() {
        return Ok(None);
    }
    let unreadable = |error| Refused::unreadable(&error);
    let mut records = room.open(batch).map_err(unreadable)?;
    let mut record = Record::default();
    let mut seen = KafkaRecord {
        topic: Arc::clone(&place.topic),
        partition: place.partition,
        offset: None,
        timestamp_ms: 0,
        key: None,
        value: None,
        headers: Vec::new(),
    };
    let mut rewriting: Option<Rewriting> = None;
    let mut is_undecided = false;
    while records.read(&mut record).map_err(unreadable)? {
        seen.offset = (!place.is_produced).then(|| batch.offset(&record));
        seen.timestamp_ms = batch.timestamp_ms(&record);
        show(&mut record, &mut seen);
        let verdict = verdict(steps, &mut seen);
        let refused = |message: String| Refused {
            record: Some(record.offset_delta),
            ..Refused::new(ResponseError::InvalidRecord, message)
        };
        let is_left = match verdict {
            KafkaVerdict::Keep => {
                if let Some(rewriting) = &mut rewriting {
                    rewriting.keep(&records);
                }
                continue;
            }
            KafkaVerdict::Change => true,
            KafkaVerdict::Drop if !place.is_produced => false,
            KafkaVerdict::Drop => {
                return Err(refused("records like this may not be produced".to_owned()));
            }
            KafkaVerdict::Refuse(reason) => return Err(refused(reason)),
            KafkaVerdict::Undecided => {
                // The steps see the others all the same, and get everything at once that they are missing.
                is_undecided = true;
                continue;
            }
        };
        let rewriting =
            rewriting.get_or_insert_with(|| Rewriting::before_last(&records, BATCH_BYTES_MAX));
        if is_left {
            take_back(&mut seen, &mut record);
            rewriting.add(&record).map_err(unreadable)?;
        }
    }
    if is_undecided {
        room.is_undecided = true;
        return Err(Refused::undecided(place.is_produced));
    }
    let rewritten = rewriting.map(|rewriting| rewriting.finish(batch));
    rewritten.transpose().map_err(unreadable)
}

/// What the steps make of a record, in order. The first one that stops it decides.
fn verdict(steps: &[Arc<dyn KafkaRecords>], record: &mut KafkaRecord) -> KafkaVerdict {
    let mut all = KafkaVerdict::Keep;
    for step in steps {
        match step.apply(record) {
            KafkaVerdict::Keep => {}
            KafkaVerdict::Change => all = KafkaVerdict::Change,
            stopped => return stopped,
        }
    }
    all
}

/// Hands the content of a record to the steps.
fn show(record: &mut Record, seen: &mut KafkaRecord) {
    seen.key = record.key.take();
    seen.value = record.value.take();
    seen.headers.clear();
    let headers = record.headers.drain(..);
    seen.headers.extend(headers.map(|header| KafkaHeader {
        name: header.name,
        value: header.value,
    }));
}

/// Takes over what the steps made of it.
fn take_back(seen: &mut KafkaRecord, record: &mut Record) {
    record.key = seen.key.take();
    record.value = seen.value.take();
    let headers = seen.headers.drain(..);
    record.headers.extend(headers.map(|header| Header {
        name: header.name,
        value: header.value,
    }));
}
