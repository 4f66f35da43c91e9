//! Limits on expressions, texts and backtracking.

use std::time::Duration;

/// Maximum pattern length in bytes.
pub const SOURCE_BYTES_MAX: usize = 4096;
/// Maximum size of a compiled pattern in bytes.
pub(crate) const PROGRAM_BYTES_MAX: usize = 1024 * 1024;
/// Maximum input length for the backtracking engine, in bytes.
pub const BACKTRACKING_TEXT_BYTES_MAX: usize = 64 * 1024;
/// Maximum input length if an assertion may rescan the whole input repeatedly.
pub(crate) const REPEATED_TEXT_BYTES_MAX: usize = 4 * 1024;
/// Maximum backtracks per attempt: more than one per byte of the longest input.
pub(crate) const BACKTRACKS_MAX: usize = 200_000;
/// Maximum backtracks per attempt if each may scan the whole input.
pub(crate) const UNBOUNDED_LOOKAROUND_BACKTRACKS_MAX: usize = 20_000;
/// Time limit for all attempts on one input. A running attempt is not interrupted.
pub(crate) const TIME_MAX: Duration = Duration::from_millis(100);
