//! Records of applications, subscriptions and API keys.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::WebhookRecord;
use crate::{ApiId, ApplicationId, PlanId, SubscriptionId};

/// A consumer of APIs.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct ApplicationRecord {
    /// ID of the application.
    #[prost(string, tag = "1")]
    pub id: ApplicationId,
    /// Name, unique in the environment.
    #[prost(string, tag = "2")]
    pub name: String,
    /// Human-readable description.
    #[prost(string, tag = "3")]
    pub description: String,
    /// OAuth client ID, unique in the environment; empty when unset.
    #[prost(string, tag = "4")]
    pub client_id: String,
    /// PEM certificate for mutual TLS; empty when unset.
    #[prost(string, tag = "5")]
    pub client_certificate: String,
    /// When it was created in the product that it was migrated from.
    #[prost(uint64, optional, tag = "6")]
    pub original_created_ms: Option<u64>,
    /// Whether it was archived there, and has not been used here.
    #[prost(bool, tag = "7")]
    pub is_archived: bool,
}

/// Status of a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum SubscriptionStatus {
    /// Never written.
    Unspecified = 0,
    /// Waits for a decision.
    Pending = 1,
    /// Grants access.
    Accepted = 2,
    /// Was rejected.
    Rejected = 3,
    /// Access is suspended.
    Paused = 4,
    /// Is closed.
    Closed = 5,
}

impl SubscriptionStatus {
    /// Returns whether the subscription still binds its plan and application.
    pub const fn is_open(self) -> bool {
        match self {
            SubscriptionStatus::Pending
            | SubscriptionStatus::Accepted
            | SubscriptionStatus::Paused => true,
            SubscriptionStatus::Unspecified
            | SubscriptionStatus::Rejected
            | SubscriptionStatus::Closed => false,
        }
    }
}

/// The right of one application to use one plan.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct SubscriptionRecord {
    /// ID of the subscription.
    #[prost(string, tag = "1")]
    pub id: SubscriptionId,
    /// ID of the API.
    #[prost(string, tag = "2")]
    pub api_id: ApiId,
    /// ID of the plan.
    #[prost(string, tag = "3")]
    pub plan_id: PlanId,
    /// ID of the application.
    #[prost(string, tag = "4")]
    pub application_id: ApplicationId,
    /// A [`SubscriptionStatus`].
    #[prost(enumeration = "SubscriptionStatus", tag = "5")]
    pub status: i32,
    /// First millisecond of validity.
    #[prost(uint64, optional, tag = "6")]
    pub starting_ms: Option<u64>,
    /// End of validity in milliseconds.
    #[prost(uint64, optional, tag = "7")]
    pub ending_ms: Option<u64>,
    /// All keys, revoked ones too.
    #[prost(message, repeated, tag = "8")]
    pub keys: Vec<KeyRecord>,
    /// Free-form key-value pairs for policies.
    #[prost(btree_map = "string, string", tag = "9")]
    pub metadata: BTreeMap<String, String>,
    /// Hash of the object for views; empty if it belongs in none. Maintained by the state machine.
    #[prost(bytes = "bytes", tag = "10")]
    pub object_hash: Bytes,
    /// Its webhook, if its plan is a push plan.
    #[prost(message, optional, boxed, tag = "11")]
    pub webhook: Option<Box<WebhookRecord>>,
    /// The terms and conditions that the subscriber has accepted.
    #[prost(message, optional, boxed, tag = "12")]
    pub accepted_terms: Option<Box<TermsRecord>>,
    /// When it was created in the product that it was migrated from.
    #[prost(uint64, optional, tag = "13")]
    pub original_created_ms: Option<u64>,
}

/// The acceptance of a plan's terms and conditions.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TermsRecord {
    /// ID of the page.
    #[prost(string, tag = "1")]
    pub page_id: String,
    /// Revision of its content.
    #[prost(uint64, tag = "2")]
    pub revision: u64,
    /// ID of the document that keeps the text.
    #[prost(string, tag = "3")]
    pub text_id: String,
}

impl SubscriptionRecord {
    /// Returns when its last key that is not revoked expires; `None` if that is never, or not before its own end.
    #[must_use]
    pub fn keys_expire_ms(&self) -> Option<u64> {
        let keys = self.keys.iter().filter(|key| key.revoked_ms.is_none());
        let last_ms = keys.map(|key| key.expires_ms.unwrap_or(u64::MAX)).max();
        last_ms.filter(|last_ms| *last_ms < self.ending_ms.unwrap_or(u64::MAX))
    }

    /// Returns true if the two subscriptions must not share a key. An application may use a key for
    /// several APIs, once per API, and no other application may have it.
    #[must_use]
    pub fn forbids_shared_key(&self, other: &Self) -> bool {
        let is_same_api = other.api_id == self.api_id;
        let are_open = other.status().is_open() && self.status().is_open();
        other.id != self.id
            && (other.application_id != self.application_id || is_same_api && are_open)
    }
}

/// An API key without its secret.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct KeyRecord {
    /// ID of the key, unique in the environment; not secret.
    #[prost(string, tag = "1")]
    pub id: String,
    /// 64 hexadecimal digits of HMAC-SHA256(pepper, key), unique in the environment.
    #[prost(string, tag = "2")]
    pub hash: String,
    /// Last characters, for recognition.
    #[prost(string, tag = "3")]
    pub hint: String,
    /// When it was made, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "4")]
    pub created_ms: u64,
    /// Expiry, in milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "5")]
    pub expires_ms: Option<u64>,
    /// When it was revoked, milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "6")]
    pub revoked_ms: Option<u64>,
    /// SCRAM credentials of the key, sealed under the pepper. Empty except for native APIs.
    #[prost(string, tag = "7")]
    pub scram: String,
}
