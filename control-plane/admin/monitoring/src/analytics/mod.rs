//! `AnalyticsService`: confines queries to what their callers may see, and adds names to results.

mod deployments;
mod logs;
mod names;
mod scope;
mod service;
mod silent_edges;

pub use self::{logs::keep_consumer_side, service::AnalyticsService};
