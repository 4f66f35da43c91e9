//! Endpoint health state for all protocols, shared by all workers. Source: Gravitee APIM 4.6.

mod check;
mod probe;
mod scope;
mod status;
#[cfg(test)]
mod tests;

pub use self::{
    check::CheckTemplate,
    probe::{HealthCheck, ProbeFuture},
    status::{EndpointHealth, HealthStatus},
};
