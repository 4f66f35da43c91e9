//! Who is who inside a cluster: names of edges and nodes, the certificates that carry them, requests for
//! certificates, and the bundle with which a newcomer joins.
//!
//! Nothing here reads clocks, files or sockets: times and keys are arguments. Whether somebody may have a certificate
//! is decided elsewhere; here it is made and read.

#![warn(missing_docs)]

mod authority;
mod bundle;
mod certificate;
mod name;
mod request;
#[cfg(test)]
mod tests;

pub use authority::{Authority, AuthorityError, BACKDATED, Grant, Successor, first_authority};
pub use bundle::{InvalidBundle, JoinBundle};
pub use certificate::{Certificate, InvalidCertificate, certificate_pem};
pub use name::{InvalidName, NODE_HOST, Peer, PeerKind, RELAY_HOST, is_edge_name};
pub use request::{InvalidRequest, Request, request};
