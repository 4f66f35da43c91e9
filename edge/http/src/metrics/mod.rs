//! Numbers about the traffic of one edge.
//!
//! Each worker counts into cells of its own, so that the request path touches no cache line another
//! worker writes; a scrape sums the workers up. Labels come from the configuration or from closed
//! sets, never from requests.

mod collect;
mod counters;
#[cfg(test)]
mod tests;
mod traffic;

pub use self::{
    counters::{ApiCounters, Metrics, NO_API, WorkerMetrics},
    traffic::TrafficMetrics,
};
