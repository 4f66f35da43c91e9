//! Reads a list of header names.

use http::HeaderName;
use tidegate_policy::ConfigError;

const HEADER_NAMES_MAX: usize = 64;

pub(super) fn header_names(
    names: Option<Vec<String>>,
    path: &str,
) -> Result<Vec<HeaderName>, ConfigError> {
    let names = names.unwrap_or_default();
    if names.len() > HEADER_NAMES_MAX {
        return Err(ConfigError::new(
            path,
            format!("{} names", names.len()),
            format!("at most {HEADER_NAMES_MAX}"),
        ));
    }
    let mut parsed = Vec::new();
    for (index, name) in names.iter().enumerate() {
        let invalid = |_error| {
            ConfigError::new(
                format!("{path}[{index}]"),
                format!("{name:?}"),
                "a header name",
            )
        };
        let name: HeaderName = name.trim().parse().map_err(invalid)?;
        if !parsed.contains(&name) {
            parsed.push(name);
        }
    }
    Ok(parsed)
}
