//! Determines which edges receive a deployed object.

use tidegate_model::tags::{ShardingTags, TagSelector, UNTAGGED_ONLY, WILDCARD};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{EnvironmentId, LiveRecord, ReadError, StateReader, op::Deploy, query};

/// The environment and sharding tags of a deployed object.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entitlement {
    environment: EnvironmentId,
    pub tags: ShardingTags,
    pub plan_tags: Vec<ShardingTags>,
    /// Whether every edge of the environment receives the object.
    is_everywhere: bool,
}

impl Entitlement {
    pub fn new(environment: &EnvironmentId, live: LiveRecord) -> Self {
        let plan_tags = live.plan_tags.into_iter();
        Self {
            environment: environment.to_owned(),
            tags: live.tags.into_iter().collect(),
            plan_tags: plan_tags
                .map(|plan| ShardingTags::new(plan.tags, plan.required))
                .collect(),
            is_everywhere: live.is_everywhere,
        }
    }

    /// Returns that of an API once it is deployed.
    pub fn of_deployment(op: &Deploy) -> Self {
        let live = LiveRecord {
            tags: op.tags.clone(),
            plan_tags: op.plan_tags.clone(),
            ..LiveRecord::default()
        };
        Self::new(&op.environment, live)
    }

    /// True if the object is in the view of `edge`.
    pub fn includes(&self, edge: &PeerEdge) -> bool {
        edge.environment == self.environment && self.includes_tags(&edge.tags)
    }

    /// True if the object is in the view of the environment's edges with these sharding tags.
    pub fn includes_tags(&self, tags: &[String]) -> bool {
        TagSelector::parse(tags).is_ok_and(|selector| self.includes_selector(&selector))
    }

    /// Like [`Self::includes_tags`], for tags that are parsed.
    pub fn includes_selector(&self, selector: &TagSelector) -> bool {
        self.is_everywhere || selector.entitles(&self.tags, &self.plan_tags)
    }
}

/// Returns the tags of an edge as its `--tags` would state them.
pub fn written_tags(edge: &PeerEdge) -> Vec<String> {
    let is_admitted = !edge.rejected && !edge.view_id.is_empty();
    let includes_none = edge.tags.iter().all(|tag| tag.starts_with('!'));
    let has_wildcard = is_admitted && includes_none && !edge.untagged_only;
    let wildcard = has_wildcard.then(|| WILDCARD.to_owned());
    let tags = edge.tags.iter().filter(|tag| *tag != UNTAGGED_ONLY);
    wildcard.into_iter().chain(tags.cloned()).collect()
}

/// Returns whether the edge was revoked and has not rejoined.
pub fn is_revoked(state: &dyn StateReader, name: &str) -> Result<bool, ReadError> {
    let identity = query::identity(state, &format!("edge/{name}"))?;
    Ok(identity.is_some_and(|identity| identity.value.revoked_ms.is_some()))
}
