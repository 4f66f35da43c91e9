//! Compiles a JSON schema and estimates the cost of a check.

use std::time::Duration;

use jsonschema::{PatternOptions, ValidationOptions, Validator};
use serde_json::Value;
use tidegate_policy::Effort;

use super::{check::Check, error::Fault, patterns, reach};

/// Time for backtracking in values that are checked together.
pub(crate) const BACKTRACKING_TIME_MAX: Duration = Duration::from_millis(100);

/// Attempts of one pattern on one name.
const NAME_BACKTRACKS_MAX: usize = 500;

/// A compiled schema.
#[derive(Debug)]
pub(crate) struct Schema {
    validator: Validator,
    traits: Traits,
}

/// What decides how much work a check may be.
#[derive(Clone, Copy, Debug)]
pub(super) struct Traits {
    pub(super) backtracking: Backtracking,
    /// Whether references lead into a cycle, or may.
    pub(super) is_recursive: bool,
}

impl Traits {
    pub(super) fn effort(self, bytes: usize) -> Effort {
        match self.backtracking {
            Backtracking::Nowhere => Effort::on(bytes),
            Backtracking::OfTexts | Backtracking::OfNames => Effort::Large,
        }
    }
}

/// Which patterns have lookaround or backreferences, and so are matched by backtracking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Backtracking {
    /// None.
    Nowhere,
    /// Some that texts have to match.
    OfTexts,
    /// Some of names of members, which only few and short names are worth.
    OfNames,
}

impl Schema {
    /// Compiles a schema whose references lead into `document`; nothing is fetched.
    ///
    /// # Errors
    /// Says why it is no schema.
    pub(crate) fn compile(
        options: &ValidationOptions<'_>,
        schema: &Value,
        document: &Value,
    ) -> Result<Self, String> {
        let (validator, backtracking) = build(options, schema)?;
        let traits = Traits {
            backtracking,
            is_recursive: reach::traits(document, &[schema], Backtracking::Nowhere)[0].is_recursive,
        };
        Ok(Self { validator, traits })
    }

    /// How much it is to read and check a JSON text of so many bytes.
    pub(crate) fn effort(&self, bytes: usize) -> Effort {
        self.traits.effort(bytes)
    }

    /// Lists what does not fit, at most `most` faults; there is none if the value is valid. `left` is the time that
    /// backtracking may still take, here and in what is checked next.
    pub(crate) fn faults(&self, value: &Value, most: usize, left: &mut Duration) -> Vec<Fault> {
        let check = Check {
            validator: &self.validator,
            traits: self.traits,
            instance: value,
            value,
        };
        check.faults(most, left)
    }

    /// Why a value is not valid, if it is not.
    pub(crate) fn fault(&self, value: &Value) -> Option<String> {
        let faults = self.faults(value, 1, &mut BACKTRACKING_TIME_MAX.clone());
        let fault = faults.into_iter().next()?;
        Some(match fault.at.as_str() {
            "" => fault.reason,
            at => format!("{} at {at:?}", fault.reason),
        })
    }
}

/// Builds a validator with the least backtracking that the patterns of a schema need.
pub(super) fn build(
    options: &ValidationOptions<'_>,
    schema: &Value,
) -> Result<(Validator, Backtracking), String> {
    // Patterns match in linear time unless they have lookaround or backreferences.
    let linear = options
        .clone()
        .with_pattern_options(PatternOptions::regex());
    if let Ok(validator) = linear.build(schema) {
        return Ok((validator, Backtracking::Nowhere));
    }
    let bounded = linear.with_keyword("pattern", patterns::compile);
    if let Ok(validator) = bounded.build(schema) {
        return Ok((validator, Backtracking::OfTexts));
    }
    let names = PatternOptions::fancy_regex().backtrack_limit(NAME_BACKTRACKS_MAX);
    match bounded.with_pattern_options(names).build(schema) {
        Ok(validator) => Ok((validator, Backtracking::OfNames)),
        Err(error) => Err(error.to_string()),
    }
}
