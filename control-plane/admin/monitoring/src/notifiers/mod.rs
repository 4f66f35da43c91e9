//! Notifiers, the events of writes and of time, and the notifications that they cause.

mod events;
mod expiry;
mod kind;
mod notifications;
mod reader;
pub(crate) mod rights;
mod service;
mod suspension;

pub use tidegate_control_notify::failures::{SenderFailure, by_sender as failures};

pub use self::{
    events::of_subscription as subscription_events,
    expiry::ExpiryNotices,
    kind::Notifiers,
    notifications::{Notifications, announce},
    service::NotifierService,
    suspension::{NotifierSuspension, orphaned, suspend_authored},
};
pub(crate) use self::{kind::read_covering, notifications::Dispatcher};
