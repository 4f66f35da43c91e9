//! Reads the files that people give to the three programs, with one size limit per kind and the same messages.
//!
//! Encodings and line endings are left to [`tidegate_model::text`].

#![warn(missing_docs)]

mod file;
mod settings;

pub use file::{ReadError, TEXT_BYTES_MAX, read_bytes, read_stdin, read_text};
pub use settings::{SettingsError, parse_settings};
