//! Compiles a configuration, reusing what did not change since the previous one.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use aws_lc_rs::digest;
use tidegate_edge_core::{
    compile::{NodeFacts, ObjectRefusal, Overlay, Shared},
    plan::{ApiKeyHasher, ApiSubscriptions, by_api},
};
use tidegate_model::{ApiObject, ConfigSnapshot, ObjectKind, SubscriptionObject};
use tidegate_policy::ApiFacts;

use super::{
    api::{CompiledApi, compile_api},
    routes::Routes,
    snapshot::{CompiledSnapshot, ServedApi, Source, position_of},
};

/// A configuration ready to serve, and what of it could not be used.
#[derive(Debug)]
pub struct Compilation {
    /// What to make active.
    pub snapshot: CompiledSnapshot,
    /// Objects left out or kept at their version before.
    pub refused: Vec<ObjectRefusal>,
}

/// Walks over the APIs of a configuration beside the objects of the next one. Both are sorted by id, so that an API is
/// usually found behind the one before it.
struct Beside<'p> {
    apis: &'p [ServedApi],
    next: usize,
}

impl<'p> Beside<'p> {
    fn find(&mut self, object: &Arc<ApiObject>) -> Option<&'p ServedApi> {
        let id = object.id.as_str();
        let position = match self.apis.get(self.next) {
            Some(next) if next.source.is_same_object(object) || next.api.id.as_str() == id => {
                self.next
            }
            _ => position_of(self.apis, id)?,
        };
        self.next = position + 1;
        self.apis.get(position)
    }
}

/// Compiles a configuration. Costs what changed against `previous`, plus a walk over the objects.
///
/// Left out without a refusal: stopped APIs, APIs without a plan for this edge's tags, and APIs that
/// are not served over HTTP.
#[must_use]
pub fn compile(
    snapshot: &ConfigSnapshot,
    previous: Option<&CompiledSnapshot>,
    node: &NodeFacts,
) -> Compilation {
    let mut refused = Vec::new();
    let shared = Shared::read(
        snapshot,
        previous.map(|previous| &previous.shared),
        node,
        &mut refused,
    );
    let mut subscriptions = by_api(&snapshot.subscriptions);
    let mut apis = Vec::with_capacity(snapshot.apis.len());
    let mut served_before = Beside {
        apis: previous.map(CompiledSnapshot::apis).unwrap_or_default(),
        next: 0,
    };
    for object in snapshot.apis.iter().filter(|object| object.started) {
        let known = served_before.find(object);
        let Some((api, source)) = compile_object(object, known, node, &shared, &mut refused) else {
            continue;
        };
        let sources = subscriptions.remove(object.id.as_str()).unwrap_or_default();
        let subscriptions = index_subscriptions(sources, known, &mut refused);
        let (facts, overlay) = facts_of(&api, known, &shared);
        apis.push(ServedApi {
            api,
            facts,
            subscriptions,
            source,
            overlay,
        });
    }
    apis.sort_by(|left, right| left.api.id.cmp(&right.api.id));
    let routes = Routes::of(&apis, previous);
    refused.extend_from_slice(&routes.conflicts);
    let pepper = snapshot.api_key_pepper.expose();
    let pepper_digest = sha256(pepper);
    let hasher = match previous {
        Some(previous) if previous.pepper_digest == pepper_digest => Arc::clone(&previous.hasher),
        Some(_) | None => Arc::new(ApiKeyHasher::new(pepper)),
    };
    let snapshot = CompiledSnapshot {
        epoch: snapshot.epoch,
        revision: snapshot.revision,
        root: snapshot.root,
        environment: snapshot.environment.clone(),
        apis: apis.into(),
        routes,
        hasher,
        pepper_digest,
        shared,
    };
    Compilation { snapshot, refused }
}

/// Compiles one API, takes it over if it is unchanged, or falls back to its last good version.
fn compile_object(
    object: &Arc<ApiObject>,
    known: Option<&ServedApi>,
    node: &NodeFacts,
    shared: &Shared,
    refused: &mut Vec<ObjectRefusal>,
) -> Option<(Arc<CompiledApi>, Source)> {
    let current = known.filter(|known| {
        let inputs = &known.source.inputs;
        shared.is_current(object.id.as_str(), inputs)
    });
    if let Some(known) = current
        && known.source.is_same_object(object)
    {
        return Some((Arc::clone(&known.api), known.source.clone()));
    }
    let digest = digest_of(object);
    let definition = object.definition.parse();
    let inputs = shared.inputs_of(object, &definition);
    if let Some(known) = current
        && known.source.digest == digest
    {
        return Some((Arc::clone(&known.api), Source::new(object, digest, inputs)));
    }
    // One broken object must not take the others down, whatever part of the compiler gives in.
    let previous = known.map(|known| &*known.api);
    let compiled = catch_unwind(AssertUnwindSafe(|| {
        compile_api(object, &definition, node, shared, previous, None)
    }));
    let refusal = match compiled {
        Ok(Ok(Some(api))) => {
            return Some((Arc::new(api), Source::new(object, digest, inputs)));
        }
        Ok(Ok(None)) => return None,
        Ok(Err(refusal)) => ("invalid-definition", refusal.path, refusal.message),
        Err(_panic) => {
            let message = "the compiler failed on this definition".to_owned();
            ("compile-panic", String::new(), message)
        }
    };
    let (code, path, message) = refusal;
    let id = object.id.as_str().to_owned();
    refused.push(ObjectRefusal {
        kind: ObjectKind::Api,
        id,
        code,
        path,
        message,
    });
    known.map(|known| (Arc::clone(&known.api), known.source.clone()))
}

/// The facts of an API as they are now, the same ones while nothing changed.
pub(super) fn facts_of(
    api: &Arc<CompiledApi>,
    known: Option<&ServedApi>,
    shared: &Shared,
) -> (Arc<ApiFacts>, Overlay) {
    let overlay = shared.overlay_of(api.id.as_str());
    match known {
        Some(known) if Arc::ptr_eq(&known.api, api) && known.overlay.is_same(&overlay) => {
            (Arc::clone(&known.facts), overlay)
        }
        Some(_) | None => (overlay.over(&api.facts, &api.stale_properties), overlay),
    }
}

pub(super) fn index_subscriptions(
    sources: Vec<Arc<SubscriptionObject>>,
    known: Option<&ServedApi>,
    refused: &mut Vec<ObjectRefusal>,
) -> Arc<ApiSubscriptions> {
    if let Some(known) = known
        && known.subscriptions.is_made_from(&sources)
    {
        return Arc::clone(&known.subscriptions);
    }
    let (subscriptions, refusals) = ApiSubscriptions::new(sources);
    refused.extend(refusals.into_iter().map(|refusal| ObjectRefusal {
        kind: ObjectKind::Subscription,
        id: refusal.subscription,
        code: "invalid-subscription",
        path: refusal.path,
        message: "expected 64 hexadecimal digits".to_owned(),
    }));
    Arc::new(subscriptions)
}

pub(super) fn digest_of(object: &ApiObject) -> [u8; 32] {
    // Serialising a parsed object cannot fail; an empty text would only mean a needless recompile.
    sha256(&serde_json::to_vec(object).unwrap_or_default())
}

fn sha256(content: &[u8]) -> [u8; 32] {
    let mut hash = [0; 32];
    hash.copy_from_slice(digest::digest(&digest::SHA256, content).as_ref());
    hash
}
