//! Dynamic dictionaries and dynamic API properties, fetched by the leader and distributed through
//! the log.
//!
//! Only one node fetches, so providers are not called once per edge, all edges agree on the values,
//! and the values survive an edge restart or a control-plane outage. A failed fetch changes only
//! the reported error.

mod entries;
mod fetch;
mod proxy;
mod scheduler;
mod source;
#[cfg(test)]
mod tests;

pub use self::{
    fetch::EgressConfig,
    proxy::{InvalidProxy, SystemProxy},
    scheduler::start,
};
