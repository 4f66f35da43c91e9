//! `mock`: a fixed response instead of the endpoint's.
//!
//! The step only replaces the invoker: later request steps still run, and response steps run on the
//! mocked response.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::MockConfig;
pub use policy::Mock;
