//! The provider's address and this client's registration there.

use std::fmt;

use openidconnect::IssuerUrl;
use url::{Host, Url};

use crate::error::SettingsError;

/// Settings of one provider.
#[derive(Clone, PartialEq, Eq)]
pub struct Settings {
    /// Issuer URL, exactly as the provider's discovery document has it.
    pub issuer: String,
    /// Client ID.
    pub client_id: String,
    /// Client secret; `None` for a public client.
    pub client_secret: Option<String>,
    /// CA certificates in PEM, trusted besides the system's.
    pub authorities: Option<String>,
    /// Scopes to request besides `openid`.
    pub scopes: Vec<String>,
    /// Audiences that an ID token may have besides this client.
    pub other_audiences: Vec<String>,
}

impl Settings {
    /// Checks all fields but `authorities`, and returns the issuer.
    pub(crate) fn validate(&self) -> Result<IssuerUrl, SettingsError> {
        if self.client_id.is_empty() {
            return Err(SettingsError::new("client_id", "must not be empty"));
        }
        if self.client_secret.as_deref() == Some("") {
            return Err(SettingsError::new("client_secret", "must not be empty"));
        }
        let is_scope =
            |scope: &String| !scope.is_empty() && scope.bytes().all(|byte| byte.is_ascii_graphic());
        if !self.scopes.iter().all(is_scope) {
            let reason = "expected ASCII names without spaces";
            return Err(SettingsError::new("scopes", reason));
        }
        // The value is not repeated, because it may contain a password.
        let reason =
            "expected an https URL (http for loopback only) without a user, query or fragment";
        let issuer = IssuerUrl::new(self.issuer.clone()).ok();
        issuer
            .filter(|issuer| is_issuer(issuer.url()))
            .ok_or_else(|| SettingsError::new("issuer", reason))
    }
}

impl fmt::Debug for Settings {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Settings")
            .field("issuer", &self.issuer)
            .field("client_id", &self.client_id)
            .field("scopes", &self.scopes)
            .finish_non_exhaustive()
    }
}

fn is_issuer(url: &Url) -> bool {
    (url.scheme() == "https" || is_loopback_http(url))
        && url.username().is_empty()
        && url.password().is_none()
        && url.query().is_none()
        && url.fragment().is_none()
}

pub(crate) fn is_loopback_http(url: &Url) -> bool {
    url.scheme() == "http"
        && url.host().is_some_and(|host| match host {
            Host::Domain(name) => name == "localhost",
            Host::Ipv4(address) => address.is_loopback(),
            Host::Ipv6(address) => address.is_loopback(),
        })
}
