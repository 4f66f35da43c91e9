//! From a verified configuration to what the request path runs: everything is parsed, compiled and
//! checked here, once, so that no request can fail for a reason of configuration.
//!
//! Objects that did not change are taken over from the configuration before. One that cannot be used
//! is refused alone, and its last good version goes on serving.

mod api;
mod draft;
mod incremental;
mod routes;
#[cfg(test)]
mod shared_tests;
mod snapshot;
#[cfg(test)]
mod tests;

pub(crate) use self::draft::compile_draft;
pub use self::{
    api::CompiledApi,
    incremental::{Compilation, compile},
    snapshot::{CompiledSnapshot, ServedApi},
};
