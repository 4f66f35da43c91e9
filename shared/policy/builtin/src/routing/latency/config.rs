//! Configuration of `latency`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Delays the request.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct LatencyConfig {
    /// Length of the delay, at most an hour. Default 100.
    #[schemars(extend("default" = 100))]
    pub time: Option<u64>,
    /// Unit of `time`. Default milliseconds.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<LatencyUnit>")]
    #[schemars(extend("default" = "MILLISECONDS"))]
    pub time_unit: LatencyUnit,
}

/// Units of a time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum LatencyUnit {
    /// Milliseconds.
    #[default]
    Milliseconds,
    /// Seconds.
    Seconds,
}
