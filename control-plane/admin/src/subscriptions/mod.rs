//! Subscriptions of applications to plans, and their API keys.

mod bulk;
mod create;
mod declare;
mod keys;
mod lifecycle;
mod list;
mod metadata;
mod propagate;
mod render;
mod rotate;
mod search;
mod service;
mod webhook;

pub(crate) use self::service::SubscriptionService;
pub(super) use self::{
    declare::declare,
    lifecycle::{change, status_name},
    propagate::{propagate_application, propagate_remaining},
    render::plan_names,
    rotate::find_key,
    webhook::{restart, signing_secret, since_ms},
};
