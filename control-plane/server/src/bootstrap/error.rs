//! Errors of creating or joining a cluster.

use tidegate_consensus::ProposeError;
use tidegate_control_auth::{
    RandomError,
    keys::{ClusterFileError, KeyError},
    private_file::FileError,
};
use tidegate_state::ReadError;
use tidegate_view::SignError;

/// Why a cluster cannot be born or joined.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BootstrapError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{what} in {path} is not valid")]
    Content { what: &'static str, path: String },
    #[error(transparent)]
    ClusterFile(#[from] ClusterFileError),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error(
        "the data directory holds no cluster: start once with --bootstrap to make one, or with --join to get into one"
    )]
    NoCluster,
    #[error(
        "nobody reaches this node at {0}: other nodes and edges are told where it is, so say by which name or address they \
         find it (--advertise HOST)"
    )]
    Unreachable(String),
    #[error("cannot form the cluster")]
    Form(#[source] tidegate_consensus::Error),
    #[error("the first transaction was refused: {0}")]
    Refused(String),
    #[error("the node was shut down")]
    Shutdown,
    #[error("cannot propose the first transaction")]
    Propose(#[source] ProposeError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Random(#[from] RandomError),
    #[error("cannot sign")]
    Sign(#[from] SignError),
}
