//! Limits on nesting and on the work of rendering.

/// Maximum nesting depth of directives and expressions; bounds the recursion of parser and
/// renderer.
pub(crate) const DEPTH_MAX: usize = 48;

/// Maximum number of steps of rendering; a step handles one node or about 256 bytes of text.
pub(crate) const STEPS_MAX: u32 = 400_000;
