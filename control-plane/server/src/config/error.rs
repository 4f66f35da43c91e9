//! Errors in the settings of a node.

use std::path::PathBuf;

use tidegate_input::{ReadError, SettingsError};

use super::peers::PeersError;
use crate::node::NodeError;

/// Error in the settings of a node.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    /// The file cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The file is not valid TOML or has an unknown key.
    #[error("configuration file {path} is invalid")]
    Parse {
        path: PathBuf,
        #[source]
        source: SettingsError,
    },
    /// One setting is out of its range.
    #[error("{setting}: {reason}")]
    Invalid {
        setting: &'static str,
        reason: String,
    },
    /// A setting needs another one.
    #[error("{setting} is needed {reason}")]
    Missing {
        setting: &'static str,
        reason: &'static str,
    },
    /// A setting or variable of OpenTelemetry is invalid.
    #[error(transparent)]
    OpenTelemetry(#[from] tidegate_otlp::ConfigError),
    /// The node ID cannot be read from the data directory.
    #[error(transparent)]
    Node(#[from] NodeError),
}

impl From<PeersError> for ConfigError {
    fn from(error: PeersError) -> Self {
        Self::Invalid {
            setting: "peers",
            reason: error.to_string(),
        }
    }
}
