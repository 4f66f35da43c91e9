//! Finds out whether conditions hold. [`observer`] reads the data; the other modules judge it, without I/O.

mod edges;
mod endpoints;
mod observer;
mod quotas;
mod traffic;
mod verdict;
mod webhooks;

pub(super) use self::{
    edges::KnownEdges,
    observer::{Observer, WatchedApi},
    verdict::Verdict,
};
