//! FreeMarker syntax errors as configuration errors.

use tidegate_freemarker::SyntaxError;
use tidegate_policy::ConfigError;

/// Returns the error of the field `body`, which holds the template in both policies that have one.
pub(crate) fn body_error(error: SyntaxError) -> ConfigError {
    ConfigError::new(
        "body",
        format!("{} in line {}", error.found, error.line),
        error.expected,
    )
}
