//! What is told about the requests of an API: whether records are made of them, and how much of
//! their messages is logged. Source: Gravitee APIM 4.6.

mod capture;
mod settings;
#[cfg(test)]
mod tests;

pub(crate) use self::capture::Capture;
pub use self::settings::{Analytics, Logging};
