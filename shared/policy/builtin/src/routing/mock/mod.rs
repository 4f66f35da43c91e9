//! `mock`: a fixed response in place of the endpoint.
//!
//! The step replaces the invoker and ends nothing: request steps after it run, and response steps run
//! on the mocked response.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::MockConfig;
pub use policy::Mock;
