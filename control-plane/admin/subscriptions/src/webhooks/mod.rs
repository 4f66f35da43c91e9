//! Webhook subscriptions: the leases that the leader gives to edges, and the calls that only they have.

mod assignment;
mod balance;
mod leases;
mod removals;
mod service;
mod status;

pub use self::{
    leases::Leases,
    removals::remove_closed_queues,
    service::WebhookService,
    status::{ApiWebhooks, WebhookStatus},
};
