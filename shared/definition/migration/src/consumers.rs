//! Applications, subscriptions and keys.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::secret::Secret;

/// An application. A credential that it lacks is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApplicationBody {
    pub description: String,
    pub client_id: String,
    /// PEM.
    pub client_certificate: String,
    /// Unix milliseconds.
    pub created_ms: Option<u64>,
    pub is_archived: bool,
}

/// A subscription. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubscriptionBody {
    pub api_id: String,
    pub plan_id: String,
    pub application_id: String,
    pub state: SubscriptionState,
    pub created_ms: Option<u64>,
    pub starting_ms: Option<u64>,
    pub ending_ms: Option<u64>,
    pub metadata: BTreeMap<String, String>,
    /// The consumer configuration of an open subscription to a push plan.
    pub webhook: Option<Secret<Value>>,
    /// Oldest first.
    pub keys: Vec<KeyBody>,
}

impl SubscriptionBody {
    /// Returns whether it gives access during its period.
    pub fn is_active(&self) -> bool {
        self.state == SubscriptionState::Accepted
    }
}

/// The status of a subscription.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SubscriptionState {
    #[default]
    Pending,
    Accepted,
    Paused,
    Rejected,
    Closed,
}

impl SubscriptionState {
    /// Returns whether the subscription gives access, or may do so later.
    pub fn is_open(self) -> bool {
        !matches!(self, Self::Rejected | Self::Closed)
    }
}

/// An API key. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyBody {
    pub id: String,
    pub key: Secret<String>,
    /// Whether other subscriptions have a key with this ID.
    pub is_shared: bool,
    pub created_ms: Option<u64>,
    pub expires_ms: Option<u64>,
    pub revoked_ms: Option<u64>,
}
