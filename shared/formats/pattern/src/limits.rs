//! Limits on expressions, texts and backtracking.

use std::time::Duration;

/// Longest expression, in bytes.
pub const SOURCE_BYTES_MAX: usize = 4096;
/// Largest program of an expression, in bytes.
pub(crate) const PROGRAM_BYTES_MAX: usize = 1024 * 1024;
/// Longest text that is matched by backtracking, in bytes.
pub const BACKTRACKING_TEXT_BYTES_MAX: usize = 64 * 1024;
/// The same where an assertion may read all of the text again and again.
pub(crate) const REPEATED_TEXT_BYTES_MAX: usize = 4 * 1024;
/// Times an attempt may go back: more than once for each byte of the longest text.
pub(crate) const BACKTRACKS_MAX: usize = 200_000;
/// The same where each time may cost reading all of the text.
pub(crate) const FAR_BACKTRACKS_MAX: usize = 20_000;
/// Time for all attempts in one text; the one that is under way is finished.
pub(crate) const TIME_MAX: Duration = Duration::from_millis(100);
