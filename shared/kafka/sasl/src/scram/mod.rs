//! SCRAM-SHA-256 and SCRAM-SHA-512: a password is proven and never shown, and the server proves that it knows it too.
//! Source: RFC 5802, RFC 7677.
//!
//! ```text
//! client                                    server
//!   n,,n=user,r=<nonce> ───────────────────►
//!     ◄──────────── r=<both nonces>,s=<salt>,i=<iterations>
//!   c=biws,r=<both nonces>,p=<proof> ──────►
//!     ◄──────────────────────────────────── v=<signature>
//! ```

mod client;
mod keys;
mod message;
mod salting;
mod server;
#[cfg(test)]
mod tests;

pub use client::{AwaitingServerFinal, ScramClient, ServerError, ServerFirst};
pub use keys::{Hash, ITERATIONS, Keys, NONCE_BYTES};
pub use salting::{SaltParams, SaltedPassword};
pub use server::{Account, Challenge, ClientFirst, ProofError};
