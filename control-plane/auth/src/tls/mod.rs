//! Certificates of this node. It makes them itself with the cluster's authority: at every start, before they end, and
//! when another authority takes over. Nothing of it is on disk but the authorities, for operators.
//!
//! The gRPC port asks clients for a certificate and takes those without one; edges show theirs. The port between nodes
//! talks to nodes only. The REST port asks nobody.

mod certificates;
mod connection;
mod error;
mod incoming;
mod material;

pub use self::{
    certificates::{AuthorityFiles, Tls},
    error::TlsError,
    incoming::{Port, incoming},
    material::{Material, Place},
};
