//! `cloud-events`: converts messages to CloudEvents. Source: CloudEvents 1.0.2.
//!
//! The policy runs in the phases of message APIs, which no edge serves yet. Only its configuration
//! is validated, so that such APIs can be stored and corrected like others.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::CloudEventsConfig;
pub use policy::CloudEvents;
