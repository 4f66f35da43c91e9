//! The stored form of the audit log.

use bytes::Bytes;
use prost::Message as _;

use super::{Damage, Subject};
use crate::{ApiId, ApplicationId, EnvironmentId, Hash, ReadError, StateReader, Table};

/// Key prefix of the records in [`Table::Meta`].
pub(super) const PREFIX: &[u8] = b"audit\0";

/// One change, as its proposer describes it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct AuditEntry {
    /// Such as `API_UPDATED`.
    #[prost(string, tag = "1")]
    pub event: String,
    /// Empty for a change of the organisation.
    #[prost(string, tag = "2")]
    pub environment: EnvironmentId,
    /// The API that it concerns; may be empty.
    #[prost(string, tag = "3")]
    pub api_id: ApiId,
    /// The application that it concerns; may be empty.
    #[prost(string, tag = "4")]
    pub application_id: ApplicationId,
    /// Kind of the changed resource.
    #[prost(string, tag = "5")]
    pub kind: String,
    /// Its ID.
    #[prost(string, tag = "6")]
    pub id: String,
    /// Its name.
    #[prost(string, tag = "7")]
    pub name: String,
    /// JSON Patch from its old to its new value.
    #[prost(string, tag = "8")]
    pub patch: String,
}

/// One change, with its author and time.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct AuditRecord {
    /// Log index of the change.
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    /// Milliseconds since the Unix epoch.
    #[prost(uint64, tag = "2")]
    pub time_ms: u64,
    /// Name of the user or token.
    #[prost(string, tag = "3")]
    pub actor: String,
    /// Whether the actor is a user.
    #[prost(bool, tag = "4")]
    pub is_user: bool,
    /// The actor's token.
    #[prost(string, tag = "5")]
    pub token_id: String,
    /// The change.
    #[prost(message, required, tag = "6")]
    pub entry: AuditEntry,
    /// See [`AppendAudit::is_charged_to_actor`](crate::op::AppendAudit::is_charged_to_actor).
    #[prost(bool, tag = "7")]
    pub is_charged_to_actor: bool,
}

/// A record in the chain. It is stored as its hash, followed by its content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredRecord {
    /// 1 for the first record; grows by one.
    pub sequence: u64,
    /// BLAKE3 of the predecessor's hash, the sequence and the content.
    pub hash: Bytes,
    /// The decoded content.
    pub record: AuditRecord,
    pub(crate) content: Bytes,
}

impl StoredRecord {
    pub(crate) fn read(
        reader: &dyn StateReader,
        sequence: u64,
    ) -> Result<Result<Self, Damage>, ReadError> {
        let value = reader.get(Table::Meta, &record_key(sequence))?;
        Ok(value
            .ok_or(Damage::Missing(sequence))
            .and_then(|value| Self::decode(sequence, value)))
    }

    pub(super) fn decode(sequence: u64, mut content: Bytes) -> Result<Self, Damage> {
        let hash = content.split_to(size_of::<Hash>().min(content.len()));
        let record =
            AuditRecord::decode(content.clone()).map_err(|_malformed| Damage::Edited(sequence))?;
        Ok(Self {
            sequence,
            hash,
            record,
            content,
        })
    }
}

/// Both ends of the chain. The records after `pruned` and up to `last` are retained.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct Head {
    #[prost(uint64, tag = "1")]
    pub(crate) pruned: u64,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) pruned_hash: Bytes,
    #[prost(uint64, tag = "3")]
    pub(crate) last: u64,
    #[prost(bytes = "bytes", tag = "4")]
    pub(crate) last_hash: Bytes,
    /// Total size of the retained contents that are not charged to their actors.
    #[prost(uint64, tag = "5")]
    pub(crate) bytes: u64,
    /// No later than the time of the oldest retained record, which most appends then need not read.
    #[prost(uint64, tag = "6")]
    pub(crate) oldest_ms: u64,
}

impl Head {
    pub(crate) const KEY: &'static [u8] = b"audit-head";

    pub(crate) fn read(reader: &dyn StateReader) -> Result<Self, ReadError> {
        let value = reader.get(Table::Meta, Self::KEY)?.unwrap_or_default();
        Self::decode(value).map_err(|error| ReadError::corrupt(Table::Meta, error.to_string()))
    }
}

/// Returns the hash of a record; `previous` is empty for the first.
pub(crate) fn chain(previous: &[u8], sequence: u64, content: &[u8]) -> Hash {
    let mut hasher = blake3::Hasher::new();
    *hasher
        .update(previous)
        .update(&sequence.to_be_bytes())
        .update(content)
        .finalize()
        .as_bytes()
}

/// Returns the key of the total size of the retained contents that are charged to `actor`.
pub(crate) fn actor_key(actor: &str) -> Bytes {
    [b"audit-actor\0", actor.as_bytes()].concat().into()
}

pub(crate) fn record_key(sequence: u64) -> Bytes {
    newest_first(PREFIX, sequence)
}

pub(super) fn newest_first(prefix: &[u8], sequence: u64) -> Bytes {
    [prefix, &(!sequence).to_be_bytes()].concat().into()
}

/// Returns the keys that list a record under its API and its application.
pub(crate) fn index_keys(entry: &AuditEntry, sequence: u64) -> impl Iterator<Item = Bytes> {
    let api = (!entry.api_id.is_empty()).then_some(Subject::Api(&entry.api_id));
    let application =
        (!entry.application_id.is_empty()).then_some(Subject::Application(&entry.application_id));
    api.into_iter()
        .chain(application)
        .map(move |subject| newest_first(&subject.prefix(&entry.environment), sequence))
}
