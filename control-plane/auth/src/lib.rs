//! Authentication, authorisation and key material of the control plane.
//!
//! - [`AuthLayer`] wraps every gRPC service. It authenticates operators by bearer token and edges
//!   by certificate, and applies one rule per method. A method without a rule is denied.
//! - [`keys`] holds the cluster's private keys, and [`tls`] this node's certificates.
//! - [`join`] admits new edges and nodes, and renews the certificates of edges.
//!
//! The crate knows nothing of APIs, views or quotas.

mod authenticator;
mod certificate;
mod error;
pub mod join;
pub mod keys;
mod layer;
pub mod private_file;
mod revocations;
mod role;
mod rules;
pub mod tls;
mod token;

pub use self::{
    authenticator::{Authenticator, Identity},
    certificate::EdgeIdentity,
    error::AuthError,
    layer::{AuthLayer, AuthService, Deadline},
    revocations::EdgeAccess,
    role::Role,
    token::{RandomError, Token, random_bytes, random_hex},
};
