//! Finds the entries in an API's `members` that name no user.

use serde_json::Value;
use tidegate_model::{Violation, lenient::Lenient as _, lenient_structs};

use super::inference::items;
use crate::limits::VIOLATIONS_MAX;

lenient_structs! {
    /// An entry, with the fields that only a `Members` manifest has.
    struct Member<'a> {
        source_id: Option<&'a Value> = "sourceId",
        id: Option<&'a Value> = "id",
        user: Option<&'a str> = "user",
        group: Option<&'a str> = "group",
    }
}

/// Lists the entries that no user can match, each with the spelling of what it names.
pub(super) fn violations(spec: &Value) -> Vec<Violation> {
    let violation = |(index, entry): (usize, &Value)| {
        let member = Member::of(entry);
        if !entry.is_object() || member.source_id.or(member.id).is_some() {
            return None;
        }
        let expected = match member.group {
            Some(group) => format!("`groups: [{group}]` beside `members`"),
            None => format!("`sourceId: {}`", member.user.unwrap_or("NAME")),
        };
        Some(Violation::new(
            format!("members[{index}]"),
            "an entry that names no user",
            expected,
        ))
    };
    let entries = items(spec, "members").iter().enumerate();
    entries.filter_map(violation).take(VIOLATIONS_MAX).collect()
}
