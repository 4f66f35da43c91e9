//! Notifiers, the events of writes and of time, and the notifications that they cause.

mod events;
mod expiry;
mod kind;
mod notifications;
mod reader;
pub(crate) mod rights;
mod service;
mod suspension;

pub(crate) use self::{
    events::of_subscription as subscription_events,
    expiry::announce_expiries,
    kind::{Notifiers, read_all},
    notifications::{Dispatcher, add_notifications, is_queue},
    service::NotifierService,
    suspension::{authored, orphaned, suspend_orphaned},
};
