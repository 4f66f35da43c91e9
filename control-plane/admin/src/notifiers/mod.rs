//! Notifiers, and the notifications that a write adds to their outbox.

mod events;
mod kind;
mod notifications;
mod service;

pub(crate) use self::events::of_subscription as subscription_events;
pub(crate) use self::{
    kind::{Notifiers, read_all},
    notifications::add_notifications,
    service::NotifierService,
};
