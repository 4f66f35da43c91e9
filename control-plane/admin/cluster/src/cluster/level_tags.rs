//! Finds the edges that would lose something at the feature level from which they get only what has no tags.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_admin_core::{
    AdminError,
    entitlement::{Entitlement, is_revoked},
    paging,
};
use tidegate_model::{
    ErrorCode, ObjectKind, TagSelector, certificate::CERTIFICATE_KIND, release,
    tags::UNTAGGED_ONLY_SINCE,
};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{ApiId, EnvironmentId, StateReader, query};

use super::doctor::names;

/// Fails if that level would take an API, a certificate or its relay from an edge that may still serve.
pub(super) fn check_untagged_edges(
    state: &dyn StateReader,
    listed: &[PeerEdge],
) -> Result<(), AdminError> {
    let mut edges = Vec::new();
    for edge in listed {
        if !edge.rejected && !edge.stopping && !is_revoked(state, &edge.edge_id)? {
            edges.push(edge);
        }
    }
    let mut by_view = BTreeMap::<_, Vec<&str>>::new();
    for edge in edges.iter().filter(|edge| will_be_limited(edge)) {
        let view = by_view.entry((&edge.environment, &edge.tags)).or_default();
        view.push(&edge.edge_id);
    }
    for ((environment, tags), ids) in by_view {
        let lost = lost_objects(state, &EnvironmentId::unchecked(environment), tags)?;
        if !lost.is_empty() {
            let message = format!(
                "from feature level {UNTAGGED_ONLY_SINCE}, an edge that includes no tag gets only what has no tags, so {} would \
                 lose {}; add '*' to their --tags to keep these, add an exclusion such as '!internal' to withdraw them, or \
                 revoke the edges that are gone",
                names(ids.into_iter()),
                names(lost.iter().map(String::as_str))
            );
            return Err(AdminError::precondition(ErrorCode::EdgesOutdated, message));
        }
    }
    let separated = separated_from_relays(&edges);
    if separated.is_empty() {
        return Ok(());
    }
    let message = format!(
        "from feature level {UNTAGGED_ONLY_SINCE}, {} would need another view than their relays have; add '*' to the --tags of \
         both a relay and its edges, or of neither",
        names(separated.into_iter())
    );
    Err(AdminError::precondition(ErrorCode::EdgesOutdated, message))
}

/// An edge of the previous release has no `*`, so it will ask for the limit once it is upgraded.
fn will_be_limited(edge: &PeerEdge) -> bool {
    let is_older = release::level_of(&edge.version).is_none_or(|own| own < UNTAGGED_ONLY_SINCE);
    let includes_none = edge.tags.iter().all(|tag| tag.starts_with('!'));
    edge.untagged_only || (is_older && includes_none && !edge.view_id.is_empty())
}

/// Returns the edges that will be limited while their relay will not, or the reverse.
fn separated_from_relays<'a>(edges: &[&'a PeerEdge]) -> Vec<&'a str> {
    let by_id: BTreeMap<&str, bool> = edges
        .iter()
        .map(|edge| (edge.edge_id.as_str(), will_be_limited(edge)))
        .collect();
    let separated = edges.iter().filter(|edge| {
        let relay = by_id.get(edge.relay.as_str());
        relay.is_some_and(|is_limited| *is_limited != will_be_limited(edge))
    });
    separated.map(|&edge| edge.edge_id.as_str()).collect()
}

/// Describes the tagged APIs and certificates in the view of `tags`.
fn lost_objects(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    tags: &[String],
) -> Result<BTreeSet<String>, AdminError> {
    let mut lost = BTreeSet::new();
    let Ok(now) = TagSelector::parse(tags) else {
        return Ok(lost);
    };
    let later = now.clone().untagged_only(true);
    for kind in [ObjectKind::Api.as_str(), CERTIFICATE_KIND] {
        let mut records = Vec::new();
        paging::for_each(
            |after| query::live_of_kind(state, environment, kind, after, query::PAGE_MAX),
            |live| records.push(live.value),
        )?;
        for record in records {
            let api_id = ApiId::unchecked(&record.api_id);
            let object = Entitlement::new(environment, record);
            if !object.includes_selector(&now) || object.includes_selector(&later) {
                continue;
            }
            let tags = Vec::from_iter(object.tags.iter().cloned()).join(",");
            let api = query::api(state, environment, &api_id)?.filter(|_| kind != CERTIFICATE_KIND);
            lost.insert(match api {
                Some(api) => format!("api {:?} ({tags})", api.value.name),
                None => format!("a {kind} ({tags})"),
            });
        }
    }
    Ok(lost)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edge(id: &str, level: u32, tags: &[&str], untagged_only: bool) -> PeerEdge {
        PeerEdge {
            edge_id: id.to_owned(),
            version: release::version_of(level).to_owned(),
            view_id: "DEFAULT/".to_owned(),
            tags: tags.iter().map(|&tag| tag.to_owned()).collect(),
            untagged_only,
            ..PeerEdge::default()
        }
    }

    #[test]
    fn only_edges_without_a_tag_or_the_wildcard_will_be_limited() {
        for (edge, expected) in [
            (edge("plain", 9, &[], true), true),
            (edge("excluding", 9, &["!a"], true), true),
            (edge("wildcard", 9, &[], false), false),
            (edge("tagged", 9, &["a"], false), false),
            (edge("older", 8, &["!a"], false), true),
            (edge("older and tagged", 8, &["a"], false), false),
        ] {
            assert_eq!(will_be_limited(&edge), expected, "{}", edge.edge_id);
        }
    }

    #[test]
    fn an_edge_must_keep_the_view_of_its_relay() {
        let behind = |id, untagged_only| PeerEdge {
            relay: "relay".to_owned(),
            ..edge(id, 9, &[], untagged_only)
        };
        let relay = edge("relay", 9, &[], false);
        let (same, other) = (behind("same", false), behind("other", true));
        assert_eq!(separated_from_relays(&[&relay, &same, &other]), ["other"]);
    }
}
