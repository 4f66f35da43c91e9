//! Configuration of `cache`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{configuration::null_as_default, support::number::WholeNumber};

/// Serves responses from a cache resource instead of calling the backend again.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "rank": 6,
    "summary": ["Caches for {timeToLiveSeconds} s in {cacheName}"],
    "rows": [
        {"cacheName": "Cache"},
        {"timeToLiveSeconds": "Keep responses for (s)"},
        {"scope": "Share responses within"},
    ],
}))]
pub struct CacheConfig {
    /// Name of the cache resource, with expressions. Old definitions leave it out, but without it a step cannot be
    /// deployed.
    pub cache_name: Option<String>,
    /// Additional cache key besides API, application, method, host, path, query and body, with
    /// expressions.
    pub key: Option<String>,
    /// Time to live of a cached response in seconds. Default 600.
    #[schemars(extend("default" = 600))]
    pub time_to_live_seconds: Option<WholeNumber>,
    /// Methods whose responses are cached. Default `GET`, `OPTIONS` and `HEAD`.
    #[schemars(extend("default" = ["GET", "OPTIONS", "HEAD"]))]
    pub methods: Option<Vec<String>>,
    /// Which clients share a cached response.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<CacheScope>")]
    #[schemars(extend("default" = "APPLICATION", "x-shares-responses" = "API"))]
    pub scope: CacheScope,
    /// Condition on `#upstreamResponse` for caching a response. By default, a status from 200 to
    /// 299.
    pub response_condition: Option<String>,
    /// Whether the response's `Cache-Control` and `Expires` may shorten the time to live or forbid
    /// caching.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-safe-default" = true))]
    pub use_response_cache_headers: bool,
}

/// Which clients share a cached response.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(extend("x-form" = {"labels": {"APPLICATION": "One application", "API": "The whole API"}}))]
pub enum CacheScope {
    /// All clients of the API.
    Api,
    /// The clients that use the same application, and are the same caller by their credentials and cookies.
    #[default]
    Application,
}
