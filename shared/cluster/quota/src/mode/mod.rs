//! How strict a limit is, and what that costs.
//!
//! | Mode | Decided by | Overshoot per window, at most | Unused when a client is refused, at most |
//! |---|---|---|---|
//! | [`Local`](Mode::Local) | each edge for itself | (N − 1) × L | 0 |
//! | [`Lease`](Mode::Lease) | the edge, with tokens in hand | **0** | λ × 2T |
//! | [`Exact`](Mode::Exact) | the owner | **0** | λ × 2d |
//! | [`Async`](Mode::Async) | the edge, with what it last heard | λ × (2D + 2d) | 0 |
//!
//! L is the limit, N the number of edges, λ the requests per second that arrive at *other* edges, D the merge
//! interval, d the time a message takes, T a quarter of the window, but at most a second: after that time edges give back
//! what they did not need. In addition, each change of owner without a handover may cost what clients use in half a minute, at most L / 8 tokens,
//! in windows longer than [`SOFT_MS`], and a pause of [`QUIET_MS`](crate::time::QUIET_MS) in shorter ones.
//!
//! Windows up to [`RATE_MS`](crate::time::RATE_MS) keep their limit in the long run: one may let pass what those before it left.
//!
//! With a limit of 300,000 a minute on 10 edges that get 10,000 requests a second together, d = 40 ms:
//! - `Local` lets 9 × 300,000 = 2,700,000 too many through, if clients use all edges alike.
//! - `Lease` and `Exact` let none. When they refuse a client, up to 9,000 × 2 × 1 = 18,000 and 9,000 × 2 × 0.04 = 720 may be
//!   unused, if requests stop elsewhere at that moment.
//! - `Async` with D = 1 s: 9,000 × (2 + 0.08) = 18,720 too many, 6.2 %; with the interval that
//!   [`Mode::merging`] chooses, 1.45 s, 26,820 or 8.9 %.
//!
//! All of this holds while edges reach the owner. [`Unreachable`] says what an edge does that does not.

mod bounds;
#[cfg(test)]
mod tests;

#[cfg(doc)]
use crate::time::SOFT_MS;

pub use bounds::{Meaningless, Mode, Traffic, Unreachable};
