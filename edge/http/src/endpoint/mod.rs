//! Endpoint groups of an API, compiled, and the choice of where a request goes.
//! Source: Gravitee APIM 4.6.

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
    blueprint::HttpBlueprint,
    build::build,
    compiled::{CompiledEndpoint, PassedFields},
    endpoints::{Chosen, Destination, Endpoints},
    failover::Failover,
};
