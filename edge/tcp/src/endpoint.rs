//! An endpoint of a TCP API, with its health state.

use std::{any::Any, sync::Arc};

use tidegate_edge_core::{
    endpoint::BalancedEndpoint,
    health::{EndpointHealth, HealthCheck, ProbeFuture},
};
use tidegate_edge_transport::upstream::UpstreamPools;
use tidegate_model::api::HealthCheckRule;

use crate::target::Target;

/// An endpoint as load balancing sees it.
#[derive(Debug)]
pub(crate) struct TcpEndpoint {
    pub(crate) target: Arc<Target>,
    health: Option<Arc<EndpointHealth>>,
}

impl TcpEndpoint {
    /// The endpoint at `target`, which is checked if there is a rule for that.
    pub(crate) fn new(target: Target, rule: Option<HealthCheckRule>) -> Self {
        let target = Arc::new(target);
        let health = rule.map(|rule| {
            let check = TcpCheck(Arc::clone(&target));
            Arc::new(EndpointHealth::new(rule, check))
        });
        Self { target, health }
    }
}

impl BalancedEndpoint for TcpEndpoint {
    fn name(&self) -> &str {
        &self.target.name
    }

    fn health(&self) -> Option<&Arc<EndpointHealth>> {
        self.health.as_ref()
    }
}

/// Health check that connects as for a client and sends nothing.
#[derive(Debug)]
struct TcpCheck(Arc<Target>);

impl HealthCheck for TcpCheck {
    fn is_equivalent(&self, other: &dyn HealthCheck) -> bool {
        let other: &dyn Any = other;
        let other = other.downcast_ref::<Self>();
        other.is_some_and(|other| self.0.is_equivalent(&other.0))
    }

    fn probe<'a>(&'a self, _pools: &'a UpstreamPools) -> ProbeFuture<'a> {
        Box::pin(async move {
            self.0.connect().await?;
            Ok(())
        })
    }
}
