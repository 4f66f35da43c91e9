//! The commands that write, compare, export and explain definitions of any kind.

pub(crate) mod apply;
mod conversion;
pub(crate) mod delete;
pub(crate) mod diff;
pub(crate) mod edit;
pub(crate) mod explain;
pub(crate) mod export;
mod export_access;
pub(crate) mod import;
mod import_update;
pub(crate) mod mcp;
pub(crate) mod schema;
