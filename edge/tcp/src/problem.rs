//! Why a definition cannot be compiled.

use tidegate_model::Violation;

/// A path in a definition, and an error message.
pub(crate) type Problem = (String, String);

pub(crate) fn first(violations: Vec<Violation>) -> Problem {
    let first = violations.into_iter().next();
    first.map_or_else(
        || (String::new(), "invalid definition".to_owned()),
        |violation| {
            let Violation {
                path,
                value,
                expected,
                ..
            } = violation;
            (path, format!("found {value}, expected {expected}"))
        },
    )
}
