//! An edge's configuration: the objects of one view at one revision.
//!
//! Objects are transmitted and hashed as JSON. Edges ignore unknown fields, unless [`edge_requirement`](crate::edge_requirement)
//! makes them reject the object.

use std::{collections::BTreeMap, fmt, str::FromStr, sync::Arc};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tidegate_secret::ApiSecrets;

use crate::{
    ApiId, ApplicationId, DefinitionText, Epoch, PlanId, Revision, Secret, SubscriptionId,
    api::GroupScope, webhook::WebhookObject,
};

/// Rejection code of an object whose secret is missing, denied or empty. The edge retries by itself.
pub const SECRET_UNAVAILABLE: &str = "secret-unavailable";
/// Rejection code of an object that waits for the first read of a secret. It is no failure yet: another report follows.
pub const SECRET_PENDING: &str = "secret-pending";

/// The kind of an object in a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ObjectKind {
    /// An [`ApiObject`].
    Api,
    /// A [`SubscriptionObject`].
    Subscription,
    /// A [`SharedPolicyGroupObject`].
    SharedPolicyGroup,
    /// A [`DictionaryObject`].
    Dictionary,
    /// An [`OrganizationObject`].
    Organization,
    /// A [`PropertiesObject`].
    Properties,
}

impl ObjectKind {
    /// All kinds.
    pub const ALL: [Self; 6] = [
        Self::Api,
        Self::Subscription,
        Self::SharedPolicyGroup,
        Self::Dictionary,
        Self::Organization,
        Self::Properties,
    ];

    /// The name used in views and messages.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Api => "api",
            Self::Subscription => "subscription",
            Self::SharedPolicyGroup => "shared-policy-group",
            Self::Dictionary => "dictionary",
            Self::Organization => "organization",
            Self::Properties => "properties",
        }
    }

    /// Returns the kind under which a view stores an older version of the object, for edges that
    /// reject the current one. Edges that do not know the kind ignore it.
    #[must_use]
    pub const fn fallback(self) -> Option<&'static str> {
        match self {
            Self::Api => Some("api-fallback"),
            Self::SharedPolicyGroup => Some("shared-policy-group-fallback"),
            Self::Organization => Some("organization-fallback"),
            Self::Subscription | Self::Dictionary | Self::Properties => None,
        }
    }
}

impl fmt::Display for ObjectKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

/// A kind of object that this build does not know.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown object kind {0:?}")]
pub struct UnknownObjectKind(pub String);

impl FromStr for ObjectKind {
    type Err = UnknownObjectKind;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::ALL
            .into_iter()
            .find(|kind| kind.as_str() == text)
            .ok_or_else(|| UnknownObjectKind(text.to_owned()))
    }
}

/// A deployed API. Edges hold thousands and keep their definitions as text; the control plane
/// handles one at a time, as a [`Value`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
// `data_migration` wraps the derived functions.
#[serde(remote = "Self")]
pub struct ApiObject<Definition = DefinitionText> {
    /// Identifier of the API.
    pub id: ApiId,
    /// Environment it belongs to.
    pub environment: String,
    /// Canonical document with only published and deprecated plans, and without management-only
    /// fields.
    pub definition: Definition,
    /// False for an API that is deployed but stopped.
    pub started: bool,
    /// Number of the deployment.
    #[serde(deserialize_with = "crate::data_migration::deployment_number")]
    pub deployment_number: u64,
    /// When it was deployed, Unix milliseconds.
    pub deployed_ms: u64,
    /// IDs of the shared policy groups used by its steps, keyed by the reference in the step.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub groups: BTreeMap<String, String>,
    /// The group of users that was its primary owner when it was deployed. Access rules of secrets can name it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner_group: Option<String>,
    /// Present for a message API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messaging: Option<Messaging>,
}

/// What a message API keeps from one deployment to the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Messaging {
    /// The scope of its consumer groups, unless an endpoint sets one. A change would lose their offsets.
    pub group_scope: GroupScope,
}

/// A deployed shared policy group.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SharedPolicyGroupObject {
    /// Identifier of the group.
    pub id: String,
    /// Its canonical document.
    pub definition: Value,
    /// Number of the deployment.
    #[serde(deserialize_with = "crate::data_migration::deployment_number")]
    pub deployment_number: u64,
}

/// A deployed dictionary with its entries.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DictionaryObject {
    /// Identifier of the dictionary.
    pub id: String,
    /// The name used in expressions.
    pub key: String,
    /// Its entries.
    pub entries: BTreeMap<String, String>,
}

/// Entries may be secrets.
impl fmt::Debug for DictionaryObject {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("DictionaryObject")
            .field("id", &self.id)
            .field("entries", &self.entries.len())
            .finish_non_exhaustive()
    }
}

/// The deployed flows of the organisation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OrganizationObject {
    /// Identifier of the organisation.
    pub id: String,
    /// Its canonical document.
    pub definition: Value,
    /// Number of the deployment.
    #[serde(deserialize_with = "crate::data_migration::deployment_number")]
    pub deployment_number: u64,
}

/// Dynamic properties of an API, fetched since its deployment.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PropertiesObject {
    /// The API.
    pub api: ApiId,
    /// The fetched properties. Properties in the definition take precedence.
    pub entries: BTreeMap<String, String>,
}

/// Properties may be secrets.
impl fmt::Debug for PropertiesObject {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("PropertiesObject")
            .field("api", &self.api)
            .field("entries", &self.entries.len())
            .finish_non_exhaustive()
    }
}

/// An accepted subscription with its usable keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubscriptionObject {
    /// Identifier of the subscription.
    pub id: SubscriptionId,
    /// API the plan belongs to.
    pub api: ApiId,
    /// Plan that was subscribed to.
    pub plan: PlanId,
    /// Application that subscribed.
    pub application: ApplicationId,
    /// OAuth client ID of the application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// Client certificate of the application: 64 hexadecimal digits of the SHA-256 of its DER.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_certificate: Option<String>,
    /// Valid from, Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starting_ms: Option<u64>,
    /// Valid until, Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ending_ms: Option<u64>,
    /// Metadata supplied by the subscriber.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
    /// Keys that are not revoked.
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    pub keys: Box<[KeyObject]>,
    /// The hashes of its revoked keys. They admit nothing, and only explain a rejection.
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    pub revoked_keys: Box<[String]>,
    /// Its webhook, if its plan is a push plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhook: Option<Box<WebhookObject>>,
}

/// An API key, as its hash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyObject {
    /// Identifier, not secret.
    pub id: String,
    /// 64 lower-case hexadecimal digits of HMAC-SHA256(pepper of the environment, key).
    pub hash: String,
    /// Usable until, Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
    /// SCRAM credentials for a key of a native API, sealed under the pepper.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scram: Option<String>,
}

/// Everything an edge needs to serve, at one (epoch, revision).
#[derive(Debug, Clone)]
pub struct ConfigSnapshot {
    /// Environment of the view.
    pub environment: String,
    /// Epoch of the manifest.
    pub epoch: Epoch,
    /// Revision of the manifest.
    pub revision: Revision,
    /// Root hash of the view, which identifies its content.
    pub root: [u8; 32],
    /// Deployed APIs.
    pub apis: Vec<Arc<ApiObject>>,
    /// Accepted subscriptions.
    pub subscriptions: Vec<Arc<SubscriptionObject>>,
    /// Objects shared between APIs.
    pub shared: SharedObjects,
    /// HMAC key under which API keys are hashed.
    pub api_key_pepper: Secret<Vec<u8>>,
}

/// The shared objects and dynamic properties of a view.
#[derive(Debug, Clone, Default)]
pub struct SharedObjects {
    /// Deployed shared policy groups.
    pub groups: Vec<Arc<SharedPolicyGroupObject>>,
    /// Deployed dictionaries.
    pub dictionaries: Vec<Arc<DictionaryObject>>,
    /// Fetched properties of APIs.
    pub properties: Vec<Arc<PropertiesObject>>,
    /// The organisation's flows, if any.
    pub organization: Option<Arc<OrganizationObject>>,
    /// Key under which encrypted properties are sealed; empty if there is none.
    pub property_key: Secret<Vec<u8>>,
    /// The session key that the view's manifest asks for.
    pub session_key_version: u32,
    /// The successors of `property_key` and of the pepper of API keys.
    pub rotated_keys: crate::RotatedKeys,
    /// The Kafka APIs that have switched clusters, by ID.
    pub switch_times: BTreeMap<String, crate::SwitchTimes>,
    /// The secrets of the APIs that refer to any, by API ID. The edge adds them; no view has them.
    pub secrets: BTreeMap<String, Arc<ApiSecrets>>,
    /// APIs that are left out of the configuration for lack of a secret. HTTP clients get 503 for them.
    pub unavailable_apis: Vec<Arc<ApiObject>>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_unknown_fields() {
        let text = r#"{"id":"s","api":"a","plan":"p","application":"x","fromTheFuture":1}"#;
        let subscription: SubscriptionObject = serde_json::from_str(text).unwrap();
        assert_eq!(*subscription.keys, []);
    }

    #[test]
    fn kinds_survive_a_round_trip() {
        for kind in ObjectKind::ALL {
            assert_eq!(kind.as_str().parse(), Ok(kind));
        }
        assert!("unheard-of".parse::<ObjectKind>().is_err());
    }
}
