//! Per-API analytics settings: whether requests produce records, and which parts of their messages
//! are logged. Source: Gravitee APIM 4.6.

mod capture;
mod settings;
#[cfg(test)]
mod tests;

pub(crate) use self::capture::Capture;
pub use self::settings::{Analytics, Logging};
