//! The releases that work together, and their feature levels.
//!
//! Each release raises the level by one. Whatever is newer than [`MINIMUM`] declares its level as `since`.

#![warn(missing_docs)]

mod levels;

pub use levels::{MINIMUM, SUPPORTED, level_of, numbers, version_of};
