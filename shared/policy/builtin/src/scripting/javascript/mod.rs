//! `javascript`: scripts that read and change the request and the response.

mod abandoned;
mod budget;
mod calls;
mod changes;
mod config;
mod engine;
mod http_client;
mod input;
mod message;
#[cfg(test)]
mod object_model_tests;
mod policy;
mod prelude;
mod request_details;
mod reuse;
#[cfg(test)]
mod reuse_tests;
mod script;
#[cfg(test)]
mod tests;

mod tokens;

pub use config::JavascriptConfig;
pub use policy::{FAILURE_KEY, Javascript};
