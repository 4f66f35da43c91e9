//! Errors of the consensus API.

use std::io;

/// Error from starting or administering a node.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The data directory cannot be used.
    #[error("cannot open the storage")]
    Storage(#[from] tidegate_storage::Error),
    /// The certificates for peers cannot be used.
    #[error("unusable certificates for the raft port: {0}")]
    Tls(String),
    /// The consensus settings are invalid.
    #[error("invalid consensus settings: {0}")]
    Settings(String),
    /// The replicated state cannot be read.
    #[error("cannot read the state")]
    State(#[source] tidegate_state::ReadError),
    /// The data was written at a feature level of a newer release.
    #[error(
        "the data needs feature level {needed}, this release has {supported}: install a newer release"
    )]
    Downgrade {
        /// Level of the data.
        needed: u32,
        /// Level of this release.
        supported: u32,
    },
    /// A node is unreachable.
    #[error("the node is unreachable: {0}")]
    Unreachable(String),
    /// A node's data cannot be turned into a new cluster.
    #[error("cannot recover: {0}")]
    Recover(String),
    /// Consensus has stopped.
    #[error("consensus has stopped: {0}")]
    Stopped(String),
    /// The cluster exists with other members, or this node is not among them.
    #[error("cannot form the cluster: {0}")]
    Bootstrap(String),
    /// Leadership transfer failed.
    #[error("leadership transfer failed: {0}")]
    Transfer(String),
}

/// A membership change that failed or has an unknown outcome.
#[derive(Debug, thiserror::Error)]
pub enum MembershipChangeError {
    /// The change is not allowed now and had no effect. The message says what to do.
    #[error("{0}")]
    Rejected(String),
    /// No leader was found in time; nothing happened.
    #[error("no leader")]
    NoLeader,
    /// The change may have been applied, fully or in part.
    #[error("the outcome of the membership change is unknown: {0}; see tidegate cluster status")]
    Unknown(String),
    /// The node is stopping.
    #[error("the node is stopping")]
    Shutdown,
}

/// A proposal that failed or has an unknown outcome.
#[derive(Debug, thiserror::Error)]
pub enum ProposeError {
    /// No leader was found in time; nothing was proposed.
    #[error("no leader")]
    NoLeader,
    /// Timed out with an unknown outcome. A retry with the same idempotency key is safe.
    #[error("not confirmed in time, the outcome is unknown")]
    Timeout,
    /// The transaction exceeds the size limit.
    #[error("transaction of {bytes} bytes, at most {limit} are allowed")]
    TooLarge {
        /// Its size.
        bytes: usize,
        /// The limit.
        limit: usize,
    },
    /// The transaction, or the level it sets, is of a newer release: replicas could not apply it.
    #[error("needs feature level {needed}, this release has {supported}")]
    LevelTooNew {
        /// Level needed.
        needed: u32,
        /// Level of this release.
        supported: u32,
    },
    /// The leader rejected the transaction, for instance because its release is older.
    #[error("rejected by the leader: {0}")]
    Rejected(String),
    /// The leader's disk is nearly full; nothing was proposed. The message includes the remedy.
    #[error("{0}")]
    DiskFull(String),
    /// The node is stopping.
    #[error("the node is stopping")]
    Shutdown,
    /// The reply cannot be decoded, which is a bug.
    #[error("unreadable reply: {0}")]
    Reply(#[from] tidegate_state::DecodeError),
}

/// A read that could not be made linearizable.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// No leader with a quorum was found in time.
    #[error("no leader")]
    NoLeader,
    /// This node did not apply the committed entries in time.
    #[error("not applied in time")]
    Timeout,
    /// The node is stopping.
    #[error("the node is stopping")]
    Shutdown,
}

/// Wraps a codec error as the I/O error that openraft's storage traits expect.
pub(crate) fn corrupt(what: &str, error: &dyn std::error::Error) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{what}: {error}"))
}
