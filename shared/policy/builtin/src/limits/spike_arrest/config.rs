//! Configuration of `spike-arrest`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::limits::counting::{
    ErrorStrategy, OnUnreachable, SharingConfig, SharingMode, WindowConfig,
};
use crate::limits::rate_limit::ShortUnit;

/// Spreads the requests of seconds or minutes over slices of at least 100 milliseconds.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SpikeArrestConfig {
    /// How edges share the limit: `lease` if nothing is said.
    pub mode: Option<SharingMode>,
    /// How often edges merge in the mode `async`, in milliseconds; 5000 if nothing is said, less for short periods.
    pub merge_interval_ms: Option<u64>,
    /// What an edge does while it cannot reach who counts; if nothing is said, `errorStrategy` says it.
    pub on_unreachable: Option<OnUnreachable>,
    /// How long `last_lease` goes on, in milliseconds; 30000 if nothing is said.
    pub last_lease_ms: Option<u64>,
    /// Gravitee's word for the mode `async`.
    #[serde(default, rename = "async", deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub is_async: bool,
    /// Whether the response tells the limit of a slice, its length and its end.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub add_headers: bool,
    /// Gravitee's word for `onUnreachable`: `open`, or `closed` to block.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<ErrorStrategy>")]
    #[schemars(extend("default" = "FALLBACK_PASS_TROUGH"))]
    pub error_strategy: ErrorStrategy,
    /// The limit and its period.
    pub spike: WindowConfig<ShortUnit>,
}

impl SpikeArrestConfig {
    pub(super) fn sharing(&self) -> SharingConfig {
        SharingConfig {
            mode: self.mode,
            is_async: self.is_async,
            merge_interval_ms: self.merge_interval_ms,
            on_unreachable: self.on_unreachable,
            last_lease_ms: self.last_lease_ms,
            error_strategy: self.error_strategy,
        }
    }
}
