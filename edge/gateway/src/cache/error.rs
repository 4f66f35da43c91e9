//! Why the cache cannot be opened or written.

use std::{io, path::PathBuf};

use super::{
    key_store::KeyStoreError, record::RecordError, seal::SealError, sealed_file::SealedFileError,
};

/// Why the cache cannot be used at all.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OpenError {
    /// There is no key.
    #[error(transparent)]
    Key(#[from] KeyStoreError),
    /// The directory cannot be made.
    #[error("the cache directory {path} cannot be made")]
    Directory {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
}

/// Why something was not stored.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    /// A slot was not written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The floor or the secrets were not written.
    #[error(transparent)]
    SealedFile(#[from] SealedFileError),
    /// A file was not opened or renamed.
    #[error("the cache cannot be written")]
    Io(#[from] io::Error),
    /// The system gives no randomness.
    #[error(transparent)]
    Seal(#[from] SealError),
}
