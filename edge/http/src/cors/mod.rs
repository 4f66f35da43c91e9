//! CORS rules of an API: preflight responses, and CORS headers on other responses. Source: Gravitee
//! APIM 4.6.

mod origins;
mod rules;
#[cfg(test)]
mod tests;

pub use self::rules::{Cors, CorsError};
pub(crate) use self::rules::{CorsRequest, skip_security};
