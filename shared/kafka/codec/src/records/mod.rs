//! Record batches: what Produce requests and Fetch responses carry, of the format that Kafka 0.11 brought ("magic 2").
//!
//! [`chunks`] walks over batches by their headers and decompresses nothing. [`Batch::records`] reads the records of one,
//! [`Rewriting`] makes it anew with some of them changed or left out. What a batch says beside its records stays as it is:
//! offsets, times, the producer and its sequence, the transaction.
//!
//! Source: `DefaultRecordBatch` and `DefaultRecord` of Apache Kafka, KIP-98.

mod batch;
mod compression;
mod lz4;
mod record;
mod rewriting;
#[cfg(test)]
mod tests;

pub use batch::{Batch, Chunk, chunks};
pub use compression::Compression;
pub use record::{Header, Record, Records};
pub use rewriting::Rewriting;

use crate::ReadError;

/// Why a batch cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// Its length, or that of something in it, is impossible.
    #[error("the batch is malformed")]
    Malformed,
    /// Its content is not what its producer sent.
    #[error("the checksum of the batch is wrong")]
    Checksum,
    /// The compression has a number that nobody knows.
    #[error("the batch is compressed in an unknown way")]
    UnknownCompression,
    /// What is compressed is damaged.
    #[error("the batch is no {0} data")]
    Damaged(Compression),
    /// It is longer than allowed once it is decompressed.
    #[error("the batch has more than {0} bytes when it is decompressed")]
    Long(usize),
    /// A record has more headers than anybody needs, which would take far more memory than their bytes.
    #[error("a record has more than {0} headers")]
    Headers(usize),
}

impl From<ReadError> for RecordError {
    fn from(_reason: ReadError) -> Self {
        Self::Malformed
    }
}
