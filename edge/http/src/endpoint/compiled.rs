//! One HTTP endpoint.

use std::{fmt::Debug, sync::Arc};

use http::{HeaderName, HeaderValue};
use tidegate_edge_core::{endpoint::BalancedEndpoint, health::EndpointHealth, traffic::Traffic};
use tidegate_edge_transport::upstream::{TargetPath, UpstreamTarget};

/// Client headers that are forwarded to an endpoint instead of being set by the edge.
#[derive(Debug, Clone, Copy)]
pub struct PropagatedHeaders {
    /// `Host`.
    pub host: bool,
    /// `Accept-Encoding`.
    pub accept_encoding: bool,
}

/// One HTTP backend, ready to be called.
#[derive(Debug)]
pub struct CompiledEndpoint {
    /// Its name in the definition.
    pub name: Box<str>,
    /// Its connections.
    pub target: Arc<UpstreamTarget>,
    /// Base path and query of its URL.
    pub path: TargetPath,
    /// Headers set on every request, after policies.
    pub headers: Box<[(HeaderName, HeaderValue)]>,
    /// Which client headers are forwarded.
    pub propagated: PropagatedHeaders,
    /// Whether the edge follows its redirects instead of returning them to the client.
    pub follows_redirects: bool,
    /// Its health state, if it is checked.
    pub health: Option<Arc<EndpointHealth>>,
    /// Its traffic statistics.
    pub traffic: Traffic,
}

impl BalancedEndpoint for CompiledEndpoint {
    fn name(&self) -> &str {
        &self.name
    }

    fn health(&self) -> Option<&Arc<EndpointHealth>> {
        self.health.as_ref()
    }
}
