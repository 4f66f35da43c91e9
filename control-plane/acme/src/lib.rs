//! The network side of ACME (RFC 8555): calls to a certificate authority, and to what sets the records of `dns-01`.
//!
//! This crate stores nothing, and takes settings whose secrets are open. Users choose the servers, so every call has a timeout, a
//! limit on its response, and goes only to public or allowed addresses.

#![warn(missing_docs)]
#![allow(
    clippy::missing_errors_doc,
    reason = "every function fails if one of its calls does"
)]

mod account;
mod dns;
mod error;
mod network;
mod order;

pub use instant_acme::RevocationReason;

pub use self::{
    account::{Account, RenewalWindow, decode_key},
    dns::{RecordChange, change_record},
    error::AcmeError,
    network::Network,
    order::{Order, generate_key},
};
