//! Converts an exported `tidegate/v1` manifest to a `tidegate/v2` manifest with the same behaviour.
//!
//! What edges ignore is removed, and the defaults that differ are written out. The manifest is then shortened by edits, each
//! of which is kept only if the reader still produces the same resource. The reader's rules are therefore not repeated here.

mod edit;
mod file;
mod flows;
mod ignored;
mod manifest;
mod omissions;
mod short_forms;
mod shorten;
#[cfg(test)]
mod tests;

pub use file::{ConvertedFile, Unconvertible};
pub use manifest::{Converted, convert_to_v2};
