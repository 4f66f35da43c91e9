//! Configuration of `data-cache`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::support::number::WholeNumber;

/// Gets, sets or evicts one value in a cache resource.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct DataCacheConfig {
    /// Name of the cache resource, with expressions.
    pub resource: String,
    /// Key of the value, with expressions.
    pub cache_key: String,
    /// For `SET`, the value to store; otherwise the attribute that receives the value. With
    /// expressions.
    pub value: Option<String>,
    /// Operation to perform, unless the attribute `gravitee.attributes.policy.cache.operation`
    /// overrides it.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Operation>")]
    #[schemars(extend("default" = "GET"))]
    pub default_operation: Operation,
    /// Time to live in seconds, unless the attribute `gravitee.attributes.policy.cache.ttl`
    /// overrides it. Default 3600.
    #[schemars(extend("default" = 3600))]
    pub time_to_live: Option<WholeNumber>,
    /// Attribute that is set to true on a cache miss.
    #[schemars(extend("default" = "gravitee.policy.data-cache.cache-miss"))]
    pub cache_miss_attribute_key: Option<String>,
}

/// What to do with the value.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "UPPERCASE")]
pub enum Operation {
    /// Read it.
    #[default]
    Get,
    /// Store it.
    Set,
    /// Read it and remove it.
    Evict,
}
