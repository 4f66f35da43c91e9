//! Configuration of `ip-filtering`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Allows or denies requests by IP address.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "rank": 5,
    "summary": ["Allows {whitelistIps}, except {blacklistIps}", "Allows only {whitelistIps}", "Rejects {blacklistIps}"],
    "rows": [
        {"whitelistIps": "Allow only"},
        {"blacklistIps": "Reject"},
    ],
}))]
pub struct IpFilteringConfig {
    /// Whether to check every address in `X-Forwarded-For` instead of the client's.
    #[serde(rename = "matchAllFromXForwardedFor")]
    #[schemars(extend("x-applies" = {"unless": "useCustomIPAddress", "values": ["true"]}))]
    pub match_all_from_x_forwarded_for: Option<bool>,
    /// Whether to check `customIPAddress` instead of the client's address.
    #[serde(rename = "useCustomIPAddress")]
    pub use_custom_ip_address: Option<bool>,
    /// Comma-separated addresses, with expressions.
    #[serde(rename = "customIPAddress")]
    #[schemars(extend("x-applies" = {"with": "useCustomIPAddress", "values": ["true"]}))]
    pub custom_ip_address: Option<String>,
    /// If not empty, only these are allowed: addresses, ranges such as `10.0.0.0/8`, host names, or
    /// comma-separated lists of them, with expressions.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub whitelist_ips: Vec<String>,
    /// Addresses to reject, in the same format as `whitelistIps`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    #[schemars(extend("x-deny-list" = true))]
    pub blacklist_ips: Vec<String>,
    /// IP version used when resolving host names. Default `ALL`.
    #[schemars(extend("default" = "ALL"))]
    pub lookup_ip_version: Option<IpVersion>,
    /// Whether an IPv4 range includes its first and last address.
    #[schemars(extend("x-v2-default" = true, "x-safe-default" = true, "x-safe-unless" = ["whitelistIps"]))]
    pub is_inclusive_host_count: Option<bool>,
}

/// IP version used when resolving host names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum IpVersion {
    /// Version 4 only.
    Ipv4,
    /// Version 6 only.
    Ipv6,
    /// Both.
    #[default]
    All,
}
