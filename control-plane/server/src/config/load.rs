//! Merges flags, environment and file into one set of settings.

use std::path::Path;

use tidegate_input::{parse_settings, read_text};

use super::{error::ConfigError, raw::RawConfig, settings::Config, validate::data_dir};
use crate::node::NodeFile;

/// Settings with comma-separated values, which a file may write as arrays.
pub(super) const LISTS: &[&str] = &[
    "hosts",
    "peers",
    "rest-origins",
    "restricted-domains",
    "webhook-allowed-networks",
];

impl Config {
    /// Merges `flags` (which already hold the environment) over the file and validates the result.
    pub(crate) fn load(flags: RawConfig, file: Option<&Path>) -> Result<Self, ConfigError> {
        Self::resolve(merge(flags, file)?)
    }

    /// Like `load`, but ignores the join setting, for a node that becomes a new single-node
    /// cluster.
    pub(crate) fn load_standalone(
        flags: RawConfig,
        file: Option<&Path>,
    ) -> Result<Self, ConfigError> {
        let mut merged = merge(flags, file)?;
        merged.join = None;
        Self::resolve(merged)
    }

    fn resolve(mut merged: RawConfig) -> Result<Self, ConfigError> {
        let stored_id = NodeFile::id_in(&data_dir(&merged))?;
        if merged.join.is_some() && merged.node_id.is_some() && stored_id.is_none() {
            return Err(ConfigError::Invalid {
                setting: "node-id",
                reason: "a joining node is assigned its number".to_owned(),
            });
        }
        merged.node_id = merged.node_id.or(stored_id);
        Self::validate(&merged)
    }
}

fn merge(flags: RawConfig, file: Option<&Path>) -> Result<RawConfig, ConfigError> {
    let mut merged = match file {
        Some(path) => flags.or(read_file(path)?),
        None => flags,
    };
    merged.opentelemetry = tidegate_otlp::Settings::with_variables(merged.opentelemetry)?;
    Ok(merged)
}

pub(super) fn read_file(path: &Path) -> Result<RawConfig, ConfigError> {
    parse_settings(&read_text(path)?, LISTS).map_err(|source| ConfigError::Parse {
        path: path.to_owned(),
        source,
    })
}
