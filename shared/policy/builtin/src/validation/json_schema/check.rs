//! Checks one value against a schema within fixed bounds.

use std::time::Duration;

use jsonschema::Validator;
use serde_json::Value;

use super::{
    error::Fault,
    patterns,
    schema::{Backtracking, Traits},
};

/// Most names of members in a value if patterns of names have lookaround or backreferences.
pub(super) const NAMES_MAX: usize = 1000;

/// Longest such name in bytes.
const NAME_BYTES_MAX: usize = 256;

/// Most parts of a value whose faults are listed.
pub(super) const LISTED_PARTS_MAX: usize = 256;

/// Most levels of such a value if the schema contains itself.
const LISTED_LEVELS_MAX: usize = 2;

/// The check of one value.
pub(super) struct Check<'c> {
    pub(super) validator: &'c Validator,
    pub(super) traits: Traits,
    /// What the validator is given: the value, or an object around it.
    pub(super) instance: &'c Value,
    pub(super) value: &'c Value,
}

impl Check<'_> {
    pub(super) fn faults(&self, most: usize, left: &mut Duration) -> Vec<Fault> {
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
