//! The calls that are the same for every kind: `ResourceService`, and the get and delete of other services.

pub mod calls;
mod service;

pub use self::service::ResourceService;
