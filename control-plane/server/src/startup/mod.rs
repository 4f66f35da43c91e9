//! Node start-up and shutdown: creates and wires all components in order.

mod consensus;
mod credentials;
mod data_migration;
mod lifecycle;
mod minimum_level;
mod portal_sessions;
mod services;

pub(crate) use self::{
    consensus::{member, options},
    credentials::{Trust, cluster_id, trust},
    lifecycle::run,
};
