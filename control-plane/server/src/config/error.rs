//! Errors in the settings of a node.

use std::path::PathBuf;

use tidegate_input::{ReadError, SettingsError};

use super::peers::PeersError;
use crate::node::NodeError;

/// Why a node does not start with the settings given.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    /// The file cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The file is not TOML or has a key it must not have.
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
    /// The data directory does not say which node it belongs to.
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
