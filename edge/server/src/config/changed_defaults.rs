//! The settings whose default is stricter than in 0.4.0.

use super::raw::RawConfig;

/// A setting whose default could stop traffic that an edge of 0.4.0 served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChangedDefault {
    TrustedProxies,
    StoreDirs,
    DiscoveryTokenUrls,
    AllowLinkLocal,
}

impl ChangedDefault {
    /// Returns those that `raw` leaves unset.
    pub(super) fn in_effect(raw: &RawConfig) -> Vec<Self> {
        [
            (Self::TrustedProxies, raw.trusted_proxies.is_none()),
            (Self::StoreDirs, raw.store_dirs.is_none()),
            (Self::DiscoveryTokenUrls, raw.discovery_token_urls.is_none()),
            (Self::AllowLinkLocal, raw.allow_link_local.is_none()),
        ]
        .into_iter()
        .filter_map(|(setting, is_unset)| is_unset.then_some(setting))
        .collect()
    }

    /// Returns what an operator must write.
    pub(crate) fn remedy(self) -> &'static str {
        match self {
            Self::TrustedProxies => {
                "--trusted-proxies to the networks of your proxies, or to \"\" if there are none"
            }
            Self::StoreDirs => "--store-dirs to the directories of the files that your APIs name",
            Self::DiscoveryTokenUrls => {
                "--discovery-token-urls to the Kubernetes API servers that get token files"
            }
            Self::AllowLinkLocal => {
                "--allow-link-local to true if your APIs may call their link-local addresses, or to false"
            }
        }
    }
}
