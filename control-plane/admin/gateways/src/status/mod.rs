//! Whether gateways and routes work as written. Nothing of it is stored: it follows from the state and the reports of edges.

mod apis;
mod edges;
mod listeners;
mod problems;
mod report;

pub(crate) use self::report::resource_status;
pub use self::{apis::failing_apis, report::routing_status};
