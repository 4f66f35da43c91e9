//! Limits on schemas and documents.

/// Longest schema in bytes.
pub(crate) const SCHEMA_BYTES_MAX: usize = 1024 * 1024;

/// Deepest nesting of a schema document.
pub(crate) const SCHEMA_DEPTH_MAX: usize = 64;

/// Most elements of a schema document.
pub(crate) const NODES_MAX: usize = 50_000;

/// Deepest nesting of documents.
pub(crate) const DEPTH_MAX: usize = 256;

/// Most names that a document declares as `ID` and refers to, and most elements that `unique`, `key` and `keyref` select.
pub(crate) const MARKS_MAX: usize = 100_000;
