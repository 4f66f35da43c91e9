//! `cloud-events`: converts messages to CloudEvents. Source: CloudEvents 1.0.2.

mod config;
mod event;
mod policy;
#[cfg(test)]
mod tests;

pub use config::CloudEventsConfig;
pub use policy::{CloudEvents, FAILURE_KEY};
