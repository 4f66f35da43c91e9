//! What a discovery tells of itself.

use super::state::DiscoveryStatus;

/// One discovered group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscoveryReport {
    /// ID of its API.
    pub api: String,
    /// Its name.
    pub group: String,
    /// Kind of its source: `consul`, `kubernetes` or `dns`.
    pub source: &'static str,
    /// Status of its source.
    pub status: DiscoveryStatus,
    /// Error of the last query; empty if it succeeded.
    pub cause: String,
    /// Number of successful queries.
    pub responses: u64,
    /// Number of failed queries.
    pub failures: u64,
    /// The discovered endpoints.
    pub instances: Vec<InstanceReport>,
}

/// A discovered endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstanceReport {
    /// Its name among the endpoints of the group.
    pub name: String,
    /// Its host and port.
    pub address: String,
    /// Its share of requests.
    pub weight: u32,
    /// 0 for a primary one.
    pub priority: u16,
    /// Its tenant, if it has one.
    pub tenant: Option<String>,
    /// Tags from the source.
    pub tags: Vec<String>,
}
