//! The sharding tags of an API, a plan, a certificate or a flow of the organisation.

use std::{collections::BTreeSet, ops::Deref};

use serde_json::Value;

use crate::read::{Label, field_path};

/// How many of several tags an edge must include.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TagMatch {
    /// At least one.
    #[default]
    Any,
    /// Every one.
    All,
}

impl Label for TagMatch {
    const LABELS: &'static [(&'static str, Self)] = &[("any", Self::Any), ("all", Self::All)];
}

/// Tags of which an edge must include one and exclude none. It dereferences to those tags.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShardingTags {
    names: BTreeSet<String>,
    required: BTreeSet<String>,
}

impl ShardingTags {
    /// Returns the tags `names`, for edges that also include every tag in `required`.
    #[must_use]
    pub fn new(
        names: impl IntoIterator<Item = String>,
        required: impl IntoIterator<Item = String>,
    ) -> Self {
        Self {
            names: names.into_iter().collect(),
            required: required.into_iter().collect(),
        }
    }

    /// Returns what the fields `tags` and `tagMatch` mean.
    #[must_use]
    pub fn matching(names: impl IntoIterator<Item = String>, tag_match: TagMatch) -> Self {
        let names: BTreeSet<String> = names.into_iter().collect();
        let required = if tag_match == TagMatch::All && names.len() > 1 {
            names.clone()
        } else {
            BTreeSet::new()
        };
        Self { names, required }
    }

    /// Reads the values of the fields `tags` and `tagMatch`, and ignores what is invalid in them.
    #[must_use]
    pub fn from_json(tags: &[Value], tag_match: Option<&Value>) -> Self {
        let names = tags.iter().filter_map(Value::as_str).map(str::to_owned);
        let label = tag_match.and_then(Value::as_str);
        Self::matching(
            names,
            label.and_then(TagMatch::from_label).unwrap_or_default(),
        )
    }

    /// Reads those fields of an object, as [`ShardingTags::from_json`] does.
    #[must_use]
    pub fn of_object(object: &Value) -> Self {
        let tags = object.get("tags").and_then(Value::as_array);
        Self::from_json(
            tags.map(Vec::as_slice).unwrap_or_default(),
            object.get("tagMatch"),
        )
    }

    /// Returns the tags that an edge must all include.
    #[must_use]
    pub fn required(&self) -> &BTreeSet<String> {
        &self.required
    }
}

impl Deref for ShardingTags {
    type Target = BTreeSet<String>;

    fn deref(&self) -> &Self::Target {
        &self.names
    }
}

impl FromIterator<String> for ShardingTags {
    fn from_iter<I: IntoIterator<Item = String>>(names: I) -> Self {
        Self::matching(names, TagMatch::Any)
    }
}

/// Returns the path of the first `tags` in a canonical document, its plans or its flows, of which an edge needs several.
#[must_use]
pub fn path_that_needs_all(document: &Value) -> Option<String> {
    let needs_all = |object: &Value| !ShardingTags::of_object(object).required.is_empty();
    if needs_all(document) {
        return Some("tags".to_owned());
    }
    ["plans", "flows"].into_iter().find_map(|list| {
        let index = document.get(list)?.as_array()?.iter().position(needs_all)?;
        Some(field_path(&format!("{list}[{index}]"), "tags"))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn finds_the_tags_that_a_plain_list_would_widen() {
        let all = json!({"tags": ["a", "b"], "tagMatch": "ALL"});
        for (document, expected) in [
            (all.clone(), Some("tags")),
            (json!({"plans": [{}, all]}), Some("plans[1].tags")),
            (json!({"flows": [all]}), Some("flows[0].tags")),
            (json!({"tags": ["a", "b"]}), None),
            (json!({"tags": ["a"], "tagMatch": "all"}), None),
        ] {
            let found = path_that_needs_all(&document);
            assert_eq!(found.as_deref(), expected, "{document}");
        }
    }
}
