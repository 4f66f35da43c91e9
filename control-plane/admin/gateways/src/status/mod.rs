//! Whether gateways and routes work as written. Nothing of it is stored: it follows from the state and the reports of edges.

mod apis;
mod certificates;
mod edges;
mod listeners;
mod problems;
mod report;

pub(crate) use self::report::resource_status;
pub use self::{
    apis::failing_apis, certificates::gateways_with_expired_certificates, report::routing_status,
};
