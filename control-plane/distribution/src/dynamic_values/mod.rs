//! Entries of dynamic dictionaries and dynamic properties of APIs: fetched by the leader, distributed through the log.
//!
//! One node fetches, so that providers are not called once per edge, all edges agree on the values, and an edge that
//! restarts, or a control plane that is gone, keeps them. What fails changes nothing but the error that is shown.

mod entries;
mod fetch;
mod proxy;
mod scheduler;
mod source;
#[cfg(test)]
mod tests;

pub use self::{
    fetch::Reach,
    proxy::{InvalidProxy, SystemProxy},
    scheduler::start,
};
