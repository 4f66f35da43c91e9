//! Compiles a JSON schema and estimates the cost of a check.

use std::{sync::Arc, time::Duration};

use jsonschema::{PatternOptions, Retrieve, ValidationOptions, Validator};
use serde_json::Value;
use tidegate_json::Node;
use tidegate_policy::CostEstimate;

use super::{
    analysis,
    check::Check,
    error::SchemaViolation,
    instance::{Documents, Instance},
    patterns,
};

/// Backtracking time budget, shared by values that are validated together.
pub(crate) const BACKTRACKING_TIME_MAX: Duration = Duration::from_millis(100);

/// Backtracking limit for one pattern on one name.
const NAME_BACKTRACKS_MAX: usize = 500;

pub(crate) type Options<'r> = ValidationOptions<'r, Arc<dyn Retrieve>, Documents>;

/// Returns the default options for compiling a schema.
pub(crate) fn options<'r>() -> Options<'r> {
    jsonschema::options_for()
}

/// A compiled schema.
#[derive(Debug)]
pub(crate) struct Schema {
    validator: Validator<Documents>,
    profile: CostProfile,
}

/// Properties of a schema that determine the cost of validation.
#[derive(Clone, Copy, Debug)]
pub(super) struct CostProfile {
    pub(super) backtracking: Backtracking,
    /// Whether references lead into a cycle, or may.
    pub(super) is_recursive: bool,
}

impl CostProfile {
    pub(super) fn effort(self, bytes: usize) -> CostEstimate {
        match self.backtracking {
            Backtracking::Nowhere => CostEstimate::for_bytes(bytes),
            Backtracking::InStrings | Backtracking::InNames => CostEstimate::Large,
        }
    }
}

/// Which patterns have lookaround or backreferences, and so are matched by backtracking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Backtracking {
    /// None.
    Nowhere,
    /// Some patterns for string values.
    InStrings,
    /// Some patterns for property names, which are matched only if the names are few and short.
    InNames,
}

impl Schema {
    /// Compiles a schema whose references resolve within `document`; nothing is fetched.
    ///
    /// # Errors
    /// Returns why the schema is invalid.
    pub(crate) fn compile(
        options: &Options<'_>,
        schema: &Value,
        document: &Value,
    ) -> Result<Self, String> {
        let (validator, backtracking) = build(options, schema)?;
        let profile = CostProfile {
            backtracking,
            is_recursive: analysis::cost_profiles(document, &[schema], Backtracking::Nowhere)[0]
                .is_recursive,
        };
        Ok(Self { validator, profile })
    }

    /// Estimates the effort to parse and validate `bytes` bytes of JSON.
    pub(crate) fn effort(&self, bytes: usize) -> CostEstimate {
        self.profile.effort(bytes)
    }

    /// Lists up to `errors_max` errors; none if the value is valid. `time_left` is the remaining
    /// backtracking budget, shared with later validations.
    pub(crate) fn errors(
        &self,
        value: Node<'_>,
        errors_max: usize,
        time_left: &mut Duration,
    ) -> Vec<SchemaViolation> {
        let check = Check {
            validator: &self.validator,
            profile: self.profile,
            instance: Instance::Node(value),
            value,
        };
        check.errors(errors_max, time_left)
    }

    /// Returns the first error, if the value is invalid.
    pub(crate) fn first_error(&self, value: Node<'_>) -> Option<String> {
        let violations = self.errors(value, 1, &mut BACKTRACKING_TIME_MAX.clone());
        let violation = violations.into_iter().next()?;
        Some(match violation.at.as_str() {
            "" => violation.reason,
            at => format!("{} at {at:?}", violation.reason),
        })
    }
}

/// Builds a validator with the least backtracking that the patterns of a schema need.
pub(super) fn build(
    options: &Options<'_>,
    schema: &Value,
) -> Result<(Validator<Documents>, Backtracking), String> {
    // Patterns match in linear time unless they have lookaround or backreferences.
    let linear = options
        .clone()
        .with_pattern_options(PatternOptions::regex());
    if let Ok(validator) = linear.build(schema) {
        return Ok((validator, Backtracking::Nowhere));
    }
    let bounded = linear.with_keyword("pattern", patterns::compile);
    if let Ok(validator) = bounded.build(schema) {
        return Ok((validator, Backtracking::InStrings));
    }
    let names = PatternOptions::fancy_regex().backtrack_limit(NAME_BACKTRACKS_MAX);
    match bounded.with_pattern_options(names).build(schema) {
        Ok(validator) => Ok((validator, Backtracking::InNames)),
        Err(error) => Err(error.to_string()),
    }
}
