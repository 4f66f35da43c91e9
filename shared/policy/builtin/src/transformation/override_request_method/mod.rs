//! `policy-override-request-method`: calls the endpoint with another method.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::OverrideRequestMethodConfig;
pub use policy::OverrideRequestMethod;
