//! Which of the edge's files and secrets a definition may use.

use std::path::PathBuf;

use tidegate_edge_core::token_rule::TokenRule;

use super::{
    error::{ConfigError, invalid},
    raw::RawConfig,
};

/// Discovery needs its CA certificate and token. It has no private key, and [`TokenRule`] protects the token.
const POD_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// Returns the directories that definitions may read.
pub(super) fn store_dirs(raw: &RawConfig) -> Vec<PathBuf> {
    let listed = raw.store_dirs.as_deref().unwrap_or_default();
    listed
        .split(',')
        .map(str::trim)
        .filter(|dir| !dir.is_empty())
        .chain([POD_ACCOUNT_DIR])
        .map(PathBuf::from)
        .collect()
}

/// Returns the servers to which discovery may send a token file.
pub(super) fn token_rule(raw: &RawConfig) -> Result<TokenRule, ConfigError> {
    let urls = raw.discovery_token_urls.as_deref().unwrap_or_default();
    let urls = urls.split(',').map(str::trim).filter(|url| !url.is_empty());
    let urls = urls.map(|url| match url.split_once("://") {
        Some(("http" | "https", _)) => Ok(url.to_owned()),
        _ => Err(invalid(
            "discovery-token-urls",
            url,
            "a URL such as https://host:6443",
        )),
    });
    Ok(TokenRule::Listed(urls.collect::<Result<_, _>>()?))
}

/// Fails for a secret provider that does not say what APIs may read.
pub(super) fn require_access_rules(raw: &RawConfig) -> Result<(), ConfigError> {
    let mut providers = raw.secret_providers.iter().flatten();
    providers
        .position(|provider| provider.allow.is_none())
        .map_or(Ok(()), |index| Err(ConfigError::NoAccessRules(index)))
}
