//! The stored form of a document.

use bytes::Bytes;

/// A resource of a [`Documents`](crate::Documents) collection. The proposer derives ID, name and keys from the
/// content.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DocumentRecord {
    /// ID, unique in its kind.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Name, unique in its kind.
    #[prost(string, tag = "2")]
    pub name: String,
    /// Secondary keys, each unique in its kind.
    #[prost(string, repeated, tag = "3")]
    pub keys: Vec<String>,
    /// The content. The rules never parse it, so a kind can gain fields without a new feature level.
    #[prost(bytes = "bytes", tag = "4")]
    pub document: Bytes,
    /// [Keys](crate::key::resource) of other resources. Each must exist, and the
    /// document is deleted with any of them.
    #[prost(bytes = "bytes", repeated, tag = "5")]
    pub owners: Vec<Bytes>,
}
