//! Whole systems in one thread: edges, owners that crash, stand still and are replaced, marks, and a network that
//! loses, doubles, delays and reorders. Each seed is another history.
//!
//! `QUOTA_SEED=42 cargo test -p tidegate-quota --test quota simulation` replays one, `QUOTA_SEEDS=1000000` runs as many.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "a test fails by panicking"
)]
#![allow(
    clippy::cast_possible_truncation,
    reason = "numbers of edges and nodes are small"
)]

mod clock;
mod oracle;
mod random;
mod scenarios;
mod world;
