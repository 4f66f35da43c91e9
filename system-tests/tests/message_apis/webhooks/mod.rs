//! Webhooks and notifiers.

mod authentication;
mod brokers;
mod dead_letters;
mod encryption;
pub(crate) mod fixture;
mod guards;
mod health;
mod leases;
mod notifiers;
mod positions;
mod retries;
mod subscriptions;
