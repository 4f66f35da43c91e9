//! Activation of a verified view: decode, compile, then one atomic swap per data plane.

use std::{
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use tidegate_edge_core::{
    compile::NodeInfo,
    data_plane::{DataPlane, StagedConfig},
    plan::pinned_certificates,
};
use tidegate_model::{
    ApiId, ConfigSnapshot, Epoch, ObjectKind, Revision, Secret, SharedObjects, SubscriptionObject,
    TagSelector,
};
use tidegate_sync::edge::{ObjectRejection, Position};
use tidegate_view::VerifiedView;

use crate::{
    cache::{Quarantine, Quarantined},
    data_planes::DataPlanes,
    node_state::{ActiveViewInfo, NodeState},
    objects::{Fallbacks, Objects},
};

/// Compiles and activates views. Calls are serialised and block until done.
#[derive(Debug)]
pub(crate) struct Activation {
    node: NodeInfo,
    environment: String,
    planes: DataPlanes,
    quarantine: Quarantine,
    work: Mutex<CompileState>,
}

#[derive(Default)]
struct CompileState {
    pepper: Secret<Vec<u8>>,
    property_key: Secret<Vec<u8>>,
    /// Tags of the newest view: the configured tags, restricted by this edge's token.
    tags: TagSelector,
    /// Tags of the active view; the newest view may never have become active.
    active_tags: TagSelector,
    objects: Objects,
    prepared: Option<Prepared>,
}

struct Prepared {
    position: Position,
    tags: TagSelector,
    compiled: Compiled,
    info: ActiveViewInfo,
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

    /// Compiles `snapshot` for every data plane, and returns their rejections.
    fn compile(&mut self, snapshot: &ConfigSnapshot, node: &NodeInfo) -> Vec<ObjectRejection> {
        self.pinned = pinned_certificates(&snapshot.subscriptions).collect();
        self.subscriptions = snapshot.subscriptions.len();
        let staged = self.staged.iter_mut();
        let rejected = staged.flat_map(|staged| staged.compile(snapshot, node));
        let rejections = rejected.map(|rejected| ObjectRejection {
            kind: rejected.kind.as_str().to_owned(),
            id: rejected.id,
            code: rejected.code.to_owned(),
            path: rejected.path,
            message: rejected.message,
            kept_deployment: None,
        });
        rejections.collect()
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

impl fmt::Debug for CompileState {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("CompileState")
            .field("objects", &self.objects)
            .finish_non_exhaustive()
    }
}

impl Activation {
    pub(crate) fn new(
        node: NodeInfo,
        environment: String,
        pepper: Secret<Vec<u8>>,
        planes: DataPlanes,
        quarantine: Quarantine,
    ) -> Self {
        let work = Mutex::new(CompileState {
            pepper,
            ..CompileState::default()
        });
        Self {
            node,
            environment,
            planes,
            quarantine,
            work,
        }
    }

    /// Sets the API-key hash pepper for the next compilation.
    pub(crate) fn set_pepper(&self, pepper: &[u8]) {
        self.work().pepper = Secret::new(pepper.to_vec());
    }

    /// Returns the state shared with the data plane.
    pub(crate) fn data_planes(&self) -> &DataPlanes {
        &self.planes
    }

    /// Returns the subscriptions to an API in the newest view, whether or not the API is served.
    pub(crate) fn subscriptions_of(&self, api: &ApiId) -> Vec<Arc<SubscriptionObject>> {
        self.work().objects.subscriptions_of(api)
    }

    /// Returns this edge with the tags that selected the newest view, and that select plans.
    pub(crate) fn node(&self) -> NodeInfo {
        NodeInfo {
            tags: self.work().tags.clone(),
            ..self.node.clone()
        }
    }

    /// Sets the key of encrypted properties for the next compilation.
    pub(crate) fn set_property_key(&self, key: &[u8]) {
        self.work().property_key = Secret::new(key.to_vec());
    }

    /// Requests served since the start.
    pub(crate) fn requests_total(&self) -> u64 {
        self.planes.iter().map(DataPlane::requests_total).sum()
    }

    /// Decodes and compiles `view`, and returns the rejected objects. The last known good version
    /// of a rejected object stays in use.
    pub(crate) fn prepare(&self, view: &VerifiedView) -> Vec<ObjectRejection> {
        let rejections = self.compile(view, &self.quarantine);
        for rejection in &rejections {
            let ObjectRejection {
                kind,
                id,
                code,
                path,
                message,
                kept_deployment,
            } = rejection;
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
        rejections
    }

    /// Activates `view` as the previous process ran it, with `last_known_good` replacing the
    /// objects that it rejected. Call `prepare` afterwards: those objects may be usable now.
    pub(crate) fn restore(
        &self,
        view: &VerifiedView,
        last_known_good: &[Quarantined],
        state: &NodeState,
    ) {
        let mut quarantine = self.quarantine.clone();
        quarantine.objects.extend_from_slice(last_known_good);
        self.compile(view, &quarantine);
        self.activate(view, state);
    }

    /// Returns the last known good versions that replace objects of `view`, which must be the last
    /// view prepared.
    pub(crate) fn last_known_good(&self, view: &VerifiedView) -> Vec<Quarantined> {
        self.work().objects.last_known_good(view)
    }

    fn compile(&self, view: &VerifiedView, quarantine: &Quarantine) -> Vec<ObjectRejection> {
        let mut work = self.work();
        let node = self.node_for_view(view);
        if work.tags != node.tags {
            // The previous compilation has the plans of other tags, so none of it is reused.
            work.objects = Objects::default();
            work.tags.clone_from(&node.tags);
        }
        let decode_errors = work.objects.update(view, quarantine);
        let mut compiled = Compiled::stage(&self.planes, work.active_tags != node.tags);
        let mut fallbacks = Fallbacks::default();
        let mut rejected = compiled.compile(&self.snapshot(view, &work, &fallbacks), &node);
        work.objects
            .record_rejections(&[&*decode_errors, &*rejected].concat());
        for kinds in FALLBACK_ORDER {
            let is_served = |id: &str| compiled.serves(id);
            if !fallbacks.add(work.objects.fallbacks(view, kinds, is_served)) {
                continue;
            }
            let rejected_again = compiled.compile(&self.snapshot(view, &work, &fallbacks), &node);
            // The live version of an object stays rejected while its fallback runs.
            let (rejected_fallbacks, rejected_others): (Vec<_>, _) = rejected_again
                .into_iter()
                .partition(|one| fallbacks.covers(one));
            rejected.retain(|one| fallbacks.covers(one));
            rejected.extend(rejected_others);
            work.objects.adopt(fallbacks.clone(), &rejected_fallbacks);
            work.objects
                .record_rejections(&[&*decode_errors, &*rejected].concat());
        }
        let mut rejections = [decode_errors, rejected].concat();
        for rejection in &mut rejections {
            rejection.kept_deployment = work.objects.kept_deployment(rejection);
        }
        let position = view.manifest().position();
        let info = ActiveViewInfo {
            view_id: view.manifest().view_id.clone(),
            position,
            apis: work.objects.api_infos(),
            subscriptions: compiled.subscriptions,
            rejected: rejections.len(),
            is_quarantined: self.quarantine.whole_view == Some(view.root()),
        };
        work.prepared = Some(Prepared {
            position,
            tags: node.tags,
            compiled,
            info,
        });
        rejections
    }

    /// Returns this edge's info with the tags that its token allows, as encoded in the view ID.
    fn node_for_view(&self, view: &VerifiedView) -> NodeInfo {
        let tags = tidegate_sync::tags_of_view(&view.manifest().view_id);
        NodeInfo {
            tags: tags.unwrap_or_else(|| self.node.tags.clone()),
            ..self.node.clone()
        }
    }

    /// Activates a prepared view with one swap per data plane; in-flight requests finish on the
    /// view they started with.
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
        state.set_active(prepared.info);
        self.work().active_tags = prepared.tags;
        tracing::info!(
            revision = position.revision,
            epoch = position.epoch,
            "view active"
        );
    }

    /// Builds the full configuration snapshot of a view.
    fn snapshot(
        &self,
        view: &VerifiedView,
        work: &CompileState,
        fallbacks: &Fallbacks,
    ) -> ConfigSnapshot {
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

    fn work(&self) -> MutexGuard<'_, CompileState> {
        self.work.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
