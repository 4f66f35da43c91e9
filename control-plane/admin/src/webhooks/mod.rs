//! Running webhook subscriptions: their leases, and the calls that restart, replay and inspect them.

mod assignment;
mod leases;
mod service;

pub(crate) use self::{leases::Leases, service::WebhookService};
