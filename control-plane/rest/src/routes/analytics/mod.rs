//! Analytics, logs and health checks of an API or environment. What is unknown is null, and every response names the nodes
//! that did not respond.

pub(super) mod health;
mod log_entries;
pub(super) mod logs;
mod messages;
mod query;
pub(super) mod series;
pub(super) mod totals;
