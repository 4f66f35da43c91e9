//! The stream service for edges: admits them, then drives one session per stream. What is sent and
//! when is decided in `tidegate-sync`; here are sockets, timers, reads and proposals.

mod admission;
mod alone;
mod fallback;
mod new_views;
mod questions;
mod refusals;
mod relayed;
mod retirement;
mod service;
mod stream;

pub use self::{
    alone::Alone,
    service::{Settings, SyncParts, service},
};
