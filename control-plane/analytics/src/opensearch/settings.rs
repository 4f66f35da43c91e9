//! The address of the search engine, and the names of the indices.

use std::fmt;

use url::Url;

use crate::SettingsError;

const PREFIX_CHARS_MAX: usize = 64;

/// Validated settings. They are displayed without the credentials.
#[derive(Clone, PartialEq, Eq)]
pub struct OpenSearchSettings {
    pub(super) url: Url,
    pub(super) index_prefix: String,
    /// PEM certificates that are trusted besides the system's.
    pub(super) authorities: Option<String>,
}

impl OpenSearchSettings {
    /// `url` is `http(s)://[user:password@]host[:port][/path]`.
    ///
    /// # Errors
    /// Names the setting that is invalid.
    pub fn new(
        url: &str,
        index_prefix: &str,
        authorities: Option<String>,
    ) -> Result<Self, SettingsError> {
        let is_usable =
            |url: &Url| ["http", "https"].contains(&url.scheme()) && url.query().is_none();
        let url = Url::parse(url)
            .ok()
            .filter(is_usable)
            .ok_or(SettingsError {
                setting: "analytics-store",
                reason: "expected embedded, off, or http(s)://[user:password@]host[:port]"
                    .to_owned(),
            })?;
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        if index_prefix.len() > PREFIX_CHARS_MAX
            || !index_prefix.starts_with(is_plain)
            || !index_prefix
                .chars()
                .all(|c| is_plain(c) || "-_".contains(c))
        {
            return Err(SettingsError {
                setting: "analytics-index-prefix",
                reason:
                    "expected a lower-case letter or digit, and up to 63 more of these, '-' or '_'"
                        .to_owned(),
            });
        }
        let settings = Self {
            url,
            index_prefix: index_prefix.to_owned(),
            authorities,
        };
        settings.certificates()?;
        Ok(settings)
    }

    pub fn index_prefix(&self) -> &str {
        &self.index_prefix
    }

    pub(super) fn certificates(&self) -> Result<Vec<reqwest::Certificate>, SettingsError> {
        let Some(pem) = &self.authorities else {
            return Ok(Vec::new());
        };
        let certificates = reqwest::Certificate::from_pem_bundle(pem.as_bytes()).ok();
        certificates
            .filter(|all| !all.is_empty())
            .ok_or(SettingsError {
                setting: "analytics-ca-file",
                reason: "expected certificates in PEM".to_owned(),
            })
    }
}

impl fmt::Display for OpenSearchSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url.origin().ascii_serialization())
    }
}

impl fmt::Debug for OpenSearchSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
