//! Environment variables that have two names.

use std::env;

/// Returns the name under which to read a variable: the standard one if it is set, otherwise the
/// released one.
#[must_use]
pub fn variable_name(standard: &'static str, released: &'static str) -> &'static str {
    if env::var_os(standard).is_some() {
        standard
    } else {
        released
    }
}
