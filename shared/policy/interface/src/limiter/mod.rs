//! Counting what a client may do in a window of time. Source: Gravitee APIM 4.6.

mod interface;
mod local;
mod rest;
#[cfg(test)]
mod tests;
mod window;

pub use interface::{Decision, LimitRequest, Limiter, Standing, Take, UNCOUNTED_PAUSE};
pub use local::LocalLimiter;
pub use rest::Rest;
pub use tidegate_quota::{
    edge::DEBT_WINDOWS_MAX,
    mode::{Mode, Unreachable},
};
pub use window::Window;
