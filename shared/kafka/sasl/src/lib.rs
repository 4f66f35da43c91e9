//! The SASL mechanisms of Kafka, both sides, as state machines: tokens in, tokens out. Who may come in is decided elsewhere,
//! and may take a call to another system between two tokens.
//!
//! Kafka has its own ways where general libraries follow the standards: no channel binding, no normalisation of names and
//! passwords (SASLprep), failures told by the protocol around the tokens. A server must not show which users exist, so
//! that the salt of an unknown one has to be the same each time ([`accounts`]).

#![warn(missing_docs)]

pub mod accounts;
mod client;
mod error;
mod mechanism;
pub mod oauthbearer;
pub mod plain;
pub mod scram;

pub use client::{Client, Login, Next, Rejected};
pub use error::Malformed;
pub use mechanism::Mechanism;
