//! Merkle diff of an offered tree: requests the differing nodes, then the objects, and stages them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use tidegate_proto::sync::v1::{Nodes, ObjectKey, Objects, TreeChild, Want, tree_child};
use tidegate_view::{Child, DiffWalk, Hash, LeafRef, StagedView, VerifiedView, ViewTree};

use super::{
    Alarm, AlarmCode,
    receive::{self, Budget, Complete, Target},
};
use crate::limits::WANT_ITEMS_MAX;

/// A Merkle diff in progress.
#[derive(Debug)]
pub(super) struct Walking {
    pub(super) target: Target,
    /// The edge's tree when the walk began.
    base: ViewTree,
    walk: DiffWalk,
    staged: StagedView,
    budget: Budget,
    requested_paths: BTreeSet<Vec<u8>>,
    requested_objects: BTreeMap<(String, String), Hash>,
    /// Objects still to request; `None` while the tree is being walked.
    needed: Option<Vec<LeafRef>>,
}

/// Result of handling a response.
pub(super) enum DiffStep {
    /// More of the response is to come.
    Waiting(Box<Walking>),
    /// The next request.
    Request(Box<Walking>, Want),
    /// The root matches.
    Complete(Box<Complete>, Want),
}

impl Walking {
    /// Starts a walk from the edge's current tree towards `target`.
    pub(super) fn start(target: Target, base: Option<&VerifiedView>) -> Result<DiffStep, Alarm> {
        let (base, staged) = receive::begin(base);
        Self::towards(target, base, staged)
    }

    /// Retargets to a newer version, keeping what has arrived. The signed root validates the
    /// result.
    pub(super) fn retarget(self: Box<Self>, target: Target) -> Result<DiffStep, Alarm> {
        Self::towards(target, self.base, self.staged)
    }

    fn towards(target: Target, base: ViewTree, staged: StagedView) -> Result<DiffStep, Alarm> {
        let budget = Budget::new(&target.manifest, staged.object_count());
        let walking = Self {
            base,
            walk: staged.walk_to(target.manifest.root),
            target,
            staged,
            budget,
            requested_paths: BTreeSet::new(),
            requested_objects: BTreeMap::new(),
            needed: None,
        };
        Box::new(walking).next()
    }

    /// Handles tree nodes. Each must match the hash in its parent.
    pub(super) fn nodes(mut self: Box<Self>, nodes: Nodes) -> Result<DiffStep, Alarm> {
        for node in nodes.nodes {
            if !self.requested_paths.remove(node.path.as_ref()) {
                return Err(Alarm::new(AlarmCode::Malformed, "unrequested tree node"));
            }
            let children = children_from_wire(node.children)?;
            self.walk
                .accept(&node.path, &children)
                .map_err(|error| Alarm::new(AlarmCode::Diverged, error.to_string()))?;
        }
        self.next()
    }

    /// Handles objects. Each must match the hash in its leaf.
    pub(super) fn objects(mut self: Box<Self>, objects: Objects) -> Result<DiffStep, Alarm> {
        for change in objects.objects {
            let key = (change.kind, change.id);
            let Some(hash) = self.requested_objects.remove(&key) else {
                return Err(Alarm::new(AlarmCode::Malformed, "unrequested object"));
            };
            let (kind, id) = key;
            let Some(object) = change.object else {
                return Err(Alarm::new(AlarmCode::Malformed, "an object without bytes"));
            };
            if *blake3::hash(&object).as_bytes() != hash {
                let detail = format!("{kind} {id} does not match its hash in the tree");
                return Err(Alarm::new(AlarmCode::Diverged, detail));
            }
            self.apply(&kind, &id, Some(object))?;
        }
        self.next()
    }

    fn apply(&mut self, kind: &str, id: &str, object: Option<Bytes>) -> Result<(), Alarm> {
        self.budget.spend(object.as_ref())?;
        Ok(self.staged.apply(kind, id, object)?)
    }

    fn next(mut self: Box<Self>) -> Result<DiffStep, Alarm> {
        if !self.requested_paths.is_empty() || !self.requested_objects.is_empty() {
            return Ok(DiffStep::Waiting(self));
        }
        if self.needed.is_none() {
            let paths: Vec<Vec<u8>> = self.walk.wants().into_iter().take(WANT_ITEMS_MAX).collect();
            if !paths.is_empty() {
                let mut want = self.want();
                want.paths = paths
                    .iter()
                    .map(|path| Bytes::copy_from_slice(path))
                    .collect();
                self.requested_paths = paths.into_iter().collect();
                return Ok(DiffStep::Request(self, want));
            }
            self.finish_tree_walk()?;
        }
        let needed = self.needed.get_or_insert_default();
        let batch = needed.split_off(needed.len().saturating_sub(WANT_ITEMS_MAX));
        if !batch.is_empty() {
            let mut want = self.want();
            for leaf in batch {
                let (kind, id) = (leaf.kind.to_string(), leaf.id.to_string());
                want.objects.push(ObjectKey {
                    kind: kind.clone(),
                    id: id.clone(),
                });
                self.requested_objects.insert((kind, id), leaf.object_hash);
            }
            return Ok(DiffStep::Request(self, want));
        }
        let mut want = self.want();
        want.complete = true;
        let view = self.staged.finish(self.target.manifest)?;
        let complete = Complete::new(view, self.target.signed, &self.base);
        Ok(DiffStep::Complete(Box::new(complete), want))
    }

    fn finish_tree_walk(&mut self) -> Result<(), Alarm> {
        let difference = self.walk.difference();
        for (kind, id) in difference.removals {
            self.apply(&kind, &id, None)?;
        }
        self.needed = Some(difference.puts);
        Ok(())
    }

    fn want(&self) -> Want {
        Want {
            root: Bytes::copy_from_slice(&self.target.manifest.root),
            ..Want::default()
        }
    }
}

fn children_from_wire(children: Vec<TreeChild>) -> Result<[Child; 16], Alarm> {
    let malformed = || Alarm::new(AlarmCode::Malformed, "malformed tree node");
    let hash = |bytes: &Bytes| Hash::try_from(bytes.as_ref()).map_err(|_wrong_length| malformed());
    let children = children
        .into_iter()
        .map(|child| match child.kind {
            Some(tree_child::Kind::Empty(_)) => Ok(Child::Empty),
            Some(tree_child::Kind::Inner(inner)) => Ok(Child::Inner(hash(&inner)?)),
            Some(tree_child::Kind::Leaf(leaf)) => Ok(Child::Leaf(LeafRef {
                object_hash: hash(&leaf.object_hash)?,
                kind: leaf.kind.into(),
                id: leaf.id.into(),
            })),
            None => Err(malformed()),
        })
        .collect::<Result<Vec<_>, Alarm>>()?;
    children.try_into().map_err(|_not_sixteen| malformed())
}
