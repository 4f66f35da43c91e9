//! Work that goes on beside the requests once per edge, whatever the number of workers: health checks and
//! discovery of endpoints.
//!
//! One thread with a runtime of its own follows the active configuration: what appears in it gets a
//! task, and the task of what disappears ends.

mod thread;
mod watched;

pub use self::{thread::Watch, watched::Watched};
