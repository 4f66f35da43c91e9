//! Cross-origin rules of an API: what a browser asks before a request, and what it reads on the answer.
//! Source: Gravitee APIM 4.6.

mod origins;
mod rules;
#[cfg(test)]
mod tests;

pub use self::rules::{Cors, CorsError};
pub(crate) use self::rules::{CorsRequest, take_without_security};
