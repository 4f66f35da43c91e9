//! The objects of a certificate in a view. They are outside the [`ConfigSnapshot`](crate::ConfigSnapshot), so that the
//! deployment of an API does not pass over them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ApiId;

/// The kind of a [`CertificateObject`].
pub const CERTIFICATE_KIND: &str = "certificate";
/// The kind of a certificate's list of open `http-01` [`Challenge`]s, which every edge of the environment gets.
pub const CHALLENGES_KIND: &str = "acme-challenges";
/// What precedes the token in the path of a challenge `http-01`.
pub const CHALLENGE_PATH: &str = "/.well-known/acme-challenge/";

/// A certificate that edges serve.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateObject {
    /// The name of the resource.
    pub name: String,
    /// The server names that it may be used for, whichever others it is valid for.
    pub hosts: Vec<String>,
    /// Its sharding tags. Access rules of secrets read this and the next two fields.
    pub tags: Vec<String>,
    /// The API that it belongs to.
    pub api: Option<ApiId>,
    /// The group of users that owns the deployment of that API.
    pub owner_group: Option<String>,
    /// The chain and the key.
    pub material: Material,
    /// Further server names, for which every other certificate has precedence.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fallback_hosts: Vec<String>,
    /// The APIs that may respond to the challenges of an outside ACME client for its hosts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub challenge_apis: BTreeSet<ApiId>,
}

impl CertificateObject {
    /// Returns its hosts, including the fallback hosts.
    pub fn all_hosts(&self) -> impl Iterator<Item = &String> {
        self.hosts.iter().chain(&self.fallback_hosts)
    }
}

/// Where an edge gets a chain and its key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Material {
    /// From the control plane.
    Stored {
        /// In PEM.
        chain: String,
        /// In PEM, sealed.
        key: String,
        /// Copied from the chain.
        validity: Validity,
    },
    /// From its secret providers.
    Secret {
        /// A `secret://` reference.
        chain: String,
        /// A `secret://` reference.
        key: String,
    },
}

/// When a certificate is valid, in Unix milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Validity {
    /// Its `notBefore`.
    pub starts_ms: u64,
    /// Its `notAfter`.
    pub expires_ms: u64,
}

impl Validity {
    /// Returns the length of the period.
    #[must_use]
    pub fn lifetime_ms(self) -> u64 {
        self.expires_ms.saturating_sub(self.starts_ms)
    }
}

/// What proves the control of a host to a certificate authority (RFC 8555 §8).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Challenge {
    /// The host, without `*.`.
    pub host: String,
    /// The last segment of the path that the authority requests.
    pub token: String,
    /// The body of the response, or the value of the TXT record.
    pub value: String,
}
