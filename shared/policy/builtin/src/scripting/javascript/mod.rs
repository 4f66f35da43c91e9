//! `javascript`: scripts that read and change the request and the response.

mod budget;
mod calls;
mod config;
mod data;
mod engine;
mod http_client;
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
mod threads;
mod tokens;

pub use config::JavascriptConfig;
pub use policy::{FAILURE_KEY, Javascript};
