//! One HTTP endpoint.

use std::{fmt::Debug, sync::Arc};

use http::{HeaderName, HeaderValue};
use tidegate_edge_core::{endpoint::Balanced, health::CheckedHealth, traffic::Traffic};
use tidegate_edge_transport::upstream::{TargetPath, UpstreamTarget};

/// Which fields of the client an endpoint gets that are otherwise the edge's own.
#[derive(Debug, Clone, Copy)]
pub struct PassedFields {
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
    /// Fields set on every request, after policies.
    pub headers: Box<[(HeaderName, HeaderValue)]>,
    /// What goes along of the client's fields.
    pub passed: PassedFields,
    /// Whether redirects it answers with are followed, in place of the client.
    pub follows_redirects: bool,
    /// What is known of its health, if it is checked.
    pub health: Option<Arc<CheckedHealth>>,
    /// How it answered.
    pub traffic: Traffic,
}

impl Balanced for CompiledEndpoint {
    fn name(&self) -> &str {
        &self.name
    }

    fn health(&self) -> Option<&Arc<CheckedHealth>> {
        self.health.as_ref()
    }
}
