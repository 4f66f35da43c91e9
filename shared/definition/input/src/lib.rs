//! Reads user-supplied files for all three programs, with one size limit per kind of file and
//! consistent errors, and shows the progress of long commands.
//!
//! Encodings and line endings are handled by [`tidegate_model::text`].

#![warn(missing_docs)]

mod file;
mod progress;
mod settings;
mod variable;

pub use file::{ReadError, TEXT_BYTES_MAX, read_bytes, read_stdin, read_text};
pub use progress::Progress;
pub use settings::{Inspection, InvalidSetting, Rule, SettingsError, kebab_case, parse_settings};
pub use variable::{RenamedVariable, reject_renamed_variables};
