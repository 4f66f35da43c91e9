//! `policy-circuit-breaker`: stops calling an endpoint that fails or is slow, for a while.

mod circuit;
mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::CircuitBreakerConfig;
pub use policy::{CircuitBreaker, OPEN_KEY};
