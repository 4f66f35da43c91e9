//! Rulesets: their rules, what they extend, and their overrides.

mod alias;
mod field;
mod load;
mod overrides;
mod rule;

use indexmap::IndexMap;

pub use field::RulesetError;
pub(crate) use rule::{Action, Function, Rule, Target};

use crate::{Severity, format::Formats};

/// A compiled ruleset.
#[derive(Clone, Debug)]
pub struct Ruleset {
    name: String,
    pub(crate) rules: IndexMap<String, Rule>,
    /// Those that it or one of its rules names.
    pub(crate) formats: Formats,
    pub(crate) duplicate_keys: Option<Severity>,
    pub(crate) non_string_keys: Option<Severity>,
    overrides: Vec<overrides::Override>,
    /// The names of the built-in rulesets that it extends, directly or not.
    builtins: Vec<String>,
}
