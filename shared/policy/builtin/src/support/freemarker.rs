//! The faults of a FreeMarker template as configuration errors.

use tidegate_freemarker::{SyntaxError, Template};
use tidegate_policy::ConfigError;

/// Returns the error of the field `body`, which holds the template in both policies that have one.
pub(crate) fn body_error(error: SyntaxError) -> ConfigError {
    ConfigError::new(
        "body",
        format!("{} in line {}", error.found, error.line),
        error.expected,
    )
}

/// Returns what keeps the template `body` from being deployed although it compiles.
pub(crate) fn body_blockers(body: &str, escape_values: bool) -> Vec<ConfigError> {
    let mut blockers = Vec::from_iter(Template::undeployable(body).map(body_error));
    if escape_values && let Some(markup) = Template::joined_markup(body) {
        blockers.push(ConfigError::new(
            "body",
            format!("the markup {markup:?} in an expression that joins it with a value"),
            "markup outside expressions, so that the value can be escaped; or `escapeValues: false`",
        ));
    }
    blockers
}
