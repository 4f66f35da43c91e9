//! Notifiers, which tell people and systems about events.

mod definition;
mod event;

pub use self::{
    definition::{Channel, NOTIFIER, Notifier},
    event::{AlertInfo, Event, EventType, Named},
};
