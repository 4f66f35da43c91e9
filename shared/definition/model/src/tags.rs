//! Sharding tags: which edge is entitled to which API and plan.

use std::{collections::BTreeSet, fmt};

use unicode_normalization::{UnicodeNormalization as _, char::is_combining_mark};

pub use crate::sharding_tags::{ShardingTags, TagMatch, path_that_needs_all};

/// Maximum number of tags per edge.
pub const SELECTOR_TAGS_MAX: usize = 64;
/// Maximum tag length in characters.
pub const TAG_CHARACTERS_MAX: usize = 64;
/// In the setting of an edge, it includes everything. Anywhere else it is an ordinary tag, as it is to release 0.4.0.
pub const WILDCARD: &str = "*";
/// The item of a view's tags that limits it to what has no tags. It is neither a valid tag nor a valid exclusion.
pub const UNTAGGED_ONLY: &str = "!!untagged";
/// The feature level from which an edge that includes no tag gets only what has none.
pub const UNTAGGED_ONLY_SINCE: u32 = 9;

/// An invalid tag selector.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TagError {
    /// More tags than one edge may have.
    #[error("{0} tags, expected at most {SELECTOR_TAGS_MAX}")]
    TooMany(usize),
    /// A tag that is empty, too long, or holds a control character, comma or exclamation mark.
    #[error(
        "tag {0:?}, expected 1 to {TAG_CHARACTERS_MAX} printable characters without ',' and '!'"
    )]
    Invalid(String),
    /// A tag that is both included and excluded.
    #[error("tag {0:?} is both included and excluded")]
    Contradiction(String),
    /// The wildcard beside a tag. Gateways and waves select edges by the tags that they name, which it would hide.
    #[error("tag {0:?} beside '*', expected either '*' or the tags to include")]
    BesideWildcard(String),
}

/// The tags of an edge's view: `a` includes, `!b` excludes. Without inclusions it accepts everything, unless it is limited
/// to what has no tags.
///
/// Case and accents do not matter. Two selectors with the same tags are equal, whatever the order.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct TagSelector {
    inclusions: BTreeSet<String>,
    exclusions: BTreeSet<String>,
    /// Never set beside inclusions.
    is_untagged_only: bool,
}

impl TagSelector {
    /// Parses the tags of a view, one per item. Surrounding whitespace and empty items are ignored.
    ///
    /// # Errors
    /// Fails on an invalid tag, too many tags, or a contradiction.
    pub fn parse<S: AsRef<str>>(tags: &[S]) -> Result<Self, TagError> {
        let items = tags.iter().map(|tag| tag.as_ref().trim());
        let is_untagged_only = items.clone().any(|tag| tag == UNTAGGED_ONLY);
        if tags.len() > SELECTOR_TAGS_MAX + usize::from(is_untagged_only) {
            return Err(TagError::TooMany(tags.len()));
        }
        let mut selector = Self::default();
        for tag in items.filter(|tag| !tag.is_empty() && *tag != UNTAGGED_ONLY) {
            let (set, name) = match tag.strip_prefix('!') {
                Some(name) => (&mut selector.exclusions, name.trim()),
                None => (&mut selector.inclusions, tag),
            };
            if !is_tag(name) {
                return Err(TagError::Invalid(tag.to_owned()));
            }
            set.insert(fold(name));
        }
        match selector
            .inclusions
            .intersection(&selector.exclusions)
            .next()
        {
            Some(tag) => Err(TagError::Contradiction(tag.clone())),
            None => Ok(selector.untagged_only(is_untagged_only)),
        }
    }

    /// Parses tags as users write them for an edge. Without a tag to include or [`WILDCARD`], the result is limited to what
    /// has no tags.
    ///
    /// # Errors
    /// As [`TagSelector::parse`], and for the wildcard beside an included tag.
    pub fn parse_setting<S: AsRef<str>>(tags: &[S]) -> Result<Self, TagError> {
        if tags.iter().any(|tag| tag.as_ref().trim() == UNTAGGED_ONLY) {
            return Err(TagError::Invalid(UNTAGGED_ONLY.to_owned()));
        }
        let mut selector = Self::parse(tags)?;
        let has_wildcard = selector.inclusions.remove(WILDCARD);
        if let Some(tag) = selector.inclusions.first().filter(|_| has_wildcard) {
            return Err(TagError::BesideWildcard(tag.clone()));
        }
        Ok(selector.untagged_only(!has_wildcard))
    }

    /// Sets whether it accepts only what has no tags. That has no effect on a selector with inclusions.
    #[must_use]
    pub fn untagged_only(mut self, is_limited: bool) -> Self {
        self.is_untagged_only = is_limited && self.inclusions.is_empty();
        self
    }

    /// Returns the selector that is in effect in a cluster at the feature `level`.
    #[must_use]
    pub fn at_level(self, level: u32) -> Self {
        let is_limited = self.is_untagged_only && level >= UNTAGGED_ONLY_SINCE;
        self.untagged_only(is_limited)
    }

    /// Returns whether it accepts only what has no tags.
    #[must_use]
    pub fn is_untagged_only(&self) -> bool {
        self.is_untagged_only
    }

    /// Tags of which an API needs at least one, unless there are none.
    #[must_use]
    pub fn inclusions(&self) -> &BTreeSet<String> {
        &self.inclusions
    }

    /// Tags that an API must not have.
    #[must_use]
    pub fn exclusions(&self) -> &BTreeSet<String> {
        &self.exclusions
    }

    /// The tags one by one, as [`TagSelector::parse`] reads them.
    #[must_use]
    pub fn to_list(&self) -> Vec<String> {
        let excluded = self.exclusions.iter().map(|tag| format!("!{tag}"));
        let limit = self.is_untagged_only.then(|| UNTAGGED_ONLY.to_owned());
        let included = self.inclusions.iter().cloned().chain(limit);
        included.chain(excluded).collect()
    }

    /// Returns the canonical form, such as `a,!b`; empty for the empty selector.
    #[must_use]
    pub fn canonical(&self) -> String {
        self.to_string()
    }

    /// Returns `true` if the selector accepts a resource with these `tags`.
    ///
    /// An untagged resource is rejected by inclusions and accepted by exclusions.
    #[must_use]
    pub fn accepts(&self, tags: &ShardingTags) -> bool {
        self.accepts_names(tags) && (tags.is_empty() || !self.is_untagged_only)
    }

    /// As [`TagSelector::accepts`], but an untagged plan goes wherever its API goes.
    #[must_use]
    pub fn accepts_plan(&self, tags: &ShardingTags) -> bool {
        if tags.is_empty() {
            self.includes_required(tags)
        } else {
            self.accepts(tags)
        }
    }

    /// As [`TagSelector::accepts_plan`], for a flow of the organisation. Such a flow can protect untagged APIs, so an edge
    /// that includes no tag runs it unless it excludes one of its tags.
    #[must_use]
    pub fn accepts_flow(&self, tags: &ShardingTags) -> bool {
        tags.is_empty() || self.accepts_names(tags)
    }

    /// True if an edge with these tags gets an API: its tags are accepted, and one of its plans is.
    #[must_use]
    pub fn entitles(&self, api: &ShardingTags, plans: &[ShardingTags]) -> bool {
        self.accepts(api) && plans.iter().any(|plan| self.accepts_plan(plan))
    }

    fn accepts_names(&self, tags: &ShardingTags) -> bool {
        let folded: BTreeSet<String> = tags.iter().map(|tag| fold(tag)).collect();
        let included = self.inclusions.is_empty() || !self.inclusions.is_disjoint(&folded);
        included && self.includes_required(tags) && self.exclusions.is_disjoint(&folded)
    }

    fn includes_required(&self, tags: &ShardingTags) -> bool {
        let mut required = tags.required().iter();
        self.inclusions.is_empty() || required.all(|tag| self.inclusions.contains(&fold(tag)))
    }
}

impl fmt::Display for TagSelector {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.to_list().join(","))
    }
}

/// Returns `true` if the text is a valid tag.
#[must_use]
pub fn is_tag(text: &str) -> bool {
    let length = text.chars().count();
    (1..=TAG_CHARACTERS_MAX).contains(&length)
        && !text
            .chars()
            .any(|character| character.is_control() || matches!(character, ',' | '!'))
        && !fold(text).is_empty()
}

/// Normalises a tag for comparison by removing case and accents.
pub fn fold(tag: &str) -> String {
    tag.nfd()
        .filter(|character| !is_combining_mark(*character))
        .flat_map(char::to_lowercase)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(tags: &str) -> ShardingTags {
        tags.split(',')
            .filter(|tag| !tag.is_empty())
            .map(str::to_owned)
            .collect()
    }

    fn selector(tags: &str) -> TagSelector {
        TagSelector::parse(&tags.split(',').collect::<Vec<_>>()).unwrap()
    }

    #[test]
    fn acceptance_follows_inclusions_and_exclusions() {
        for (edge, api, expected) in [
            ("", "", true),
            ("", "a", true),
            ("a", "", false),
            ("a", "a,b", true),
            ("a", "b", false),
            ("!b", "", true),
            ("!b", "b", false),
            ("a,!b", "a", true),
            ("a,!b", "a,b", false),
            ("a,!b", "", false),
            ("Été", "ete", true),
        ] {
            assert_eq!(
                selector(edge).accepts(&set(api)),
                expected,
                "{edge:?} {api:?}"
            );
        }
    }

    fn setting(tags: &str) -> TagSelector {
        TagSelector::parse_setting(&tags.split(',').collect::<Vec<_>>()).unwrap()
    }

    fn all(tags: &str) -> ShardingTags {
        ShardingTags::matching(set(tags).iter().cloned(), TagMatch::All)
    }

    #[test]
    fn an_edge_that_includes_no_tag_gets_only_what_has_none() {
        // Whether it gets an API or a certificate, a plan, and a flow of the organisation.
        for (edge, tags, expected) in [
            ("", "", [true, true, true]),
            ("", "a", [false, false, true]),
            ("!b", "", [true, true, true]),
            ("!b", "a", [false, false, true]),
            ("!b", "b", [false, false, false]),
            ("*", "", [true, true, true]),
            ("*", "a", [true, true, true]),
            ("*,!b", "a", [true, true, true]),
            ("*,!b", "a,b", [false, false, false]),
            ("a", "", [false, true, true]),
        ] {
            let (edge, tags) = (setting(edge), set(tags));
            let found = [
                edge.accepts(&tags),
                edge.accepts_plan(&tags),
                edge.accepts_flow(&tags),
            ];
            assert_eq!(found, expected, "{edge:?} {tags:?}");
        }
        let earlier = setting("").at_level(UNTAGGED_ONLY_SINCE - 1);
        assert_eq!(earlier, setting("*"));
        assert_eq!(setting("").at_level(UNTAGGED_ONLY_SINCE), setting(""));
    }

    #[test]
    fn all_needs_every_tag_on_the_edge() {
        for (edge, expected) in [
            ("internal,eu", true),
            ("Internal,eu,us", true),
            ("*", true),
            ("public,eu", false),
            ("internal", false),
            ("*,!eu", false),
        ] {
            let (edge, tags) = (setting(edge), all("INTERNAL,eu"));
            let found = [
                edge.accepts(&tags),
                edge.accepts_plan(&tags),
                edge.accepts_flow(&tags),
            ];
            assert_eq!(found, [expected; 3], "{edge:?}");
        }
    }

    #[test]
    fn only_a_setting_has_a_wildcard_and_only_a_view_has_the_limit() {
        assert_eq!(setting("*,!b").canonical(), "!b");
        assert_eq!(selector("*").canonical(), "*");
        assert_eq!(selector(&setting("!b").canonical()), setting("!b"));
        assert_eq!(
            TagSelector::parse_setting(&["*", "eu"]),
            Err(TagError::BesideWildcard("eu".to_owned()))
        );
        assert!(matches!(
            TagSelector::parse_setting(&[UNTAGGED_ONLY]),
            Err(TagError::Invalid(_))
        ));
    }

    #[test]
    fn an_api_needs_a_plan_that_is_accepted_too() {
        let edge = selector("b");
        assert!(edge.entitles(&set("a,b"), &[set("")]));
        assert!(edge.entitles(&set("a,b"), &[set("a"), set("b")]));
        assert!(!edge.entitles(&set("a,b"), &[set("a")]));
        assert!(!edge.entitles(&set("a,b"), &[]));
    }

    #[test]
    fn equal_selectors_have_one_spelling() {
        assert_eq!(selector("B, a,!c").canonical(), "a,b,!c");
        assert_eq!(selector("!c,a,b"), selector("B,A,!C"));
    }

    #[test]
    fn rejects_invalid_tags() {
        assert!(matches!(
            TagSelector::parse(&["a", "!A"]),
            Err(TagError::Contradiction(_))
        ));
        assert!(matches!(
            TagSelector::parse(&["!"]),
            Err(TagError::Invalid(_))
        ));
        assert!(matches!(
            TagSelector::parse(&["a!b"]),
            Err(TagError::Invalid(_))
        ));
        assert!(matches!(
            TagSelector::parse(&vec!["a"; 65]),
            Err(TagError::TooMany(65))
        ));
    }
}
