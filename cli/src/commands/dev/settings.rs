//! The files of `--edge-config` and `--control-config`.

use std::{
    collections::BTreeMap,
    fmt::{self, Display},
    path::{Path, PathBuf},
};

use serde::de::IgnoredAny;
use tidegate_input::{parse_settings, read_text};
use tokio::process::Command;

use crate::{args::DevArgs, failure::Failure, output};

/// The settings that the user adds to each kind of process.
#[derive(Debug)]
pub(super) struct Settings {
    pub edge: Option<SettingsFile>,
    pub control: Option<SettingsFile>,
}

impl Settings {
    /// Fails for a file that cannot be read or is not TOML. The programs check its keys and values when they start.
    pub(super) fn read(args: &DevArgs) -> Result<Self, Failure> {
        let read =
            |flag, path: Option<&Path>| path.map(|path| SettingsFile::read(flag, path)).transpose();
        Ok(Self {
            edge: read("--edge-config", args.edge_config.as_deref())?,
            control: read("--control-config", args.control_config.as_deref())?,
        })
    }
}

/// A TOML file of settings. It is displayed with its flag.
#[derive(Debug)]
pub(super) struct SettingsFile {
    flag: &'static str,
    /// Absolute, so that the command that starts a process again finds it from any directory.
    path: PathBuf,
    /// Its keys, except those that were reported as ignored.
    keys: Vec<String>,
}

impl SettingsFile {
    fn read(flag: &'static str, path: &Path) -> Result<Self, Failure> {
        let invalid =
            |cause: &dyn Display| Failure::usage(format!("{flag} {}: {cause}", path.display()));
        if !path.metadata().map_err(|error| invalid(&error))?.is_file() {
            // A pipe could be read only once.
            return Err(invalid(&"not a regular file"));
        }
        let text = read_text(path).map_err(|error| Failure::usage(format!("{flag}: {error}")))?;
        let settings: BTreeMap<String, IgnoredAny> =
            parse_settings(&text, &[]).map_err(|error| invalid(&error))?;
        Ok(Self {
            flag,
            path: std::path::absolute(path).map_err(|error| invalid(&error))?,
            keys: settings.into_keys().collect(),
        })
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.keys.iter().any(|known| known == key)
    }

    /// Adds the file to a complete command, and warns once of each setting that a flag of the command overrides.
    pub(super) fn pass_to(&mut self, command: &mut Command) {
        let arguments = command
            .as_std()
            .get_args()
            .filter_map(|argument| argument.to_str());
        let flags: Vec<_> = arguments
            .filter_map(|argument| argument.strip_prefix("--")?.split('=').next())
            .collect();
        for key in self
            .keys
            .extract_if(.., |key| flags.contains(&key.as_str()))
        {
            output::note(&format!(
                "warning: {}: `{key}` is ignored, because `tidegate dev` sets it",
                self.flag
            ));
        }
        command.arg("--config").arg(&self.path);
    }
}

impl Display for SettingsFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.flag, self.path.display())
    }
}
