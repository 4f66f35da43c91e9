//! Every bound of the language, in one place.

/// Longest template text in bytes; real ones are below 4 KiB, large ones are response bodies.
pub const SOURCE_BYTES_MAX: usize = 256 * 1024;

/// Deepest nesting of an expression; bounds the recursion of parser and evaluator.
pub const DEPTH_MAX: usize = 96;

/// Most nodes of one expression.
pub const NODES_MAX: usize = 4096;

/// Most evaluation steps of one template; an element of a selection or projection counts as steps.
pub const STEPS_MAX: u32 = 100_000;

/// Longest text an expression may build, in bytes: above any body the gateway buffers by default.
pub const TEXT_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Longest list or map an expression may build.
pub const ITEMS_MAX: usize = 100_000;

/// Most pairs of elements of two lists that are compared; both may come from a client.
pub(crate) const COMPARISONS_MAX: usize = 1_000_000;

/// Most values that one JSON path reads. A filter that reads from the root reads the same ones for every element.
pub(crate) const READS_MAX: usize = 5_000_000;

/// Bounds of `#xpath`.
pub(crate) const XPATH: tidegate_xpath::Limits = tidegate_xpath::Limits {
    steps: 1_000_000,
    depth: 0,
    bytes: TEXT_BYTES_MAX,
    time: std::time::Duration::from_millis(100),
};

/// Largest constant that folding may create, in bytes or items: folding must not bloat programs.
pub(crate) const FOLDED_SIZE_MAX: usize = 4096;
