//! The errors that end the controller. It retries after all others.

use std::{error::Error, io, iter, net::SocketAddr};

/// Why the controller cannot run.
#[derive(Debug, thiserror::Error)]
pub enum ControllerError {
    /// There is no usable kubeconfig or service account.
    #[error("cannot configure the Kubernetes client; run in a pod, or set KUBECONFIG")]
    Kubernetes(#[source] Box<dyn Error + Send + Sync>),
    /// The address of the health check cannot be bound.
    #[error("cannot listen on {0} (--health-listen)")]
    Listen(SocketAddr, #[source] io::Error),
    /// Signal handlers cannot be installed.
    #[error("cannot listen for signals")]
    Signals(#[source] io::Error),
    /// Another replica may be writing.
    #[error("lost the Lease {0}")]
    LeaseLost(String),
    /// A background task has panicked.
    #[error("a task has failed")]
    Task(#[from] tokio::task::JoinError),
}

/// Returns the innermost message, since the outer ones of a network error only name layers.
pub(crate) fn root_cause(error: &(dyn Error + 'static)) -> String {
    let chain = iter::successors(Some(error), |&error| error.source());
    chain.last().unwrap_or(error).to_string()
}
