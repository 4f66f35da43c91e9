//! Reduces a validation error to its most specific causes.

use jsonschema::{ValidationError, error::ValidationErrorKind};

use crate::{
    cause::{Cause, Problem},
    keyword,
};

/// Whether the error is that of an `anyOf` or `oneOf`, whose own message names only the keyword.
#[must_use]
pub fn is_union(error: &ValidationError<'_>) -> bool {
    matches!(error.kind().keyword(), "anyOf" | "oneOf")
}

/// Returns the causes of an error: one, or for a union those of the closest alternative.
#[must_use]
pub fn explain(error: &ValidationError<'_>) -> Vec<Cause> {
    let pointer = error.instance_path().as_str().to_owned();
    if let ValidationErrorKind::AnyOf { context } | ValidationErrorKind::OneOfNotValid { context } =
        error.kind()
    {
        let alternatives = context
            .iter()
            .map(|errors| errors.iter().flat_map(explain).collect());
        let causes = closest(&pointer, alternatives.collect());
        if !causes.is_empty() {
            return causes;
        }
    }
    let problem = keyword::problem(error);
    vec![Cause { pointer, problem }]
}

/// Chooses among the causes for which each alternative of a union at `pointer` failed.
fn closest(pointer: &str, mut alternatives: Vec<Vec<Cause>>) -> Vec<Cause> {
    let is_of_value = |cause: &Cause| cause.pointer == pointer && cause.problem.choices().is_some();
    if let Some(cause) = eliminate(&mut alternatives, is_of_value) {
        return vec![cause];
    }
    // A discriminator field, such as `type`, selects the alternative.
    let is_of_tag = |cause: &Cause| {
        let parent = cause.pointer.rsplit_once('/').map(|(parent, _)| parent);
        parent == Some(pointer) && matches!(cause.problem, Problem::Choice(_))
    };
    if alternatives.len() > 1
        && let Some(cause) = eliminate(&mut alternatives, is_of_tag)
    {
        return vec![cause];
    }
    let missing = alternatives.iter().map(|causes| match causes.as_slice() {
        [
            Cause {
                pointer: at,
                problem: Problem::Missing(fields),
            },
        ] if at == pointer => Some(fields.clone()),
        _ => None,
    });
    if let Some(fields) = missing
        .collect::<Option<Vec<_>>>()
        .filter(|fields| !fields.is_empty())
    {
        let (pointer, problem) = (pointer.to_owned(), Problem::Missing(fields.concat()));
        return vec![Cause { pointer, problem }];
    }
    alternatives
        .into_iter()
        .min_by_key(Vec::len)
        .unwrap_or_default()
}

/// Removes the alternatives that have a mismatch. If that is all of them, returns what they allow together instead.
fn eliminate(
    alternatives: &mut Vec<Vec<Cause>>,
    is_mismatch: impl Fn(&Cause) -> bool,
) -> Option<Cause> {
    if !alternatives
        .iter()
        .all(|causes| causes.iter().any(&is_mismatch))
    {
        alternatives.retain(|causes| !causes.iter().any(&is_mismatch));
        return None;
    }
    let pointer = &alternatives
        .first()?
        .iter()
        .find(|cause| is_mismatch(cause))?
        .pointer;
    // An alternative with fixed values names their type too, which adds nothing.
    let mismatches = alternatives.iter().filter_map(|causes| {
        let here = causes
            .iter()
            .filter(|cause| cause.pointer == *pointer && is_mismatch(cause));
        here.max_by_key(|cause| matches!(cause.problem, Problem::Choice(_)))
    });
    let problems: Vec<&Problem> = mismatches.map(|cause| &cause.problem).collect();
    let types = problems.iter().map(|problem| match problem {
        Problem::Type(types) => Some(types.clone()),
        _ => None,
    });
    let problem = match types.collect::<Option<Vec<_>>>() {
        Some(types) => Problem::Type(types.concat()),
        None => Problem::Choice(
            problems
                .iter()
                .filter_map(|problem| problem.choices())
                .flatten()
                .collect(),
        ),
    };
    let pointer = pointer.clone();
    Some(Cause { pointer, problem })
}
