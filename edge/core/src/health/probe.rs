//! The interface of health checks of any protocol.

use std::{any::Any, error::Error, fmt::Debug};

use futures::future::LocalBoxFuture;
use tidegate_edge_transport::upstream::UpstreamPools;

/// Finds out whether one endpoint is alive.
pub trait HealthCheck: Any + Debug + Send + Sync {
    /// Whether `other` asks the same of the same endpoint, so that its results hold for this one.
    fn asks_like(&self, other: &dyn HealthCheck) -> bool;

    /// Asks once, over connections of its own or those of `pools`; an error says why the endpoint does not count as
    /// alive. Dropping the future ends the question.
    fn ask<'a>(&'a self, pools: &'a UpstreamPools) -> Asking<'a>;
}

/// A question that an endpoint has not answered yet.
pub type Asking<'a> = LocalBoxFuture<'a, Result<(), Box<dyn Error>>>;
