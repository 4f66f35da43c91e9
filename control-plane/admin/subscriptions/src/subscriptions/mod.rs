//! Subscriptions of applications to plans, and their API keys.

mod bulk;
mod create;
mod declare;
mod desired;
pub mod import;
mod issue_index;
mod issues;
mod keys;
mod lifecycle;
mod list;
mod metadata;
mod offer;
mod parties;
mod propagate;
mod render;
mod rights;
mod rotate;
mod search;
mod service;
mod webhook;

pub use self::{
    declare::declare,
    desired::{DeclaredKey, Desired, KeyExpiries, retire},
    lifecycle::status_name,
    offer::{Terms, is_offered, terms_not_accepted},
    propagate::propagate_remaining,
    rights::SubscriptionRules,
    service::SubscriptionService,
};
pub(crate) use self::{
    lifecycle::change,
    propagate::propagate_application,
    webhook::{NEVER_STARTED, restart, signing_secret, since_ms, start},
};
