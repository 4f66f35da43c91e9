//! Settings in TOML. A file may write a value in the flag's syntax or in TOML's own types.

mod declare;
mod error;
mod parse;
#[cfg(test)]
mod tests;
mod value;

pub use declare::{Inspection, InvalidSetting, Rule, kebab_case};
pub use error::SettingsError;
pub use parse::parse_settings;
