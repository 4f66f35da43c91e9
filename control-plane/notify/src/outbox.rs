//! The stored notifications that are not sent yet: one queue per notifier, with one batch per write, and one for
//! the broadcasts by e-mail of each API or environment.

use serde::{Deserialize, Serialize};
use tidegate_model::{
    Kind,
    notifier::{Channel, Event, NOTIFIER, Notifier},
};
use tidegate_state::{
    Collection as _, DocumentRecord, Documents, EnvironmentId, Op, ReadError, StateReader, Table,
    stored_id,
};

/// The stored notifiers.
pub const NOTIFIERS: Documents<'static> = Documents::new(NOTIFIER.name());

/// The ID of a batch is `<queue>/<UUID version 7>`, so a queue is listed in the order of time.
pub const BATCHES: Documents<'static> = Documents::global(Kind::Notification.name());

/// The addresses in one batch of a broadcast. A leader change repeats at most these.
const RECIPIENTS_MAX: usize = 50;
/// The batches in the queue of one sender of broadcasts.
const BROADCAST_BATCHES_MAX: usize = 500;

/// Starts the sender of deferred e-mails. No notifier's ID has a space.
const DEFERRED: &str = "deferred by ";

/// The events of one write for one notifier, or one broadcast for some of its recipients.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Batch {
    pub(crate) id: String,
    #[serde(deserialize_with = "stored_id")]
    pub(crate) environment: EnvironmentId,
    pub(crate) notifier: String,
    pub(crate) events: Vec<Event>,
    /// The addresses of a broadcast, each of which gets an e-mail of its own; empty for a notifier.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) recipients: Vec<String>,
    /// How many events, or e-mails of a broadcast, are known to be sent.
    pub(crate) sent: usize,
    /// Why the next one could not be sent; empty if no attempt has failed.
    pub error: String,
}

impl Batch {
    /// Creates a batch at the end of the queue of the notifier with the ID `notifier`.
    #[must_use]
    pub fn new(environment: &EnvironmentId, notifier: &str, events: Vec<Event>) -> Self {
        Self {
            id: format!(
                "{}/{}",
                queue_of(environment, notifier),
                uuid::Uuid::now_v7().simple()
            ),
            environment: environment.to_owned(),
            notifier: notifier.to_owned(),
            events,
            recipients: Vec::new(),
            sent: 0,
            error: String::new(),
        }
    }

    /// Returns a batch with one event for one address that the mail server has deferred. It has another queue, so that it
    /// delays no other recipient: its own for a notifier, and one for all recipients of a sender's broadcasts.
    pub(crate) fn deferred(&self, event: &Event, address: &str) -> Self {
        let own = if self.recipients.is_empty() {
            address
        } else {
            ""
        };
        Self {
            recipients: vec![address.to_owned()],
            ..Self::new(
                &self.environment,
                &deferred_sender(&self.notifier, own),
                vec![event.clone()],
            )
        }
    }

    /// Returns the ID of the notifier whose e-mail it holds, if it is deferred and no broadcast.
    pub(crate) fn deferring_notifier(&self) -> Option<&str> {
        let (notifier, address) = self.notifier.strip_prefix(DEFERRED)?.split_once(' ')?;
        (self.recipients == [address]).then_some(notifier)
    }

    /// Returns the same batch at the end of its queue.
    pub(crate) fn requeued(&self) -> Self {
        Self {
            id: Self::new(&self.environment, &self.notifier, Vec::new()).id,
            ..self.clone()
        }
    }

    pub(crate) fn is_deferred(&self) -> bool {
        self.notifier.starts_with(DEFERRED)
    }

    /// Returns the operation that stores it.
    #[must_use]
    pub fn put_op(&self) -> Op {
        // Serialising texts and numbers does not fail.
        let document = serde_json::to_vec(self).unwrap_or_default().into();
        BATCHES.put_op(
            EnvironmentId::NONE,
            DocumentRecord {
                owners: Vec::new(),
                id: self.id.clone(),
                name: self.id.clone(),
                keys: Vec::new(),
                document,
            },
        )
    }

    /// Returns the ID of one of its events, which is the same for all attempts.
    pub(crate) fn message_id(&self, position: usize) -> String {
        format!(
            "msg_{}_{position}",
            self.id.rsplit('/').next().unwrap_or_default()
        )
    }
}

/// Returns the operations that queue the broadcast `event` for `addresses`; `None` if its sender's queue is full.
///
/// # Errors
/// The state cannot be read.
pub fn broadcast_ops(
    state: &dyn StateReader,
    event: &Event,
    addresses: &[String],
) -> Result<Option<Vec<Op>>, ReadError> {
    // No notifier's ID has a space.
    let sender = format!(
        "broadcasts of {}",
        event.api.as_ref().map_or("", |api| &api.id)
    );
    let queue = queue_of(&event.environment, &sender);
    let waiting = batch_ids(state, &queue, BROADCAST_BATCHES_MAX)?.len();
    let ops = addresses.chunks(RECIPIENTS_MAX).map(|recipients| {
        let batch = Batch {
            recipients: recipients.to_vec(),
            ..Batch::new(
                &EnvironmentId::unchecked(&event.environment),
                &sender,
                vec![event.clone()],
            )
        };
        batch.put_op()
    });
    Ok((waiting + ops.len() <= BROADCAST_BATCHES_MAX).then(|| ops.collect()))
}

/// Returns the name of a notifier's queue.
#[must_use]
pub fn queue_of(environment: &str, notifier: &str) -> String {
    blake3::hash(format!("{environment}/{notifier}").as_bytes()).to_hex()[..32].to_owned()
}

fn deferred_sender(notifier: &str, address: &str) -> String {
    format!("{DEFERRED}{notifier} {address}")
}

/// Returns the oldest deferred e-mail of a notifier for each address that has one.
///
/// # Errors
/// Fails if the state cannot be read.
pub fn deferred(
    state: &dyn StateReader,
    environment: &str,
    (id, notifier): (&str, &Notifier),
) -> Result<Vec<Batch>, ReadError> {
    let mut batches = Vec::new();
    if let Channel::Email(addresses) = &notifier.channel {
        for address in addresses {
            let queue = queue_of(environment, &deferred_sender(id, address));
            batches.extend(oldest(state, &queue)?.map(|(batch, _)| batch));
        }
    }
    Ok(batches)
}

/// Returns the oldest batch of a queue, with its revision.
///
/// # Errors
/// The state cannot be read.
pub fn oldest(state: &dyn StateReader, queue: &str) -> Result<Option<(Batch, u64)>, ReadError> {
    let first = BATCHES
        .list(state, EnvironmentId::NONE, Some(queue), 1)?
        .items
        .pop();
    let first = first.filter(|first| first.value.id.starts_with(queue));
    first
        .map(|first| {
            Ok((
                serde_json::from_slice(&first.value.document).map_err(corrupt)?,
                first.revision,
            ))
        })
        .transpose()
}

/// Returns the IDs of the oldest batches of a queue.
pub(crate) fn batch_ids(
    state: &dyn StateReader,
    queue: &str,
    limit: usize,
) -> Result<Vec<String>, ReadError> {
    let ids = BATCHES
        .names(state, EnvironmentId::NONE, Some(queue), limit)?
        .items
        .into_iter()
        .map(|(_, id)| id);
    Ok(ids.take_while(|id| id.starts_with(queue)).collect())
}

/// Returns the queues that are not empty, with one read for each.
pub(crate) fn queues(state: &dyn StateReader) -> Result<Vec<String>, ReadError> {
    let mut queues: Vec<String> = Vec::new();
    // A tilde sorts after the slash of every ID.
    while let Some((_, id)) = BATCHES
        .names(
            state,
            EnvironmentId::NONE,
            queues.last().map(|last| format!("{last}~")).as_deref(),
            1,
        )?
        .items
        .pop()
    {
        queues.push(id.split('/').next().unwrap_or_default().to_owned());
    }
    Ok(queues)
}

/// Parses a stored notifier.
///
/// # Errors
/// It is corrupt.
pub fn read_notifier(record: &DocumentRecord) -> Result<Notifier, ReadError> {
    let document = serde_json::from_slice(&record.document).map_err(corrupt)?;
    Notifier::read(&document).map_err(|_violations| corrupt("invalid notifier"))
}

fn corrupt(detail: impl std::fmt::Display) -> ReadError {
    ReadError::Corrupt {
        table: Table::Resource,
        detail: detail.to_string(),
    }
}
