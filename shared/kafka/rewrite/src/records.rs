//! Applies record policies and producer checks to batches.
//!
//! A batch that no policy changes is forwarded as is, still compressed. Consumers may lose records
//! but not offsets: an emptied batch still advances the offset. Produced records cannot be dropped,
//! because the broker counts them.

use std::{mem, ops::Range, sync::Arc};

use bytes::Bytes;
use tidegate_kafka_codec::{
    Struct, Text, Value,
    records::{self, Batch, BatchRewriter, Chunk, Header, Record, RecordError, chunks},
    typed::ResponseError,
};
use tidegate_policy::{
    KafkaBatch, KafkaHeader, KafkaProducing, KafkaRecord, KafkaRecords, KafkaVerdict,
};

use crate::{
    accounting::{Incident, RecordAction, RecordReport},
    encryption::convert_following,
};

/// Maximum decompressed size of an inspected batch. By default brokers accept batches of 1 MiB as
/// sent.
pub(crate) const BATCH_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Additional expansion allowed across all batches of a message; text rarely compresses better.
const RATIO_MAX: usize = 16;
const NOT_PRODUCIBLE: &str = "records like this may not be produced";

/// Decompression budget of one message, with what the steps have decided so far.
#[derive(Debug)]
pub(crate) struct DecompressionBudget {
    /// Remaining decompressed bytes. One message may hold thousands of batches.
    pub(crate) bytes: usize,
    /// Whether a step lacked data to decide.
    pub(crate) is_undecided: bool,
    pub(crate) report: RecordReport,
}

impl DecompressionBudget {
    /// Creates the budget for a message of the given size.
    pub(crate) fn for_message(message_bytes: usize) -> Self {
        Self {
            bytes: message_bytes
                .saturating_mul(RATIO_MAX)
                .saturating_add(BATCH_BYTES_MAX),
            is_undecided: false,
            report: RecordReport::default(),
        }
    }

    /// Returns true if a batch of the maximum size still fits.
    pub(crate) fn fits_any_batch(&self) -> bool {
        self.bytes >= BATCH_BYTES_MAX
    }

    /// Charges the cost of decoding a record.
    fn charge(&mut self, bytes: usize) -> Result<(), RecordError> {
        let left = self.bytes.checked_sub(bytes);
        self.bytes = left.unwrap_or(0);
        left.map(drop).ok_or(RecordError::TooLarge(BATCH_BYTES_MAX))
    }

    /// Decompresses a batch. A failure is charged the full limit, since it may have cost as much
    /// time.
    fn open(&mut self, batch: &Batch) -> Result<records::Records, RecordError> {
        let limit = self.bytes.min(BATCH_BYTES_MAX);
        self.bytes -= limit;
        let records = batch.records(limit)?;
        self.bytes += limit - records.bytes();
        Ok(records)
    }
}

/// The record steps of one connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordSteps {
    pub(crate) publish: Vec<Arc<dyn KafkaRecords>>,
    pub(crate) subscribe: Vec<Arc<dyn KafkaRecords>>,
    pub(crate) producing: Vec<Arc<dyn KafkaProducing>>,
}

/// Why the records of a partition are rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RecordsRejection {
    /// Error code for the client.
    pub(crate) error: ResponseError,
    /// Error message.
    pub(crate) message: String,
    /// Offset of the offending record within its batch.
    pub(crate) record: Option<i32>,
    cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Cause {
    Invalid,
    /// A producer check, with the name of its step.
    Check(String),
    Unreadable,
    Undecided,
}

impl RecordsRejection {
    pub(crate) fn new(error: ResponseError, message: impl Into<String>) -> Self {
        Self {
            error,
            message: message.into(),
            record: None,
            cause: Cause::Invalid,
        }
    }

    fn violation(step: &str, reason: String) -> Self {
        Self::new(ResponseError::PolicyViolation, reason).because(Cause::Check(step.to_owned()))
    }

    fn of_record(offset_delta: i32, message: String) -> Self {
        Self {
            record: Some(offset_delta),
            ..Self::new(ResponseError::InvalidRecord, message)
        }
    }

    fn because(self, cause: Cause) -> Self {
        Self { cause, ..self }
    }

    /// Accounts for the records of the batch, which is `None` if not even its header is readable.
    pub(crate) fn report(
        &self,
        batch: Option<&Batch>,
        location: &BatchLocation,
        report: &mut RecordReport,
    ) {
        let whole = Incident {
            action: match self.cause {
                Cause::Undecided => RecordAction::Undecided,
                _ => RecordAction::Rejected,
            },
            is_unreadable: self.cause == Cause::Unreadable,
            step: match &self.cause {
                Cause::Check(step) => Some(step.clone()),
                _ => None,
            },
            topic: Arc::clone(&location.topic),
            partition: location.partition,
            offset: batch
                .filter(|_| !location.is_produced)
                .map(Batch::base_offset),
            // A message about one record may quote it.
            cause: self
                .record
                .map_or_else(|| self.message.clone(), |_| self.error.to_string()),
        };
        let records = batch.map_or(1, |batch| {
            if location.offsets.start > batch.base_offset() {
                declared_records(batch).min(batch.next_offset().abs_diff(location.offsets.start))
            } else {
                declared_records(batch)
            }
        });
        report.reject_batch(records, self.error, whole);
    }

    fn unreadable(error: &RecordError) -> Self {
        let code = match error {
            RecordError::TooLarge(_) => ResponseError::MessageTooLarge,
            RecordError::UnknownCompression => ResponseError::UnsupportedCompressionType,
            RecordError::TooManyHeaders(_) => ResponseError::InvalidRecord,
            RecordError::Malformed | RecordError::Checksum | RecordError::Corrupt(_) => {
                ResponseError::CorruptMessage
            }
        };
        Self::new(code, error.to_string()).because(Cause::Unreadable)
    }

    /// Uses error codes on which clients retry.
    fn undecided(is_produced: bool) -> Self {
        let error = if is_produced {
            ResponseError::NotEnoughReplicas
        } else {
            ResponseError::KafkaStorageError
        };
        Self::new(error, "a policy cannot decide on the records now").because(Cause::Undecided)
    }

    /// Legacy batches have no headers, and nest when compressed.
    fn legacy_format() -> Self {
        let message = "records in a format older than Kafka 0.11 cannot be inspected";
        Self::new(ResponseError::UnsupportedForMessageFormat, message).because(Cause::Unreadable)
    }
}

/// The names of a topic on both sides.
#[derive(Clone, Debug)]
pub(crate) struct TopicNames {
    pub(crate) client: Text,
    pub(crate) broker: Text,
}

/// Topic, partition and direction of a batch.
pub(crate) struct BatchLocation {
    topic: Arc<str>,
    broker_topic: Arc<str>,
    partition: i32,
    is_produced: bool,
    pub(crate) high_watermark: Option<i64>,
    /// Fetched records at other offsets are left out, and no step sees them.
    pub(crate) offsets: Range<i64>,
}

impl BatchLocation {
    fn blank_record(&self) -> KafkaRecord {
        KafkaRecord {
            topic: Arc::clone(&self.topic),
            partition: self.partition,
            broker_topic: Arc::clone(&self.broker_topic),
            high_watermark: self.high_watermark,
            ..KafkaRecord::default()
        }
    }

    pub(crate) fn new(topic: &TopicNames, partition: Option<i64>, is_produced: bool) -> Self {
        Self {
            topic: Arc::from(&*topic.client),
            broker_topic: Arc::from(&*topic.broker),
            // It was decoded from an `i32`.
            partition: partition
                .and_then(|index| index.try_into().ok())
                .unwrap_or(-1),
            is_produced,
            high_watermark: None,
            offsets: i64::MIN..i64::MAX,
        }
    }
}

impl RecordSteps {
    /// Returns true if produce requests must be inspected.
    pub(crate) fn inspects_produced(&self) -> bool {
        !self.publish.is_empty() || !self.producing.is_empty()
    }

    /// Returns true if fetched records must be inspected.
    pub(crate) fn inspects_fetched(&self) -> bool {
        !self.subscribe.is_empty()
    }

    /// Applies the steps to one `PartitionData` element of a produce request. Returns true if the records changed.
    ///
    /// # Errors
    /// None of the records may reach the broker.
    pub(crate) fn produce(
        &self,
        topic: &TopicNames,
        acks: i16,
        partition: &mut Struct,
        budget: &mut DecompressionBudget,
    ) -> Result<bool, RecordsRejection> {
        let Some(records) = partition.get("Records").and_then(Value::as_bytes).cloned() else {
            return Ok(false);
        };
        let mut chunks = chunks(&records);
        let Some(chunk) = chunks.next() else {
            return Ok(false);
        };
        let location = BatchLocation::new(topic, partition.int("Index"), true);
        let batch = whole_batch(chunk)
            .inspect_err(|reason| reason.report(None, &location, &mut budget.report))?;
        let checked = match chunks.next() {
            // Brokers have required this since this batch format was introduced.
            Some(_) => Err(RecordsRejection::new(
                ResponseError::InvalidRecord,
                "a produce request must have exactly one batch per partition",
            )),
            None => self.check(&topic.client, acks, &batch),
        };
        let mut out = Vec::new();
        let changed = checked
            .and_then(|()| self.check_headers(&topic.client, &batch, budget))
            .and_then(|()| apply(&self.publish, &batch, &location, budget, &mut out))
            .inspect_err(|reason| reason.report(Some(&batch), &location, &mut budget.report))?;
        budget.report.forward_batch(declared_records(&batch));
        if changed.is_some() {
            set_records(partition, out);
        }
        Ok(changed.is_some())
    }

    fn check(&self, topic: &str, acks: i16, batch: &Batch) -> Result<(), RecordsRejection> {
        if self.producing.is_empty() {
            return Ok(());
        }
        let compression = batch.compression();
        let compression = compression.map_err(|error| RecordsRejection::unreadable(&error))?;
        let batch = KafkaBatch {
            topic,
            acks,
            compression: compression.name(),
            bytes: batch.bytes().len(),
            records: batch.count().try_into().unwrap_or(0),
            is_idempotent: batch.is_idempotent(),
            is_transactional: batch.is_transactional(),
            has_append_time: batch.has_append_time(),
        };
        self.producing.iter().try_for_each(|step| {
            step.check(&batch)
                .map_err(|reason| RecordsRejection::violation(step.name(), reason))
        })
    }

    fn check_headers(
        &self,
        topic: &str,
        batch: &Batch,
        budget: &mut DecompressionBudget,
    ) -> Result<(), RecordsRejection> {
        let steps: Vec<_> = self
            .producing
            .iter()
            .filter(|step| step.reads_headers(topic))
            .collect();
        if steps.is_empty() {
            return Ok(());
        }
        let unreadable = |error| RecordsRejection::unreadable(&error);
        let mut records = budget.open(batch).map_err(unreadable)?;
        let (mut record, mut names) = (Record::default(), Vec::<Bytes>::new());
        while records.read(&mut record).map_err(unreadable)? {
            names.clear();
            names.extend(record.headers.drain(..).map(|header| header.name));
            for step in &steps {
                step.check_headers(topic, &names)
                    .map_err(|reason| RecordsRejection::violation(step.name(), reason))?;
            }
        }
        Ok(())
    }
}

/// Replaces the records of a partition with rewritten ones.
pub(crate) fn set_records(partition: &mut Struct, mut records: Vec<u8>) {
    // A filter or compression may have left little, and only the length counts against the API's memory.
    if records.len() < records.capacity() / 2 {
        records.shrink_to_fit();
    }
    partition.set("Records", Value::Bytes(records.into()));
}

pub(crate) fn whole_batch(chunk: Result<Chunk, RecordError>) -> Result<Batch, RecordsRejection> {
    match chunk {
        Ok(Chunk::Batch(batch)) => Ok(batch),
        Ok(Chunk::Legacy(_)) => Err(RecordsRejection::legacy_format()),
        Ok(Chunk::Partial(_)) => Err(RecordsRejection::unreadable(&RecordError::Malformed)),
        Err(error) => Err(RecordsRejection::unreadable(&error)),
    }
}

/// Returns the number of application records by a batch's header. A client can declare any, so the size is a limit.
fn declared_records(batch: &Batch) -> u64 {
    if batch.is_control() {
        0
    } else {
        u64::try_from(batch.count())
            .unwrap_or(0)
            .min(batch.bytes().len() as u64)
    }
}

/// Applies the steps to every record of a batch. If it changes, appends the new batch to `out` and returns its size.
/// After an error, `out` may end with a part of the batch.
pub(crate) fn apply(
    steps: &[Arc<dyn KafkaRecords>],
    batch: &Batch,
    location: &BatchLocation,
    budget: &mut DecompressionBudget,
    out: &mut Vec<u8>,
) -> Result<Option<usize>, RecordsRejection> {
    // Control batches have no application records. Brokers reject them from clients.
    if steps.is_empty() || batch.is_control() {
        return Ok(None);
    }
    let unreadable = |error| RecordsRejection::unreadable(&error);
    let unwritable = |error| unreadable(error).because(Cause::Invalid);
    let mut records = budget.open(batch).map_err(unreadable)?;
    let mut record = Record::default();
    let mut policy_record = location.blank_record();
    let mut rewriter = BatchRewriter::new(out, BATCH_BYTES_MAX);
    let mut is_undecided = false;
    while records.read(&mut record).map_err(unreadable)? {
        policy_record.offset = (!location.is_produced).then(|| batch.offset(&record));
        if let Some(offset) = policy_record.offset
            && !location.offsets.contains(&offset)
        {
            rewriter.remove(&records);
            if offset < location.offsets.start {
                continue;
            }
            rewriter.end_before(&record);
            break;
        }
        policy_record.timestamp_ms = batch.timestamp_ms(&record);
        let value_bytes = record.value.as_ref().map_or(0, Bytes::len);
        move_to_policy_record(&mut record, &mut policy_record);
        let verdict = budget.report.judge(steps, &mut policy_record);
        budget
            .charge(mem::take(&mut policy_record.decoded).cost())
            .map_err(unreadable)?;
        let reject = |message: String| RecordsRejection::of_record(record.offset_delta, message);
        match verdict {
            KafkaVerdict::Keep => rewriter.keep(&records),
            KafkaVerdict::Change => {
                let is_ciphertext = location.is_produced && policy_record.has_passed_encryption;
                rewriter.count_incompressible(if is_ciphertext { value_bytes } else { 0 });
                move_from_policy_record(&mut policy_record, &mut record);
                rewriter.replace(&records, &record).map_err(unwritable)?;
                if let [step] = steps
                    && let Some(cipher) = step.cipher(&policy_record)
                {
                    let fetched = (!location.is_produced).then_some(&location.offsets);
                    let report = &mut budget.report;
                    convert_following(cipher, batch, fetched, &mut records, &mut rewriter, report)
                        .map_err(unwritable)?;
                }
            }
            KafkaVerdict::Drop if !location.is_produced => rewriter.remove(&records),
            KafkaVerdict::Drop => return Err(reject(NOT_PRODUCIBLE.to_owned())),
            KafkaVerdict::Reject(reason) => return Err(reject(reason)),
            // The loop continues, so that the steps can fetch all missing data at once.
            KafkaVerdict::Undecided => is_undecided = true,
        }
    }
    if is_undecided {
        budget.is_undecided = true;
        return Err(RecordsRejection::undecided(location.is_produced));
    }
    rewriter.finish(batch).map_err(unwritable)
}

/// Moves a record's content into the policies' representation.
fn move_to_policy_record(record: &mut Record, policy_record: &mut KafkaRecord) {
    policy_record.has_passed_encryption = false;
    policy_record.key = record.key.take();
    policy_record.value = record.value.take().into();
    policy_record.headers.clear();
    policy_record.written_headers.clear();
    let headers = record.headers.drain(..);
    policy_record
        .headers
        .extend(headers.map(|header| KafkaHeader {
            name: header.name,
            value: header.value,
        }));
}

/// Moves the content back after the steps have changed it.
fn move_from_policy_record(policy_record: &mut KafkaRecord, record: &mut Record) {
    record.key = policy_record.key.take();
    record.value = policy_record.value.take();
    let headers = policy_record.headers.drain(..);
    record.headers.extend(headers.map(|header| Header {
        name: header.name,
        value: header.value,
    }));
}
