//! `cloud-events`: gives messages the form of CloudEvents. Source: CloudEvents 1.0.2.
//!
//! The policy is for phases of message APIs, which no edge serves yet: here its configuration is checked, so that such
//! APIs are kept and corrected like others.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::CloudEventsConfig;
pub use policy::CloudEvents;
