//! Secrets in environment variables.

use std::os::unix::ffi::OsStringExt as _;

use futures::{
    FutureExt as _,
    future::{BoxFuture, ready},
};
use zeroize::Zeroizing;

use super::content;
use crate::{
    provider::{Provider, Read, ReadError},
    settings::{ProviderSettings, SettingError},
};

/// The edge's own settings, of which some are credentials.
const OWN_PREFIXES: [&str; 2] = ["TIDEGATE_", "OTEL_"];

/// Reads the variable whose name is the prefix followed by the path.
#[derive(Debug)]
pub(super) struct EnvProvider {
    prefix: String,
}

impl EnvProvider {
    pub(super) fn new(settings: &ProviderSettings) -> Result<Self, SettingError> {
        settings.accept_only(&["prefix"])?;
        let prefix = settings.prefix.clone().unwrap_or_default();
        if OWN_PREFIXES.iter().any(|own| own.starts_with(&prefix)) {
            let problem =
                "expected a prefix such as SECRET_ that does not cover the edge's own variables";
            return Err(SettingError::new("prefix", problem));
        }
        Ok(Self { prefix })
    }

    fn read_variable(&self, path: &str) -> Result<Read, ReadError> {
        let value = std::env::var_os(format!("{}{path}", self.prefix));
        let value = Zeroizing::new(value.ok_or(ReadError::NotFound)?.into_vec());
        Ok(content::from_value(&value)?.into())
    }
}

impl Provider for EnvProvider {
    fn read<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<Read, ReadError>> {
        ready(self.read_variable(path)).boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn provider(prefix: Option<&str>) -> Result<EnvProvider, SettingError> {
        EnvProvider::new(&ProviderSettings {
            prefix: prefix.map(str::to_owned),
            ..ProviderSettings::default()
        })
    }

    #[test]
    fn reads_only_variables_with_the_prefix() {
        let provider = provider(Some("CARGO_PKG_")).unwrap();
        let read = provider.read_variable("NAME").unwrap();
        assert_eq!(read.data.get("value"), Some(env!("CARGO_PKG_NAME")));
        assert_eq!(
            provider.read_variable("PATH").unwrap_err(),
            ReadError::NotFound
        );
    }

    #[test]
    fn the_prefix_must_exclude_the_settings_of_the_edge() {
        for prefix in [None, Some(""), Some("T"), Some("TIDEGATE_")] {
            assert_eq!(provider(prefix).unwrap_err().field, "prefix");
        }
        assert!(provider(Some("TIDEGATE_SECRET_")).is_ok());
    }
}
