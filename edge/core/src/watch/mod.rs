//! Background work that runs once per edge, regardless of the number of workers: health checks and
//! endpoint discovery.
//!
//! One thread with its own runtime reconciles tasks with the active configuration, starting them
//! for new endpoints and groups and cancelling them for removed ones.

mod analytics;
pub mod discovery_report;
pub mod health_report;
mod readiness;
mod superseded;
mod thread;
mod watched;

pub use self::{
    discovery_report::DiscoveryMetrics,
    health_report::{CheckedEndpoint, EndpointReport, HealthMetrics},
    readiness::InitialDiscovery,
    superseded::Superseded,
    thread::EndpointWatcher,
    watched::{EjectionReport, WatchChanges, WatchSource, Watched},
};
