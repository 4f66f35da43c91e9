//! Configuration of `kafka-tenancy`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Gives each tenant a name space of its own on one cluster.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaTenancyConfig {
    /// The tenant of a connection, with expressions.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    pub tenant: String,
    /// What stands between the tenant and a name on the broker. No tenant may have it in its name. A dot if nothing is said.
    #[schemars(extend("default" = "."))]
    pub separator: Option<String>,
    /// Whether dots and underscores of a tenant are escaped on the broker, so that topics of two tenants never collide.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub escape_tenant: bool,
    /// What each tenant has its own of. Everything if nothing is said.
    pub resources: Option<Vec<TenantResource>>,
    /// Topics that all tenants share under their own names. With a `*` at the end: all that begin so.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub shared_topics: Vec<String>,
}

/// What tenants can have their own of.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum TenantResource {
    /// Topics.
    Topic,
    /// Groups of consumers.
    Group,
    /// Transactional ids.
    TransactionalId,
}
