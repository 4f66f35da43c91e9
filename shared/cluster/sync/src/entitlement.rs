//! Which view an edge gets: its own tags, narrowed to what its token allows.

use std::collections::BTreeSet;

use tidegate_model::{TagError, TagSelector};

/// Why an edge is not entitled to any view.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EntitlementError {
    /// The tags are malformed.
    #[error(transparent)]
    Malformed(#[from] TagError),
    /// None of its inclusions is allowed. An empty result would otherwise mean everything.
    #[error("the token of this edge allows none of its tags")]
    NothingAllowed,
}

/// Returns the tags of the edge's view: inclusions are intersected with `allowed`; exclusions only
/// narrow the view, so they are retained.
///
/// An empty `allowed` allows everything. An edge without inclusions gets what is allowed.
///
/// # Errors
/// Fails on malformed tags, or if nothing is left of the inclusions.
pub fn granted(tags: &[String], allowed: &[String]) -> Result<TagSelector, EntitlementError> {
    let requested = TagSelector::parse(tags)?;
    let allowed = TagSelector::parse(allowed)?;
    if allowed.inclusions().is_empty() && allowed.exclusions().is_empty() {
        return Ok(requested);
    }
    let included: BTreeSet<&String> = match (requested.inclusions(), allowed.inclusions()) {
        (requested, allowed) if allowed.is_empty() => requested.iter().collect(),
        (requested, allowed) if requested.is_empty() => allowed.iter().collect(),
        (requested, allowed) => {
            let both: BTreeSet<&String> = requested.intersection(allowed).collect();
            if both.is_empty() {
                return Err(EntitlementError::NothingAllowed);
            }
            both
        }
    };
    let excluded: BTreeSet<&String> = requested.exclusions().union(allowed.exclusions()).collect();
    let had_inclusions = !included.is_empty();
    let tags: Vec<String> = included
        .difference(&excluded)
        .map(|tag| (*tag).clone())
        .chain(excluded.iter().map(|tag| format!("!{tag}")))
        .collect();
    let selector = TagSelector::parse(&tags)?;
    if had_inclusions && selector.inclusions().is_empty() {
        return Err(EntitlementError::NothingAllowed);
    }
    Ok(selector)
}

/// Name of the view of these tags.
#[must_use]
pub fn view_id(environment: &str, selector: &TagSelector) -> String {
    format!("{environment}/{selector}")
}

/// Returns the views that an edge with the granted `tags` accepts from a relay, while it holds the view `held`.
///
/// An edge does not know the feature level, below which it gets everything in place of what has no tags. Once it holds the
/// limited view, a relay cannot take it back to the other one.
pub(crate) fn relayed_views(
    environment: &str,
    tags: TagSelector,
    held: Option<&str>,
) -> Vec<String> {
    let own = view_id(environment, &tags);
    if !tags.is_untagged_only() || held == Some(own.as_str()) {
        return vec![own];
    }
    vec![own, view_id(environment, &tags.untagged_only(false))]
}

/// Parses the tags out of a view ID. Returns `None` if it is not a view ID.
#[must_use]
pub fn tags_of_view(view_id: &str) -> Option<TagSelector> {
    let (_environment, tags) = view_id.split_once('/')?;
    let tags: Vec<&str> = tags.split(',').collect();
    TagSelector::parse(&tags).ok()
}

/// Returns true if an edge with these tags may be served `view_id`: the same environment, and the
/// same tags or fewer. The edge checks this so that a node cannot send it another tenant's view.
#[must_use]
pub fn grants_view(environment: &str, tags: &[String], view_id: &str) -> bool {
    let view_environment = view_id.split('/').next();
    let (Ok(requested), Some(offered)) = (TagSelector::parse(tags), tags_of_view(view_id)) else {
        return false;
    };
    let narrower = requested.inclusions().is_empty()
        || (!offered.inclusions().is_empty()
            && offered.inclusions().is_subset(requested.inclusions()));
    view_environment == Some(environment)
        && narrower
        && offered.exclusions().is_superset(requested.exclusions())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(tags: &str) -> Vec<String> {
        tags.split(',')
            .filter(|tag| !tag.is_empty())
            .map(str::to_owned)
            .collect()
    }

    #[test]
    fn tags_are_narrowed_to_what_the_token_allows() {
        for (requested, allowed, expected) in [
            ("a,!b", "", Some("a,!b")),
            ("", "", Some("")),
            ("a,c", "a,b", Some("a")),
            ("", "a,b", Some("a,b")),
            ("!b", "a,b", Some("a,!b")),
            ("c", "a,b", None),
            ("a", "!a", None),
            ("a", "!x", Some("a,!x")),
        ] {
            let granted = granted(&list(requested), &list(allowed));
            let granted = granted.ok().map(|selector| selector.canonical());
            assert_eq!(
                granted.as_deref(),
                expected,
                "{requested:?} within {allowed:?}"
            );
        }
    }

    #[test]
    fn edge_accepts_only_requested_or_narrower_view() {
        for (tags, view, expected) in [
            ("a,!b", "DEFAULT/a,!b", true),
            ("a,c", "DEFAULT/a", true),
            ("", "DEFAULT/a", true),
            ("", "DEFAULT/!!untagged", true),
            ("!b", "DEFAULT/!!untagged,!b", true),
            ("a", "DEFAULT/!!untagged", false),
            ("a", "DEFAULT/", false),
            ("a", "DEFAULT/c", false),
            ("a,!b", "DEFAULT/a", false),
            ("a", "OTHER/a", false),
            ("a", "DEFAULT", false),
        ] {
            assert_eq!(
                grants_view("DEFAULT", &list(tags), view),
                expected,
                "{tags:?} {view:?}"
            );
        }
    }

    #[test]
    fn a_relay_cannot_widen_the_view_of_an_edge_without_tags() {
        let (all, limited) = ("DEFAULT/", "DEFAULT/!!untagged");
        for (setting, held, expected) in [
            ("", None, &[limited, all][..]),
            ("", Some(all), &[limited, all][..]),
            ("", Some(limited), &[limited][..]),
            ("*", Some(limited), &[all][..]),
            ("a", None, &["DEFAULT/a"][..]),
        ] {
            let tags = TagSelector::parse_setting(&list(setting)).unwrap();
            let found = relayed_views("DEFAULT", tags, held);
            assert_eq!(found, expected, "{setting:?} {held:?}");
        }
    }

    #[test]
    fn granted_view_is_accepted() {
        for (requested, allowed) in [("a,!b", ""), ("", "a,b"), ("!b", "a,b"), ("a,c", "a,b,!x")] {
            let granted = granted(&list(requested), &list(allowed)).unwrap();
            let view = view_id("DEFAULT", &granted);
            assert_eq!(tags_of_view(&view).as_ref(), Some(&granted));
            assert_eq!(TagSelector::parse(&granted.to_list()), Ok(granted));
            assert!(
                grants_view("DEFAULT", &list(requested), &view),
                "{requested:?} {allowed:?} {view:?}"
            );
        }
    }
}
