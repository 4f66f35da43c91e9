//! A record with its revision.

use bytes::Bytes;

/// The envelope of every resource.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Stored {
    /// Log index of the last change.
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    /// Time of creation, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "2")]
    pub created_ms: u64,
    /// Time of the last change, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "3")]
    pub updated_ms: u64,
    /// The caller that made the last change.
    #[prost(string, tag = "4")]
    pub actor: String,
    /// The encoded record.
    #[prost(bytes = "bytes", tag = "5")]
    pub value: Bytes,
}
