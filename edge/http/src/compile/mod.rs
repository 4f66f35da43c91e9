//! Compiles a verified configuration for the request path. Everything is parsed, compiled and
//! checked here, once, so that no request can fail because of configuration.
//!
//! Unchanged objects are reused from the previous configuration. An invalid object is rejected on
//! its own, and its last good version keeps serving.

mod api;
mod backend;
mod changes;
mod chunked_list;
mod draft;
pub(crate) mod gateways;
mod incremental;
mod llm;
mod mcp;
mod protected_resource;
mod protocol;
mod routes;
pub(crate) mod rule;
#[cfg(test)]
mod shared_tests;
mod snapshot;
#[cfg(test)]
pub(crate) mod tests;

pub use self::{
    api::CompiledApi,
    backend::Backend,
    chunked_list::ChunkedList,
    incremental::{Compilation, compile},
    snapshot::{CompiledSnapshot, ServedApi},
};
pub(crate) use self::{
    changes::compile_changes,
    draft::compile_draft,
    llm::LlmApi,
    mcp::{McpApi, Tools},
    protected_resource::METADATA_PATH,
    protocol::ApiProtocol,
};
pub(crate) use backend::{MESSAGE_TIMEOUT, RequestTimeout};
