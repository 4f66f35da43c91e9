//! Reads the certificate chain of a server with its key, in the same way on nodes and on edges.

#![warn(missing_docs)]

mod chain;
mod key_pair;
#[cfg(test)]
mod tests;

pub use chain::{CLOCK_SKEW_MS, Chain, ChainProblem, certificates};
pub use key_pair::{KeyPair, KeyPairError, names_and_validity, parse_bundle, pem};
