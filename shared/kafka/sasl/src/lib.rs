//! Kafka's SASL mechanisms, client and server, as sans-I/O state machines. Authorisation is decided
//! elsewhere, and may call another system between two tokens.
//!
//! Kafka deviates from the standards that general libraries follow: there is no channel binding and
//! no SASLprep, and failures are reported by the surrounding protocol. A server must not reveal
//! which users exist, so the salt of an unknown user has to be stable ([`accounts`]).

#![warn(missing_docs)]

pub mod accounts;
mod client;
mod error;
mod mechanism;
pub mod oauthbearer;
pub mod plain;
pub mod scram;

pub use client::{ClientError, Login, Next, SaslClient};
pub use error::Malformed;
pub use mechanism::Mechanism;
