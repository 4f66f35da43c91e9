//! Webhooks and notifiers.

mod authentication;
mod brokers;
pub(crate) mod fixture;
mod guards;
mod leases;
mod notifiers;
mod retries;
mod subscriptions;
