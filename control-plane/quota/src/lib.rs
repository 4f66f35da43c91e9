//! Distributed quotas: this node's part as an owner of counters. What tokens are, and why no window lets too many through,
//! is told and decided in `tidegate-quota`; here are locks, streams, proposals and time.
//!
//! ```text
//!  edge ──► stream ──► shelf ──► grants ──► edge
//!                        │ ▲
//!            reservations▼ │ what is durable
//!                       marks ──► consensus ──► tenure: which shards are on the shelf
//!                                     ▲
//!                                  naming: who owns counters, while this node leads
//! ```

mod clock;
mod confirmation;
mod handover;
mod key_parts;
mod listing;
mod marks;
mod naming;
mod outlets;
mod peers;
mod quotas;
mod reset;
mod shelf;
mod stream;
mod tenant;
mod tenure;

pub use self::{
    key_parts::KeyParts,
    peers::GetError,
    quotas::{Activity, Quotas},
    stream::{QuotaParts, service},
};
