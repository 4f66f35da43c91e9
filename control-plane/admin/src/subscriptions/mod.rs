//! Subscriptions of applications to plans, and their API keys.

mod create;
mod decide;
mod declare;
mod follow;
mod keys;
mod many;
mod metadata;
mod render;
mod rotate;
mod search;
mod service;

pub(crate) use self::service::SubscriptionService;
pub(super) use self::{
    declare::declare,
    follow::{follow_application, follow_on},
    render::plan_names,
};
