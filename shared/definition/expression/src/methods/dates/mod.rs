//! Dates and times: the read-only subset of `java.time`, `java.util.Date`, `java.util.Calendar` and
//! their formats.
//!
//! The default zone is UTC, so that every edge sees the same day.

mod arithmetic;
mod construct;
mod date_pattern;
mod iso;
mod moment;
mod pattern;
mod table;
#[cfg(test)]
mod tests;
mod zone;

pub(crate) use construct::{date_of_seconds, is_date_format};
pub use date_pattern::DatePattern;
pub(super) use table::{METHODS, STATICS, find_constant};
