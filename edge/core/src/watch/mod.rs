//! Background work that runs once per edge, regardless of the number of workers: health checks and
//! endpoint discovery.
//!
//! One thread with its own runtime reconciles tasks with the active configuration, starting them
//! for new endpoints and groups and cancelling them for removed ones.

mod analytics;
mod thread;
mod watched;

pub use self::{thread::EndpointWatcher, watched::WatchSource};
