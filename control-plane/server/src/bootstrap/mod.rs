//! The birth of a cluster: its trust root, its first tokens and its first environment.
//!
//! The node started with `--bootstrap` makes the files, then proposes one transaction that demands
//! that no cluster exists. Files that are there already are used again, so a crash at any point is
//! followed by the same proposal; a cluster that exists leaves the files alone.
//!
//! `root.key` signs keysets and nothing else. No program needs it before keys are rotated: take it
//! offline.

mod cluster;
mod error;
mod files;
mod first_transaction;

pub(crate) use self::{
    cluster::{await_cluster, check_reachable, cluster_file, create},
    error::BootstrapError,
    files::{cluster_id, keep_cluster_id},
};
