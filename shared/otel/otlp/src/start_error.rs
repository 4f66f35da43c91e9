//! Why an exporter cannot start.

use std::{error::Error, io};

use http::HeaderName;

/// Why the export cannot start. A collector that is down is no reason.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A client cannot be built, for example from an invalid certificate.
    #[error("opentelemetry: cannot build the OTLP client")]
    Client(#[source] Box<dyn Error + Send + Sync>),
    /// A header refers to a secret in a program without providers.
    #[error("opentelemetry.headers.{0}: only edges read secret:// references")]
    Secret(HeaderName),
    /// The thread cannot be started.
    #[error("cannot start the thread of the OTLP export")]
    Thread(#[from] io::Error),
}

impl StartError {
    pub(crate) fn client(error: impl Error + Send + Sync + 'static) -> Self {
        Self::Client(Box::new(error))
    }
}
