//! Configuration of `data-cache`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::support::number::WholeNumber;

/// Reads, keeps or forgets one value of a cache resource.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct DataCacheConfig {
    /// Name of the cache resource, with expressions.
    pub resource: String,
    /// Key of the value, with expressions.
    pub cache_key: String,
    /// For `SET` the value to keep; else the attribute that gets the value. With expressions.
    pub value: Option<String>,
    /// What to do unless the attribute `gravitee.attributes.policy.cache.operation` says it.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Operation>")]
    #[schemars(extend("default" = "GET"))]
    pub default_operation: Operation,
    /// How long a value is kept, in seconds, unless the attribute `gravitee.attributes.policy.cache.ttl` says
    /// it; 3600 if nothing is said.
    #[schemars(extend("default" = 3600))]
    pub time_to_live: Option<WholeNumber>,
    /// Attribute that tells whether the value was not there.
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
    /// Keep it.
    Set,
    /// Read it and forget it.
    Evict,
}
