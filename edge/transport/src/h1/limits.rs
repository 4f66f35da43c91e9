//! The size limits of a message head.

/// Limits of one head.
#[derive(Clone, Copy, Debug)]
pub struct HeadLimits {
    /// Largest head in bytes, first line and empty line included.
    pub head_bytes_max: usize,
    /// Maximum number of field lines.
    pub fields_max: usize,
    /// Longest request target in bytes.
    pub target_bytes_max: usize,
}

impl Default for HeadLimits {
    fn default() -> HeadLimits {
        HeadLimits {
            head_bytes_max: 64 * 1024,
            fields_max: 128,
            target_bytes_max: 16 * 1024,
        }
    }
}
