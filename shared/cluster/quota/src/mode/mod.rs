//! Modes of sharing a limit, and their accuracy and cost.
//!
//! | Mode | Decided by | Maximum overshoot per window | Maximum unused when a client is denied |
//! |---|---|---|---|
//! | [`Local`](Mode::Local) | each edge independently | (N − 1) × L | 0 |
//! | [`Lease`](Mode::Lease) | the edge, with leased tokens | **0** | λ × 2T |
//! | [`Exact`](Mode::Exact) | the owner | **0** | λ × 2d |
//! | [`Async`](Mode::Async) | the edge, with the last known totals | λ × (2D + 2d) | 0 |
//!
//! L is the limit, N the number of edges, λ the requests per second at *other* edges, D the merge
//! interval, d the message delay, and T a quarter of the window, but at most a second: the time
//! after which edges return surplus tokens. In addition, each owner change without a handover may
//! cost half a minute of usage, at most L / 8 tokens, in windows longer than
//! [`SOFT_MS`](crate::time::SOFT_MS), and a pause of [`QUIET_MS`](crate::time::QUIET_MS) in shorter
//! ones.
//!
//! Windows up to [`RATE_MS`](crate::time::RATE_MS) keep their limit in the long run: one may admit
//! what earlier ones left unused.
//!
//! With a limit of 300,000 a minute on 10 edges that receive 10,000 requests a second in total, and
//! d = 40 ms:
//! - `Local` overshoots by 9 × 300,000 = 2,700,000, if clients use all edges equally.
//! - `Lease` and `Exact` never overshoot. When they deny a client, up to 9,000 × 2 × 1 = 18,000 and
//!   9,000 × 2 × 0.04 = 720 tokens may be unused, if requests stop elsewhere at that moment.
//! - `Async` with D = 1 s overshoots by 9,000 × (2 + 0.08) = 18,720, or 6.2 %; with the interval
//!   that [`Mode::merging`] chooses, 1.45 s, by 26,820 or 8.9 %.
//!
//! All of this holds while edges can reach the owner. [`Unreachable`] defines what an edge does
//! otherwise.

mod bounds;
#[cfg(test)]
mod tests;

pub use bounds::{InvalidMode, Mode, Traffic, Unreachable};
