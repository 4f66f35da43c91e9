//! What the request handler of a worker is made from.

use std::{sync::Arc, time::Duration};

use tidegate_edge_core::{access_log::AccessLog, compile::NodeFacts, outbound::ServiceSettings};

use crate::{Live, forwarding::Forwarding, metrics::WorkerMetrics};

/// What holds for all requests of a worker.
#[derive(Debug, Clone)]
pub struct GatewaySettings {
    /// Time from arrival to the response head; `None` for no limit.
    pub request_timeout: Option<Duration>,
    /// Largest body kept in memory for a step that reads or changes it.
    pub content_bytes_max: u64,
    /// What is believed and told of clients behind proxies.
    pub forwarding: Forwarding,
    /// What policies may use.
    pub services: ServiceSettings,
}

impl Default for GatewaySettings {
    fn default() -> Self {
        Self {
            // The reference's default for v4 APIs.
            request_timeout: Some(Duration::from_millis(30_000)),
            // A worker holds hundreds of requests at once: this keeps the worst case in gigabytes.
            content_bytes_max: 10 * 1024 * 1024,
            forwarding: Forwarding::default(),
            services: ServiceSettings::default(),
        }
    }
}

/// What a worker's gateway is made of.
#[derive(Debug)]
pub struct GatewayParts<'a> {
    /// Where the active configuration is found.
    pub live: Arc<Live>,
    /// The worker's counters.
    pub metrics: Arc<WorkerMetrics>,
    /// Where records go, if anywhere.
    pub access_log: Option<AccessLog>,
    /// The edge.
    pub node: &'a NodeFacts,
    /// Limits.
    pub settings: GatewaySettings,
    /// Number of workers, which share an endpoint's connections.
    pub workers: usize,
}
