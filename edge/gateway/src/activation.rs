//! From a verified view to what requests see: decode, compile, then one atomic swap.

use std::{
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use tidegate_edge_core::{
    compile::NodeFacts,
    data_plane::{DataPlane, StagedConfig},
    plan::pinned_certificates,
};
use tidegate_model::{
    ApiId, ConfigSnapshot, Epoch, ObjectKind, Revision, Secret, SharedObjects, SubscriptionObject,
    TagSelector,
};
use tidegate_sync::edge::{Position, PreparedObjectRefusal};
use tidegate_view::VerifiedView;

use crate::{
    cache::{Withheld, Withholding},
    data_planes::DataPlanes,
    node_state::{ActiveFacts, NodeState},
    objects::{Fallbacks, Objects},
};

/// Compiles views and makes them live. One caller at a time; it blocks for as long as it takes.
#[derive(Debug)]
pub(crate) struct Activation {
    node: NodeFacts,
    environment: String,
    planes: DataPlanes,
    withholding: Withholding,
    work: Mutex<Work>,
}

#[derive(Default)]
struct Work {
    pepper: Secret<Vec<u8>>,
    property_key: Secret<Vec<u8>>,
    /// Of the newest view: what the token of this edge has left of those it is configured with.
    tags: TagSelector,
    /// Of the active view: the newest may never have become active.
    active_tags: TagSelector,
    objects: Objects,
    prepared: Option<Prepared>,
}

struct Prepared {
    position: Position,
    tags: TagSelector,
    compiled: Compiled,
    facts: ActiveFacts,
}

/// One configuration, compiled for every protocol.
struct Compiled {
    /// One for each data plane.
    staged: Vec<Box<dyn StagedConfig>>,
    /// Fingerprints of the client certificates of all subscriptions.
    pinned: Vec<[u8; 32]>,
    subscriptions: usize,
}

impl Compiled {
    /// Starts from the active configuration of each data plane.
    fn stage(planes: &DataPlanes, tags_changed: bool) -> Self {
        Self {
            staged: planes
                .iter()
                .map(|plane| plane.stage(tags_changed))
                .collect(),
            pinned: Vec::new(),
            subscriptions: 0,
        }
    }

    /// Compiles `snapshot` for every data plane, and returns what they reject.
    fn compile(
        &mut self,
        snapshot: &ConfigSnapshot,
        node: &NodeFacts,
    ) -> Vec<PreparedObjectRefusal> {
        self.pinned = pinned_certificates(&snapshot.subscriptions).collect();
        self.subscriptions = snapshot.subscriptions.len();
        let staged = self.staged.iter_mut();
        let refused = staged.flat_map(|staged| staged.compile(snapshot, node));
        let refusals = refused.map(|refused| PreparedObjectRefusal {
            kind: refused.kind.as_str().to_owned(),
            id: refused.id,
            code: refused.code.to_owned(),
            path: refused.path,
            message: refused.message,
            kept_deployment: None,
        });
        refusals.collect()
    }

    fn serves(&self, api: &str) -> bool {
        self.staged.iter().any(|staged| staged.serves(api))
    }

    fn activate(self, planes: &DataPlanes) {
        planes.pinned.store(self.pinned);
        for staged in self.staged {
            staged.activate();
        }
    }
}

/// Kinds whose fallbacks are tried together. APIs come last: they may have been rejected only for a missing group.
const FALLBACK_ORDER: [&[ObjectKind]; 2] = [
    &[ObjectKind::SharedPolicyGroup, ObjectKind::Organization],
    &[ObjectKind::Api],
];

impl fmt::Debug for Work {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Work")
            .field("objects", &self.objects)
            .finish_non_exhaustive()
    }
}

impl Activation {
    pub(crate) fn new(
        node: NodeFacts,
        environment: String,
        pepper: Secret<Vec<u8>>,
        planes: DataPlanes,
        withholding: Withholding,
    ) -> Self {
        let work = Mutex::new(Work {
            pepper,
            ..Work::default()
        });
        Self {
            node,
            environment,
            planes,
            withholding,
            work,
        }
    }

    /// Takes the key of API-key hashes for the next compilation.
    pub(crate) fn set_pepper(&self, pepper: &[u8]) {
        self.work().pepper = Secret::new(pepper.to_vec());
    }

    /// Where the active configurations are.
    pub(crate) fn data_planes(&self) -> &DataPlanes {
        &self.planes
    }

    /// The subscriptions to an API that the newest view holds, whether or not it is served.
    pub(crate) fn subscriptions_of(&self, api: &ApiId) -> Vec<Arc<SubscriptionObject>> {
        self.work().objects.subscriptions_of(api)
    }

    /// Returns this edge with the tags that selected the newest view, and that select plans.
    pub(crate) fn node(&self) -> NodeFacts {
        NodeFacts {
            tags: self.work().tags.clone(),
            ..self.node.clone()
        }
    }

    /// Takes the key of encrypted properties for the next compilation.
    pub(crate) fn set_property_key(&self, key: &[u8]) {
        self.work().property_key = Secret::new(key.to_vec());
    }

    /// Requests served since the start.
    pub(crate) fn requests_total(&self) -> u64 {
        self.planes.iter().map(DataPlane::requests_total).sum()
    }

    /// Decodes and compiles `view`, and says what of it cannot be used. The last good version of a
    /// refused object stays in use.
    pub(crate) fn prepare(&self, view: &VerifiedView) -> Vec<PreparedObjectRefusal> {
        let refusals = self.compile(view, &self.withholding);
        for refusal in &refusals {
            let PreparedObjectRefusal {
                kind,
                id,
                code,
                path,
                message,
                kept_deployment,
            } = refusal;
            tracing::warn!(
                kind,
                id,
                code,
                path,
                message,
                kept_deployment,
                "object cannot be used"
            );
        }
        refusals
    }

    /// Runs `view` as the process before did, which had `spares` in the place of objects that it refused. To be prepared after
    /// that: they may be of use now.
    pub(crate) fn recall(&self, view: &VerifiedView, spares: &[Withheld], state: &NodeState) {
        let mut withholding = self.withholding.clone();
        withholding.objects.extend_from_slice(spares);
        self.compile(view, &withholding);
        self.activate(view, state);
    }

    /// What runs in the place of objects of `view`, which was prepared last.
    pub(crate) fn spares(&self, view: &VerifiedView) -> Vec<Withheld> {
        self.work().objects.spares(view)
    }

    fn compile(
        &self,
        view: &VerifiedView,
        withholding: &Withholding,
    ) -> Vec<PreparedObjectRefusal> {
        let mut work = self.work();
        let node = self.node_in(view);
        if work.tags != node.tags {
            // What was compiled has the plans of other tags: none of it is taken over.
            work.objects = Objects::default();
            work.tags.clone_from(&node.tags);
        }
        let undecoded = work.objects.follow(view, withholding);
        let mut compiled = Compiled::stage(&self.planes, work.active_tags != node.tags);
        let mut fallbacks = Fallbacks::default();
        let mut rejected = compiled.compile(&self.snapshot(view, &work, &fallbacks), &node);
        work.objects.settle(&[&*undecoded, &*rejected].concat());
        for kinds in FALLBACK_ORDER {
            let is_served = |id: &str| compiled.serves(id);
            if !fallbacks.add(work.objects.fallbacks(view, kinds, is_served)) {
                continue;
            }
            let again = compiled.compile(&self.snapshot(view, &work, &fallbacks), &node);
            // The live version of an object stays rejected while its fallback runs.
            let (of_fallbacks, of_others): (Vec<_>, _) =
                again.into_iter().partition(|one| fallbacks.covers(one));
            rejected.retain(|one| fallbacks.covers(one));
            rejected.extend(of_others);
            work.objects.adopt(fallbacks.clone(), &of_fallbacks);
            work.objects.settle(&[&*undecoded, &*rejected].concat());
        }
        let mut refusals = [undecoded, rejected].concat();
        for refusal in &mut refusals {
            refusal.kept_deployment = work.objects.kept_deployment(refusal);
        }
        let position = view.manifest().position();
        let facts = ActiveFacts {
            view_id: view.manifest().view_id.clone(),
            position,
            apis: work.objects.api_facts(),
            subscriptions: compiled.subscriptions,
            refused: refusals.len(),
            is_withheld: self.withholding.whole == Some(view.root()),
        };
        work.prepared = Some(Prepared {
            position,
            tags: node.tags,
            compiled,
            facts,
        });
        refusals
    }

    /// This edge with the tags that its token has left it, which the view is named after.
    fn node_in(&self, view: &VerifiedView) -> NodeFacts {
        let tags = tidegate_sync::tags_of_view(&view.manifest().view_id);
        NodeFacts {
            tags: tags.unwrap_or_else(|| self.node.tags.clone()),
            ..self.node.clone()
        }
    }

    /// Makes a prepared view live with one swap; requests in flight end on the one they began with.
    pub(crate) fn activate(&self, view: &VerifiedView, state: &NodeState) {
        let position = view.manifest().position();
        let prepared = self.work().prepared.take();
        let Some(prepared) = prepared.filter(|prepared| prepared.position == position) else {
            tracing::error!(
                revision = position.revision,
                "view to activate is not prepared"
            );
            return;
        };
        prepared.compiled.activate(&self.planes);
        state.set_active(prepared.facts);
        self.work().active_tags = prepared.tags;
        tracing::info!(
            revision = position.revision,
            epoch = position.epoch,
            "view active"
        );
    }

    /// The whole configuration of a view.
    fn snapshot(&self, view: &VerifiedView, work: &Work, fallbacks: &Fallbacks) -> ConfigSnapshot {
        let manifest = view.manifest();
        let mut snapshot = ConfigSnapshot {
            environment: self.environment.clone(),
            epoch: Epoch(manifest.epoch),
            revision: Revision(manifest.revision),
            root: manifest.root,
            apis: Vec::new(),
            subscriptions: Vec::new(),
            shared: SharedObjects {
                property_key: work.property_key.clone(),
                ..SharedObjects::default()
            },
            api_key_pepper: work.pepper.clone(),
        };
        work.objects.add_to(&mut snapshot, fallbacks);
        snapshot
    }

    fn work(&self) -> MutexGuard<'_, Work> {
        self.work.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
