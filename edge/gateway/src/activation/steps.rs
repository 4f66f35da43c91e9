//! Prepares and activates views, and compiles the newest one again when a secret changes.

use std::{
    collections::HashSet,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tidegate_edge_core::{
    compile::{ApiRejection, NodeInfo},
    data_plane::DataPlane,
};
use tidegate_model::{
    ApiId, ApiObject, ConfigSnapshot, Epoch, ObjectKind, Revision, SECRET_PENDING, Secret,
    SharedObjects, SubscriptionObject, TagSelector,
};
use tidegate_secret::ApiSecrets;
use tidegate_sync::edge::{ObjectRejection, Position};
use tidegate_view::VerifiedView;
use tokio::sync::watch;

use super::compiled::Compiled;
use crate::{
    cache::{Quarantine, Quarantined},
    data_planes::DataPlanes,
    node_state::{ActiveViewInfo, NodeState},
    objects::{Fallbacks, Objects},
    secrets::{Binder, Secrets},
};

/// How long a compilation waits for the first read of a new secret. Usually the API is then activated with its view;
/// otherwise all other APIs are, and it follows.
const SECRET_WAIT: Duration = Duration::from_millis(200);

/// The rejections of the view that was compiled last.
pub(crate) type Rejections = Option<(Position, Vec<ObjectRejection>)>;

/// Why a view is compiled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// The process starts with it in its cache.
    Start,
    /// It has just arrived.
    Update,
    /// A secret has changed.
    Rotation,
}

/// Compiles and activates views. Calls are serialised and block until done.
#[derive(Debug)]
pub(crate) struct Activation {
    node: NodeInfo,
    environment: String,
    planes: DataPlanes,
    quarantine: Quarantine,
    secrets: Secrets,
    rejections: watch::Sender<Rejections>,
    work: Mutex<CompileState>,
}

struct CompileState {
    pepper: Secret<Vec<u8>>,
    property_key: Secret<Vec<u8>>,
    /// Tags of the newest view: the configured tags, restricted by this edge's token.
    tags: TagSelector,
    /// Tags of the active view; the newest view may never have become active.
    active_tags: TagSelector,
    /// The newest view.
    view: Option<Arc<VerifiedView>>,
    objects: Objects,
    binder: Binder,
    prepared: Option<Prepared>,
}

struct Prepared {
    position: Position,
    tags: TagSelector,
    compiled: Compiled,
    info: ActiveViewInfo,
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
        secrets: Secrets,
    ) -> Self {
        let work = Mutex::new(CompileState {
            pepper,
            property_key: Secret::default(),
            tags: TagSelector::default(),
            active_tags: TagSelector::default(),
            view: None,
            objects: Objects::default(),
            binder: Binder::new(secrets.clone()),
            prepared: None,
        });
        Self {
            node,
            environment,
            planes,
            quarantine,
            secrets,
            rejections: watch::Sender::new(None),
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

    pub(crate) fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Returns a receiver of the rejections of each compilation.
    pub(crate) fn rejections(&self) -> watch::Receiver<Rejections> {
        self.rejections.subscribe()
    }

    /// Returns the secrets of a draft, with the access rules of a deployment. Blocks for at most `wait`.
    pub(crate) fn secrets_of_draft(
        &self,
        draft: &Arc<ApiObject>,
        wait: Duration,
    ) -> Result<Option<Arc<ApiSecrets>>, ApiRejection> {
        let snapshot = {
            let work = self.work();
            let view = work.view.as_ref();
            view.map(|view| self.snapshot(view, &work, &Fallbacks::default()))
        };
        let Some(mut snapshot) = snapshot else {
            return Ok(None);
        };
        snapshot.apis = vec![Arc::clone(draft)];
        let mut binder = Binder::new(self.secrets.clone());
        binder.begin(Some(wait));
        match binder
            .bind(&mut snapshot, &Objects::default(), &self.node())
            .pop()
        {
            Some(rejected) => Err(ApiRejection {
                path: rejected.path,
                message: rejected.message,
            }),
            None => Ok(snapshot.shared.secrets.remove(draft.id.as_str())),
        }
    }

    /// Decodes and compiles `view`, and returns the rejected objects. The last known good version
    /// of a rejected object stays in use.
    pub(crate) fn prepare(
        &self,
        view: &Arc<VerifiedView>,
        trigger: Trigger,
    ) -> Vec<ObjectRejection> {
        let mut work = self.work();
        let rejections = self.compile(&mut work, view, &self.quarantine, trigger);
        rejections.iter().for_each(log);
        let position = view.manifest().position();
        self.rejections
            .send_replace(Some((position, rejections.clone())));
        rejections
    }

    /// Compiles the newest view with the current secrets, and activates it unless it still waits for its activation.
    pub(crate) fn recompile(&self, state: &NodeState) {
        let mut work = self.work();
        let Some(view) = work.view.clone() else {
            return;
        };
        let is_active = work.prepared.is_none();
        let rejections = self.compile(&mut work, &view, &self.quarantine, Trigger::Rotation);
        if let Some(prepared) = work.prepared.take_if(|_| is_active) {
            self.swap(&mut work, prepared, state);
        }
        let position = view.manifest().position();
        let before = self
            .rejections
            .send_replace(Some((position, rejections.clone())));
        let before = before.iter().flat_map(|(_, before)| before);
        let before: HashSet<_> = before.map(|one| (&one.id, &one.message)).collect();
        let new = rejections
            .iter()
            .filter(|one| !before.contains(&(&one.id, &one.message)));
        new.for_each(log);
    }

    /// Activates `view` as the previous process ran it, with `last_known_good` replacing the
    /// objects that it rejected. Call `prepare` afterwards: those objects may be usable now.
    pub(crate) fn restore(
        &self,
        view: &Arc<VerifiedView>,
        last_known_good: &[Quarantined],
        state: &NodeState,
    ) {
        let mut quarantine = self.quarantine.clone();
        quarantine.objects.extend_from_slice(last_known_good);
        self.compile(&mut self.work(), view, &quarantine, Trigger::Start);
        self.activate(view, state);
    }

    /// Returns the last known good versions that replace objects of the newest view.
    pub(crate) fn last_known_good(&self) -> Option<Vec<Quarantined>> {
        let work = self.work();
        Some(work.objects.last_known_good(work.view.as_ref()?))
    }

    fn compile(
        &self,
        work: &mut CompileState,
        view: &Arc<VerifiedView>,
        quarantine: &Quarantine,
        trigger: Trigger,
    ) -> Vec<ObjectRejection> {
        let node = self.node_for_view(view);
        if work.tags != node.tags {
            // The previous compilation has the plans of other tags, so none of it is reused.
            work.objects = Objects::default();
            work.tags.clone_from(&node.tags);
        }
        let decode_errors = work.objects.update(view, quarantine);
        let mut compiled = Compiled::stage(&self.planes, work.active_tags != node.tags);
        let mut fallbacks = Fallbacks::default();
        work.objects.is_from_cache = trigger == Trigger::Start;
        work.binder
            .begin((trigger != Trigger::Rotation).then_some(SECRET_WAIT));
        let mut rejected = self.compile_with(work, view, &fallbacks, &mut compiled, &node);
        work.objects
            .record_rejections(&[&*decode_errors, &*rejected].concat());
        for kinds in FALLBACK_ORDER {
            let is_served = |id: &str| compiled.serves(id);
            if !fallbacks.add(work.objects.fallbacks(view, kinds, &rejected, is_served)) {
                continue;
            }
            let rejected_again = self.compile_with(work, view, &fallbacks, &mut compiled, &node);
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
        work.binder.end();
        work.view = Some(Arc::clone(view));
        let mut rejections = [decode_errors, rejected].concat();
        for rejection in &mut rejections {
            let kept = work.objects.kept_deployment(view, rejection);
            rejection.kept_deployment = kept.filter(|_| !compiled.is_unavailable(rejection));
        }
        let position = view.manifest().position();
        let info = ActiveViewInfo {
            view_id: view.manifest().view_id.clone(),
            position,
            apis: work.objects.api_infos(),
            subscriptions: compiled.subscriptions,
            rejected: rejections.len(),
            has_pending_secrets: rejections.iter().any(|one| one.code == SECRET_PENDING),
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

    /// Binds the secrets of the view with `fallbacks` in it, and compiles it.
    fn compile_with(
        &self,
        work: &mut CompileState,
        view: &VerifiedView,
        fallbacks: &Fallbacks,
        compiled: &mut Compiled,
        node: &NodeInfo,
    ) -> Vec<ObjectRejection> {
        let mut snapshot = self.snapshot(view, work, fallbacks);
        let mut rejected = work.binder.bind(&mut snapshot, &work.objects, node);
        rejected.extend(compiled.compile(&snapshot, node));
        let rejections = rejected.into_iter().map(|rejected| ObjectRejection {
            kind: rejected.kind.as_str().to_owned(),
            id: rejected.id,
            code: rejected.code.to_owned(),
            path: rejected.path,
            message: rejected.message,
            kept_deployment: None,
        });
        rejections.collect()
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
        let mut work = self.work();
        let prepared = work.prepared.take();
        let Some(prepared) = prepared.filter(|prepared| prepared.position == position) else {
            tracing::error!(
                revision = position.revision,
                "view to activate is not prepared"
            );
            return;
        };
        self.swap(&mut work, prepared, state);
        tracing::info!(
            revision = position.revision,
            epoch = position.epoch,
            "view active"
        );
    }

    fn swap(&self, work: &mut CompileState, prepared: Prepared, state: &NodeState) {
        prepared.compiled.activate(&self.planes);
        state.set_active(prepared.info);
        work.active_tags = prepared.tags;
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

fn log(rejection: &ObjectRejection) {
    let ObjectRejection {
        kind,
        id,
        code,
        path,
        message,
        kept_deployment,
    } = rejection;
    if code != SECRET_PENDING {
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
}
