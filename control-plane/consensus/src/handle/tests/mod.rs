//! In-process cluster tests over real sockets and mutual TLS.

mod abuse;
mod authentication;
mod cluster;
mod leader_changes;
mod membership;
mod node;
mod process;
mod replication;
mod requests;
mod snapshots;
