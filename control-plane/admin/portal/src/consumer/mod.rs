//! What consumers do with their applications and subscriptions.

mod own;
mod service;

pub use self::service::ConsumerService;
