//! Limits on schemas and documents.

/// Maximum schema size in bytes.
pub(crate) const SCHEMA_BYTES_MAX: usize = 1024 * 1024;

/// Maximum nesting depth of a schema document.
pub(crate) const SCHEMA_DEPTH_MAX: usize = 64;

/// Maximum number of elements in a schema document.
pub(crate) const NODES_MAX: usize = 50_000;

/// Maximum nesting depth of a validated document.
pub(crate) const DEPTH_MAX: usize = 256;

/// Maximum number of `ID` and `IDREF` values per document, and of elements selected by `unique`,
/// `key` and `keyref`.
pub(crate) const IDENTITIES_MAX: usize = 100_000;
