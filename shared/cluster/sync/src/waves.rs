//! Which edges run the new version of an API or an asset during its rollout.
//!
//! A view holds both versions and the waves that have started, so one signed view serves all its
//! edges, also through a relay or from a cache. Each edge finds out whether it is in a wave, and the
//! leader comes to the same result.

use std::collections::BTreeSet;

use tidegate_model::ObjectKind;
use tidegate_proto::sync::v1::{Wave, Waves};

/// Kind of the object that holds the new version of an API, under the API's ID.
pub const CANDIDATE_KIND: &str = "api-candidate";
/// Kind of the object that holds the encoded [`Waves`] of an API, under the API's ID.
pub const WAVES_KIND: &str = "api-waves";

/// The kinds of objects that have rollouts, each with the kinds of its new version and of its waves.
pub const ROLLOUT_KINDS: [(ObjectKind, &str, &str); 4] = [
    (ObjectKind::Api, CANDIDATE_KIND, WAVES_KIND),
    (
        ObjectKind::SharedPolicyGroup,
        "shared-policy-group-candidate",
        "shared-policy-group-waves",
    ),
    (
        ObjectKind::Dictionary,
        "dictionary-candidate",
        "dictionary-waves",
    ),
    (
        ObjectKind::Organization,
        "organization-candidate",
        "organization-waves",
    ),
];

/// The kind and the ID of the object that a rollout replaces.
pub type Subject = (ObjectKind, String);

/// Returns the kind of the object that a candidate of the kind `candidate` replaces.
#[must_use]
pub fn replaced_kind(candidate: &str) -> Option<ObjectKind> {
    ROLLOUT_KINDS
        .iter()
        .find(|kinds| kinds.1 == candidate)
        .map(|kinds| kinds.0)
}

/// What waves select an edge by.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EdgeLabels {
    /// The edge's place in the order in which waves by share take edges. It follows from its ID.
    pub rank: u64,
    /// May be empty.
    pub region: String,
    /// The sharding tags that its view includes.
    pub tags: BTreeSet<String>,
    /// Empty if it has none.
    pub tenant: String,
}

impl EdgeLabels {
    /// Returns the labels of an edge. `tags` are the inclusions of its view.
    #[must_use]
    pub fn new(edge_id: &str, region: &str, tags: BTreeSet<String>) -> Self {
        let mut rank = [0; 8];
        let mut hasher = blake3::Hasher::new();
        hasher.update(edge_id.as_bytes());
        hasher.finalize_xof().fill(&mut rank);
        Self {
            rank: u64::from_be_bytes(rank),
            region: region.to_owned(),
            tags,
            tenant: String::new(),
        }
    }

    /// Sets the tenant.
    #[must_use]
    pub fn with_tenant(self, tenant: &str) -> Self {
        Self {
            tenant: tenant.to_owned(),
            ..self
        }
    }

    /// Returns whether `wave` selects the edge.
    #[must_use]
    pub fn is_in(&self, wave: &Wave) -> bool {
        if let Some(tenants) = &wave.tenants {
            return tenants.names.contains(&self.tenant) != tenants.is_inverted;
        }
        self.rank <= wave.rank_max
            && (wave.region.is_empty() || wave.region.eq_ignore_ascii_case(&self.region))
            && (wave.tag.is_empty() || self.tags.contains(&wave.tag))
    }

    /// Returns the index of the first wave that selects the edge.
    #[must_use]
    pub fn first_wave(&self, waves: &Waves) -> Option<usize> {
        waves.waves.iter().position(|wave| self.is_in(wave))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wave_selects_by_rank_region_and_tag() {
        let edge = EdgeLabels::new("edge-1", "EU-West", BTreeSet::from(["canary".to_owned()]));
        let is_in = |region: &str, tag: &str, rank_max| {
            edge.is_in(&Wave {
                region: region.to_owned(),
                tag: tag.to_owned(),
                rank_max,
                tenants: None,
            })
        };
        assert!(is_in("", "", edge.rank) && !is_in("", "", edge.rank - 1));
        assert!(is_in("eu-west", "", u64::MAX) && !is_in("eu", "", u64::MAX));
        assert!(is_in("", "canary", u64::MAX) && !is_in("", "other", u64::MAX));
    }

    /// Nodes and edges of different releases must agree on it.
    #[test]
    fn rank_is_the_start_of_the_blake3_hash() {
        let rank = EdgeLabels::new("", "", BTreeSet::new()).rank;
        assert_eq!(rank, 0xaf13_49b9_f5f9_a1a6);
    }
}
