//! Reads `apiVersion: tidegate/v2`.
//!
//! A manifest passes four stages: its short forms are expanded, it is read as `tidegate/v1`, the differing defaults are
//! written into it, and it is checked. The last two need the schemas of policies, so the model's own parser rejects this edition.

mod audiences;
#[cfg(test)]
mod condition_tests;
mod conversion;
mod cors;
mod counters;
mod defaults;
#[cfg(test)]
mod escaping_tests;
mod expansion;
mod file;
mod flows;
mod inference;
#[cfg(test)]
mod job_tests;
mod kafka;
mod manifest;
mod members;
mod names;
mod numbers;
mod other_names;
mod overrides;
mod safe_defaults;
#[cfg(test)]
mod safe_defaults_tests;
mod schema_keywords;
mod shadowed_guards;
mod short_forms;
#[cfg(test)]
mod spelling_tests;
mod strictness;
mod tags;
mod target;
#[cfg(test)]
mod target_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod token_tests;
mod upgrade;

pub use conversion::{Converted, ConvertedFile, Unconvertible, convert_to_v2};
pub use defaults::{MarkedField, marked_fields, write_defaults};
pub use file::{ParsedFile, parse_file, parse_for_level, parse_source, parse_with_lines};
pub(crate) use inference::{items_mut, take};
pub use manifest::read_unchecked;
pub use names::unknown_fields;
pub use other_names::equivalent_of;
pub use safe_defaults::{
    missing_safe_defaults, safe_default_differences, spell_out_old_defaults, without_new_defaults,
    write_safe_defaults,
};
pub use upgrade::{changed_defaults, upgrade_changes};
