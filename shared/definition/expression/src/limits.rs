//! Limits of the expression language.

/// Maximum template size in bytes. Typical templates are below 4 KiB; large ones are response
/// bodies.
pub const SOURCE_BYTES_MAX: usize = 256 * 1024;

/// Maximum nesting depth of an expression; bounds parser and evaluator recursion.
pub const DEPTH_MAX: usize = 96;

/// Maximum number of nodes in an expression.
pub const NODES_MAX: usize = 4096;

/// Maximum evaluation steps per template. Each element of a selection or projection counts.
pub const STEPS_MAX: u32 = 100_000;

/// Maximum size in bytes of a string built by an expression; larger than the default body buffer
/// limit.
pub const TEXT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Maximum length of a list or map built by an expression.
pub const ITEMS_MAX: usize = 100_000;

/// Maximum number of element comparisons between two lists, both of which may come from a client.
pub(crate) const COMPARISONS_MAX: usize = 1_000_000;

/// Maximum number of values read by one JSON path. A filter that refers to the root re-reads values
/// for every element.
pub(crate) const READS_MAX: usize = 5_000_000;

/// Limits of `#xpath`.
pub(crate) const XPATH: tidegate_xpath::Limits = tidegate_xpath::Limits {
    steps: 1_000_000,
    depth: 0,
    bytes: TEXT_BYTES_MAX,
    time: std::time::Duration::from_millis(100),
};

/// Maximum size of a folded constant, in bytes or items, so that folding does not bloat programs.
pub(crate) const FOLDED_SIZE_MAX: usize = 4096;
