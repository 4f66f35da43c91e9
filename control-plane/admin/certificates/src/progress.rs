//! What the leader stores about a certificate. Times are Unix milliseconds.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_model::{
    ApiId,
    certificate::{Certificate, Challenge},
};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Progress {
    pub account: Option<StoredAccount>,
    /// The creation time of the newest account that the authority no longer knows.
    pub lost_account_ms: u64,
    pub order: Option<OpenOrder>,
    /// Present while the object has the result of an order.
    pub issued: Option<Issued>,
    pub failure: Option<Failure>,
    /// The time of the last expiry notice that was sent, as [`crate::schedule`] has planned it.
    pub notice_ms: u64,
    /// The hosts for which edges prefer any other certificate.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fallback_hosts: Vec<String>,
    /// The APIs that get the challenges of an outside ACME client.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub challenge_apis: BTreeSet<ApiId>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredAccount {
    /// The [`account_digest`] that it was created for.
    pub digest: String,
    pub created_ms: u64,
    /// Sealed.
    pub credentials: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OpenOrder {
    pub url: String,
    /// The key of the new certificate, sealed.
    pub key: String,
    pub challenges: Vec<Challenge>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Issued {
    /// The [`order_digest`] that it was issued for.
    pub digest: String,
    pub time_ms: u64,
    pub renewal_ms: u64,
    /// When to read the renewal information again.
    pub check_ms: u64,
    /// Present if an operator has asked for the next order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replacement: Option<Replacement>,
    /// The account that has ordered it and can revoke it, if the certificate has another by now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<StoredAccount>,
}

/// Why a certificate is replaced before its time, the most urgent last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Replacement {
    Requested,
    Revoked,
}

/// Consecutive failures of an order.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Failure {
    pub count: u32,
    /// The cause of the last one.
    pub message: String,
    pub retry_ms: u64,
    pub notified_ms: u64,
}

/// Is equal for the certificates that share an account. Those of different APIs do not, because an account keeps the hosts that
/// were validated for it.
pub(crate) fn account_digest(spec: &Certificate) -> String {
    let settings = spec.acme().map(|acme| {
        let external = acme
            .external_account
            .as_ref()
            .map(|external| &external.key_id);
        json!([acme.directory.as_str(), acme.email, external])
    });
    digest(&json!([spec.api, settings]))
}

/// Changes with whatever needs a new certificate.
pub(crate) fn order_digest(spec: &Certificate) -> String {
    digest(&json!([
        spec.hosts,
        spec.acme()
            .map(|acme| json!([acme.directory.as_str(), acme.profile]))
    ]))
}

pub(crate) fn digest(value: &Value) -> String {
    blake3::hash(value.to_string().as_bytes()).to_hex()[..32].to_owned()
}
