//! Binds the rules of routes to their APIs, and publishes the result.

mod bind;
mod conflicts;
mod reservations;
mod write;

pub(crate) use self::write::Binder;
