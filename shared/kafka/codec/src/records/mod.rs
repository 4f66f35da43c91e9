//! Record batches of Produce requests and Fetch responses, in the format of Kafka 0.11 and later
//! ("magic 2").
//!
//! [`chunks`] iterates over batches by their headers, without decompressing. [`Batch::records`]
//! reads the records of one batch, and [`BatchRewriter`] rebuilds it with some of them changed or
//! removed. The batch metadata is preserved: offsets, timestamps, producer ID and sequence, and
//! transaction.
//!
//! Source: `DefaultRecordBatch` and `DefaultRecord` of Apache Kafka, KIP-98.

mod batch;
mod builder;
mod compression;
mod lz4;
mod record;
mod resizing;
mod rewriter;
#[cfg(test)]
mod tests;
mod transactions;
mod withheld;

pub use batch::{Batch, Chunk, chunks};
pub use builder::NewBatch;
pub use compression::Compression;
pub use record::{Header, HeaderOf, Record, RecordOf, Records};
pub use resizing::LargestRecord;
pub use rewriter::BatchRewriter;
pub use transactions::AbortedTransactions;

use crate::ReadError;

/// Why a batch cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// The length of the batch, or of a part of it, is invalid.
    #[error("the batch is malformed")]
    Malformed,
    /// The CRC does not match the content.
    #[error("the checksum of the batch is wrong")]
    Checksum,
    /// The compression codec is unknown.
    #[error("the batch uses an unknown compression codec")]
    UnknownCompression,
    /// The compressed data is corrupt.
    #[error("the batch is not valid {0} data")]
    Corrupt(Compression),
    /// The decompressed batch exceeds the limit.
    #[error("the batch has more than {0} bytes when it is decompressed")]
    TooLarge(usize),
    /// A record has too many headers, which would take far more memory than their bytes.
    #[error("a record has more than {0} headers")]
    TooManyHeaders(usize),
}

impl From<ReadError> for RecordError {
    fn from(_reason: ReadError) -> Self {
        Self::Malformed
    }
}
