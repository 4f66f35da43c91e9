//! A compiled JSON schema whose checks take bounded work, whatever value they are given.
//!
//! Whether a value fits is decided once for each schema and each part of the value. To say what does not fit is another
//! matter: a failed `anyOf` or `oneOf` lists the faults of all its branches, and where a schema contains itself, their
//! number multiplies with each level of the value. So faults are listed only where there cannot be many.

mod patterns;
mod reach;
mod set;
#[cfg(test)]
mod tests;

use std::time::Duration;

use jsonschema::{PatternOptions, ValidationError, ValidationOptions, Validator};
use serde_json::Value;
use tidegate_policy::Effort;
use tidegate_schema_errors::{explain, is_union};

pub(crate) use set::SchemaSet;

/// Time for backtracking in values that are checked together.
pub(crate) const BACKTRACKING_TIME_MAX: Duration = Duration::from_millis(100);

/// Most names of members in a value if patterns of names have lookaround or backreferences.
const NAMES_MAX: usize = 1000;

/// Longest such name in bytes.
const NAME_BYTES_MAX: usize = 256;

/// Attempts of one pattern on one name.
const NAME_BACKTRACKS_MAX: usize = 500;

/// Most parts of a value whose faults are listed.
const LISTED_PARTS_MAX: usize = 256;

/// Most levels of such a value if the schema contains itself.
const LISTED_LEVELS_MAX: usize = 2;

/// A compiled schema.
#[derive(Debug)]
pub(crate) struct Schema {
    validator: Validator,
    traits: Traits,
}

/// What decides how much work a check may be.
#[derive(Clone, Copy, Debug)]
struct Traits {
    backtracking: Backtracking,
    /// Whether references lead into a cycle, or may.
    is_recursive: bool,
}

impl Traits {
    fn effort(self, bytes: usize) -> Effort {
        match self.backtracking {
            Backtracking::Nowhere => Effort::on(bytes),
            Backtracking::OfTexts | Backtracking::OfNames => Effort::Large,
        }
    }
}

/// Which patterns have lookaround or backreferences, and so are matched by backtracking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Backtracking {
    /// None.
    Nowhere,
    /// Some that texts have to match.
    OfTexts,
    /// Some of names of members, which only few and short names are worth.
    OfNames,
}

/// What does not fit. The value itself stays out of it: it may be long, or a secret.
#[derive(Debug)]
pub(crate) struct Fault {
    /// Where in the value, as a JSON pointer.
    pub(crate) at: String,
    pub(crate) reason: String,
}

impl Fault {
    fn all_of(error: &ValidationError<'_>) -> Vec<Self> {
        if !is_union(error) {
            let at = error.instance_path().as_str().to_owned();
            let reason = error.masked().to_string();
            return vec![Self { at, reason }];
        }
        let causes = explain(error).into_iter().map(|cause| Self {
            reason: format!("expected {}", cause.problem.expected()),
            at: cause.pointer,
        });
        causes.collect()
    }

    fn of_whole(reason: impl Into<String>) -> Self {
        Self {
            at: String::new(),
            reason: reason.into(),
        }
    }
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
fn build(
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

/// The check of one value.
struct Check<'c> {
    validator: &'c Validator,
    traits: Traits,
    /// What the validator is given: the value, or an object around it.
    instance: &'c Value,
    value: &'c Value,
}

impl Check<'_> {
    fn faults(&self, most: usize, left: &mut Duration) -> Vec<Fault> {
        let has_names = self.traits.backtracking == Backtracking::OfNames;
        if has_names && !has_few_names(self.value, &mut NAMES_MAX.clone()) {
            return vec![Fault::of_whole(format!(
                "more than {NAMES_MAX} members, or a name of more than {NAME_BYTES_MAX} bytes, for a schema whose patterns \
                 of names have lookaround or backreferences"
            ))];
        }
        patterns::begin(*left);
        let is_valid = self.validator.is_valid(self.instance);
        let faults = match is_valid || patterns::are_beyond_bounds() {
            true => Vec::new(),
            false => self.listed(most),
        };
        *left = patterns::left();
        if patterns::are_beyond_bounds() {
            return vec![Fault::of_whole(
                "the texts take too much work for a schema whose patterns have lookaround or backreferences",
            )];
        }
        faults
    }

    /// The faults of a value that is not valid; one for the whole if there can be many.
    fn listed(&self, most: usize) -> Vec<Fault> {
        let levels = if self.traits.is_recursive {
            LISTED_LEVELS_MAX
        } else {
            usize::MAX
        };
        let mut faults = Vec::new();
        if is_small(self.value, levels, &mut LISTED_PARTS_MAX.clone()) {
            let errors = self.validator.iter_errors(self.instance);
            faults.extend(errors.flat_map(|error| Fault::all_of(&error)).take(most));
        }
        if faults.is_empty() {
            faults.push(Fault::of_whole("the value does not fit the schema"));
        }
        faults
    }
}

/// Whether a value has at most so many levels below itself and so many parts.
fn is_small(value: &Value, levels: usize, parts: &mut usize) -> bool {
    let Some(left) = parts.checked_sub(1) else {
        return false;
    };
    *parts = left;
    let mut below = |part: &Value| match levels.checked_sub(1) {
        Some(levels) => is_small(part, levels, parts),
        None => false,
    };
    match value {
        Value::Array(items) => items.iter().all(below),
        Value::Object(members) => members.values().all(&mut below),
        _ => true,
    }
}

/// Whether a value has at most so many names of members, none of them long.
fn has_few_names(value: &Value, names: &mut usize) -> bool {
    match value {
        Value::Array(items) => items.iter().all(|item| has_few_names(item, names)),
        Value::Object(members) => members.iter().all(|(name, member)| {
            let Some(left) = names.checked_sub(1) else {
                return false;
            };
            *names = left;
            name.len() <= NAME_BYTES_MAX && has_few_names(member, names)
        }),
        _ => true,
    }
}
