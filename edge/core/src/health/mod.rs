//! Health of endpoints: what checks found, shared by all workers, whatever protocol endpoints speak.
//! Source: Gravitee APIM 4.6.

mod check;
mod probe;
mod report;
mod scope;
mod status;
#[cfg(test)]
mod tests;

pub use self::{
    check::CheckTemplate,
    probe::{Asking, HealthCheck},
    report::{CheckedEndpoint, EndpointReport, HealthMetrics, report},
    status::{CheckedHealth, HealthStatus},
};
