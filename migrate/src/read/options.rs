//! Where Gravitee is, and how to log in.

use std::str::FromStr;

use tidegate_migration_item::Secret;
use url::{Host, Url};

/// The credentials of an administrator of Gravitee's organisation.
#[derive(Clone, Debug)]
pub enum Credentials {
    /// Basic authentication.
    Basic {
        /// The user's name.
        user: String,
        /// The user's password.
        password: Secret<String>,
    },
    /// A personal access token.
    Bearer(Secret<String>),
}

/// What to read.
#[derive(Clone, Debug)]
pub struct ReadOptions {
    /// The management API.
    pub url: ManagementUrl,
    /// The organisation's ID.
    pub organization: String,
    /// The environment's ID or human-readable ID, in any letter case.
    pub environment: String,
    /// The login.
    pub credentials: Credentials,
    /// The CA certificates to trust instead of the system's.
    pub ca_pem: Option<Vec<u8>>,
    /// The maximum number of requests in flight.
    pub concurrency: usize,
}

/// The URL of a management API. It is parsed with or without `/management` at its end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManagementUrl(pub(super) Url);

impl ManagementUrl {
    /// Returns the host, with the port unless that is the default.
    #[must_use]
    pub fn authority(&self) -> &str {
        self.0.authority()
    }

    /// Returns whether requests cross a network without TLS.
    #[must_use]
    pub fn is_exposed(&self) -> bool {
        let is_loopback = match self.0.host() {
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.is_loopback(),
            host => host == Some(Host::Domain("localhost")),
        };
        self.0.scheme() == "http" && !is_loopback
    }
}

impl FromStr for ManagementUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut url = Url::parse(text)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"))
            .ok_or("expected a URL such as https://gravitee.example.com/management")?;
        if url.authority().contains('@') || url.query().is_some() || url.fragment().is_some() {
            return Err("expected a URL without credentials, a query or a fragment");
        }
        let path = url.path().trim_end_matches('/');
        let path = format!("{}/management", path.trim_suffix("/management"));
        url.set_path(&path);
        Ok(Self(url))
    }
}
