//! Who a client is, by the plans of its API.
//!
//! ```text
//!            ApiVersions           SaslAuthenticate
//!              ┌──┐                     ┌──┐
//!              ▼  │   SaslHandshake     ▼  │   proven
//!   accepted ─► Start ─────────────► Talking ─────────► known ─┐
//!                 │                     ▲                 ▲    │ its requests
//!                 │ any other request   │  SaslHandshake  │    │
//!                 └─────────────────────┼────────────────►└────┘
//!                   (certificate or     └───── again ──────┘
//!                    key-less plan)
//! ```
//!
//! What SASL proves is judged as the credential of an HTTP request is, by the same security chain. A client that authenticates
//! again has to stay who it was (KIP-368). If it has got other rights, it is let in by a new connection.
//!
//! Where logins are delegated, a broker is asked at every step, and the edge only reads along: `relay`.

mod access;
mod accounts;
mod conversation;
mod framing;
mod grounds;
mod handshake;
mod judge;
mod relay;
mod step;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    access::{Access, ApiKeys},
    handshake::{Authentication, Worker},
    judge::{Client, Entitlement},
    step::{Refusal, Step},
};
