//! Webhooks and notifiers.

mod authentication;
mod brokers;
mod fixture;
mod guards;
mod leases;
mod notifiers;
mod retries;
mod subscriptions;
