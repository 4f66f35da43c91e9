//! How a node comes up and goes down: every part and its wiring, in order.

mod consensus;
mod credentials;
mod lifecycle;
mod services;

pub(crate) use self::{
    consensus::{member, options},
    credentials::{Trust, cluster_id, trust},
    lifecycle::run,
};
