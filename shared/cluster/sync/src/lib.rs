//! The sync protocol between a control-plane node and an edge, as two sans-I/O state machines.
//!
//! Each side is `handle(input, now) -> effects`. Sockets, timers, disks, compilation and signing
//! keys belong to the drivers. [`edge::EdgeSession`] decides what an edge accepts;
//! [`node::NodeSession`] decides what a node sends, and when.
//!
//! Times are milliseconds of the caller's monotonic clock, with an arbitrary origin.

#![warn(missing_docs)]

pub mod edge;
mod entitlement;
pub mod limits;
pub mod node;
pub mod object_change;
pub mod selection;
mod timers;
pub mod version_cache;
pub mod waves;
mod wire;

pub use entitlement::{EntitlementError, granted, grants_view, tags_of_view, view_id};
pub use wire::{
    debug_request_from_wire, debug_request_to_wire, keyset_from_wire, keyset_to_wire,
    manifest_from_wire, manifest_to_wire,
};

#[cfg(test)]
mod pair_tests;
