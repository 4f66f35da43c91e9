//! The keyword `pattern` where some patterns have lookaround or backreferences: those are matched by backtracking, and what
//! that costs is bounded for all texts together.

use std::cell::Cell;
use std::time::{Duration, Instant};

use jsonschema::error::ValidationErrorKind;
use jsonschema::paths::Location;
use jsonschema::{Keyword, PatternOptions, ValidationError, Validator};
use serde_json::{Map, Value, json};

/// Attempts of one pattern on one text.
const BACKTRACKS_MAX: usize = 20_000;

/// Longest text that is matched by backtracking, in bytes: each attempt may read all of it.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// Largest program of a pattern, in bytes.
const PROGRAM_BYTES_MAX: usize = 1024 * 1024;

thread_local! {
    /// Time left for the value that this thread checks; the text that is under way is finished.
    static LEFT: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    /// Whether a text of the value went beyond a bound, so that nothing is known of the whole.
    static IS_BEYOND_BOUNDS: Cell<bool> = const { Cell::new(false) };
}

/// Begins with another value, for which so much time is left.
pub(super) fn begin(left: Duration) {
    LEFT.set(left);
    IS_BEYOND_BOUNDS.set(false);
}

/// The time that the value has left to others.
pub(super) fn left() -> Duration {
    LEFT.get()
}

/// Whether a text of the value went beyond a bound.
pub(super) fn are_beyond_bounds() -> bool {
    IS_BEYOND_BOUNDS.get()
}

/// Whether a pattern is matched in linear time.
pub(super) fn is_linear(pattern: &str) -> bool {
    linear(&json!({"pattern": pattern})).is_some()
}

fn linear(schema: &Value) -> Option<Validator> {
    let options = jsonschema::options().with_pattern_options(PatternOptions::regex());
    options.build(schema).ok()
}

/// Compiles the keyword.
pub(super) fn compile<'a>(
    _schema: &'a Map<String, Value>,
    pattern: &'a Value,
    _at: Location,
) -> Result<Box<dyn for<'i> Keyword<'i>>, ValidationError<'a>> {
    let schema = json!({"pattern": pattern});
    if let Some(validator) = linear(&schema) {
        return Ok(Box::new(Pattern {
            validator,
            is_linear: true,
        }));
    }
    let backtracking = PatternOptions::fancy_regex()
        .backtrack_limit(BACKTRACKS_MAX)
        .size_limit(PROGRAM_BYTES_MAX);
    let backtracking = jsonschema::options().with_pattern_options(backtracking);
    match backtracking.build(&schema) {
        Ok(validator) => Ok(Box::new(Pattern {
            validator,
            is_linear: false,
        })),
        Err(error) => Err(ValidationError::custom(error.to_string())),
    }
}

/// A pattern with a schema of its own.
struct Pattern {
    validator: Validator,
    is_linear: bool,
}

impl Pattern {
    fn check<'i>(&self, value: &'i Value) -> Result<(), ValidationError<'i>> {
        let text = match value {
            Value::String(text) if !self.is_linear => text,
            _ => return self.validator.validate(value),
        };
        let left = LEFT.get();
        if are_beyond_bounds() || left.is_zero() || text.len() > TEXT_BYTES_MAX {
            IS_BEYOND_BOUNDS.set(true);
            return Err(ValidationError::custom("the text takes too much work"));
        }
        let begun = Instant::now();
        let checked = self.validator.validate(value);
        let is_decided = checked
            .as_ref()
            .err()
            .is_none_or(|error| matches!(error.kind(), ValidationErrorKind::Pattern { .. }));
        LEFT.set(left.saturating_sub(begun.elapsed()));
        IS_BEYOND_BOUNDS.set(!is_decided);
        checked
    }
}

impl<'i> Keyword<'i> for Pattern {
    fn validate(&self, value: &'i Value) -> Result<(), ValidationError<'i>> {
        self.check(value)
    }

    fn is_valid(&self, value: &'i Value) -> bool {
        match self.is_linear {
            true => self.validator.is_valid(value),
            false => self.check(value).is_ok(),
        }
    }
}
