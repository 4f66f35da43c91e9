//! Notifiers, which tell people and systems about events.

pub(crate) mod definition;
mod event;
mod webhook;

pub use self::{
    definition::{Channel, NOTIFIER, Notifier},
    event::{AlertInfo, Event, EventType, Named},
    webhook::Webhook,
};
