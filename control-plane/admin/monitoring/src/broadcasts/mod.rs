//! Broadcasts: one message to the subscribers of an API, to the members of an environment, or to a webhook.

mod broadcast;
mod recipients;
mod service;

pub use self::service::BroadcastService;
