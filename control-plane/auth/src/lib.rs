//! Authentication, authorisation and key material of the control plane.
//!
//! - [`AuthLayer`] wraps every gRPC service. It authenticates operators by bearer token and edges
//!   by certificate, and applies one rule per method. A method without a rule is denied.
//! - [`Passwords`] hashes passwords, and [`RateLimit`] limits logins and calls.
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
mod password;
pub mod private_file;
mod rate_limit;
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
    password::{PasswordError, Passwords},
    rate_limit::RateLimit,
    revocations::EdgeAccess,
    role::Role,
    rules::Requirement,
    token::{RandomError, Token, random_bytes, random_hex},
};
