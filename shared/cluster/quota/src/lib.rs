//! Distributed quotas: many edges keep one limit, and most requests are decided where they arrive.
//!
//! # Why no window lets too many through
//!
//! A limit of 100 a minute is a bag of 100 tokens that is filled anew each minute. One node, the **owner** of the
//! counter, has the bag. An **edge** that gets requests asks for a few tokens, admits a request for each, and
//! asks for more in time, so that requests seldom wait:
//!
//! ```text
//!  client ──► edge A   has 7 left ──┐  Report: used 13, I would like 10 in hand
//!  client ──► edge B   has 4 left ──┤  Grant: 23 in this window, all together
//!  client ──► edge C   has 0 left ──┘
//!                                   ▼
//!                  owner: A 20 + B 15 + C 1 + nobody 64 = 100
//! ```
//!
//! Tokens are given before they are used, and never more than the bag holds. So whatever gets lost, comes twice,
//! comes late or stops, at most 100 requests pass. What can happen is the opposite: tokens stay unused at an edge
//! that has no requests for them. Edges therefore ask for about a second of their traffic, and give back what
//! they do not need.
//!
//! Four rules keep this true when machines and networks fail:
//! 1. **Totals, not changes.** Each message says all that was granted, used and returned in one numbered window.
//!    A repeated or late one changes nothing, a lost one is replaced by the next.
//! 2. **No shared clock.** A grant says how long the window still lasts. The edge counts that from when it *sent*
//!    its question, so it stops too early, never too late. Near the boundary a request may lie in either window:
//!    it takes a token of each. Windows up to half a second are rates: their tokens may be used late by the time of a message
//!    ([`time::RATE_MS`]).
//! 3. **Marks before grants.** In windows longer than a second the owner gives tokens only below a mark in the
//!    replicated state. The next owner takes all below the mark as spent, unless the last one has handed over its
//!    accounts ([`owner::Handover`]). Only where there is no room for a mark, a change of
//!    owner begins the window anew, and an owner that is cut off may give up to one more limit beside its successor.
//! 4. **Silence before a new start.** Shorter windows have no marks. Their owner opens them only while it has
//!    just proven its office, and a new one waits until all the old one could have opened have ended.
//!
//! The simulation in `tests/` breaks everything that can break and counts; it also takes the rules 2 to 4
//! away, one by one, and finds that too many pass.
//!
//! # Where things are
//!
//! - [`owner::Books`]: who holds how many tokens; one for each [`shard::Shard`] a node owns.
//! - [`edge::Tokens`]: what an edge has in hand; the lock-free path that decides a request.
//! - [`Report`] and [`Grant`]: all that travels.
//! - [`mode`]: other ways to share a limit, and what each costs.
//!
//! No I/O and no clocks: `now_ms` is the caller's monotonic clock, with any origin.

#![warn(missing_docs)]

mod counter;
pub mod edge;
mod message;
pub mod mode;
pub mod owner;
pub mod shard;
pub mod time;

pub use counter::{CounterId, EdgeId, GroupId, Names, TenantId};
pub use message::{Grant, Report};
