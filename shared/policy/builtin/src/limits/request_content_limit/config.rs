//! Configuration of `request-content-limit`.

use schemars::JsonSchema;
use serde::Deserialize;

/// Bounds the size of request bodies.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RequestContentLimitConfig {
    /// Maximum body size in bytes.
    pub limit: u64,
}
