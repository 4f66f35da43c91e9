//! `javascript`: scripts that read and change the request and the response.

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
#[cfg(test)]
mod tests;
mod threads;

pub use config::JavascriptConfig;
pub use policy::{FAILURE_KEY, Javascript};
