//! The interface of health checks of any protocol.

use std::{any::Any, error::Error, fmt::Debug};

use futures::future::LocalBoxFuture;
use tidegate_edge_transport::upstream::UpstreamPools;

/// Active health check of one endpoint.
pub trait HealthCheck: Any + Debug + Send + Sync {
    /// Whether `other` is the same check of the same endpoint, so that its results apply to this
    /// one.
    fn is_equivalent(&self, other: &dyn HealthCheck) -> bool;

    /// Runs one probe, over its own connections or those of `pools`; an error describes why the
    /// endpoint is unhealthy. Dropping the future cancels the probe.
    fn probe<'a>(&'a self, pools: &'a UpstreamPools) -> ProbeFuture<'a>;
}

/// A probe in flight.
pub type ProbeFuture<'a> = LocalBoxFuture<'a, Result<(), Box<dyn Error>>>;
