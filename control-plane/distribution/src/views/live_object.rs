//! What the views need to know of a live object, from a change or from the state.

use tidegate_model::ShardingTags;
use tidegate_state::{EnvironmentId, LiveChange, ReadError, TagSet, query};
use tidegate_view::Hash;

/// A live object, with the tags that decide which views it is in.
#[derive(Debug, Clone)]
pub struct LiveObject<'a> {
    pub environment: &'a EnvironmentId,
    pub kind: &'a str,
    pub id: &'a str,
    /// `None` if the object was removed.
    pub object_hash: Option<Hash>,
    pub(super) object_len: u64,
    pub tags: ShardingTags,
    pub plan_tags: Vec<ShardingTags>,
    pub is_everywhere: bool,
}

fn plan_tags(plans: &[TagSet]) -> Vec<ShardingTags> {
    let convert = |plan: &TagSet| ShardingTags::new(plan.tags.clone(), plan.required.clone());
    plans.iter().map(convert).collect()
}

impl<'a> From<&'a LiveChange> for LiveObject<'a> {
    fn from(change: &'a LiveChange) -> Self {
        Self {
            environment: &change.environment,
            kind: &change.kind,
            id: &change.id,
            object_hash: change.object_hash,
            object_len: change.object_len,
            tags: change.tags.iter().cloned().collect(),
            plan_tags: plan_tags(&change.plan_tags),
            is_everywhere: change.is_everywhere,
        }
    }
}

impl<'a> LiveObject<'a> {
    /// Converts a live object read from the state.
    ///
    /// # Errors
    /// Fails if the stored record is malformed.
    pub fn read(
        environment: &'a EnvironmentId,
        found: &'a query::LiveObject,
    ) -> Result<Self, ReadError> {
        let record = &found.record;
        Ok(Self {
            environment,
            kind: &found.kind,
            id: &found.id,
            object_hash: Some(query::hash_of(&record.object_hash)?),
            object_len: record.object_len,
            tags: record.tags.iter().cloned().collect(),
            plan_tags: plan_tags(&record.plan_tags),
            is_everywhere: record.is_everywhere,
        })
    }
}
