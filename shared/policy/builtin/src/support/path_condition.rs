//! Predicts a condition from a request's path alone.

use tidegate_expression::{Condition, Lookup, Scope, Segment, TimeAndRandom};

/// Returns whether a condition is false for every request with this `pathInfo`.
pub(crate) fn is_false_for_path(source: &str, path: &str) -> bool {
    Condition::compile(source)
        .is_ok_and(|condition| matches!(condition.evaluate(&PathOnly(path)), Ok(false)))
}

/// A request of which an expression can read only `pathInfo`.
#[derive(Debug)]
struct PathOnly<'a>(&'a str);

impl Scope for PathOnly<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        match (variable, path.first().and_then(Segment::as_key)) {
            ("request", Some("pathInfo")) => Lookup::found(self.0, 1),
            _ => Lookup::NoProperty(0),
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self
    }
}

impl TimeAndRandom for PathOnly<'_> {
    fn now_ms(&self) -> u64 {
        0
    }

    fn nanos(&self) -> u64 {
        0
    }

    fn random(&self) -> u64 {
        0
    }
}
