//! Health, metrics and node information, on a thread and runtime of its own: a busy data plane or
//! a compilation never delays a probe, and a probe never delays them.

mod liveness;
mod metrics;
mod routes;
mod server;

pub(crate) use self::{metrics::registry, routes::TechnicalContext, server::start};
