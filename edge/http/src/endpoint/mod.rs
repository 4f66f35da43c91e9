//! Compiled endpoint groups of an API, and endpoint selection. Source: Gravitee APIM 4.6.

mod blueprint;
mod build;
mod compiled;
#[cfg(test)]
mod discovery_tests;
mod endpoints;
mod failover;
#[cfg(test)]
mod tests;

pub use self::{
    blueprint::HttpEndpointFactory,
    build::build,
    compiled::{CompiledEndpoint, PropagatedHeaders},
    endpoints::{Destination, Endpoints, SelectedEndpoint},
    failover::Failover,
};
