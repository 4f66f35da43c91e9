//! Compiles a configuration, reusing what did not change since the previous one.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use aws_lc_rs::digest;
use tidegate_edge_core::{
    compile::{Inputs, ObjectRejection, SharedResources},
    node::NodeInfo,
    plan::{ApiKeyHasher, ApiSubscriptions, by_api},
};
use tidegate_model::{ApiObject, ConfigSnapshot, ObjectKind, SubscriptionObject};

use super::{
    api::{CompiledApi, compile_api, compile_unavailable},
    routes::Routes,
    snapshot::{ApiList, BackgroundApis, CompiledSnapshot, ServedApi, Source, position_of},
};

/// A compiled configuration and the objects that were rejected.
#[derive(Debug)]
pub struct Compilation {
    /// The configuration to activate.
    pub snapshot: CompiledSnapshot,
    /// Objects that were omitted or kept at their previous version.
    pub rejected: Vec<ObjectRejection>,
}

/// Cursor over the previous configuration's APIs. Both configurations are sorted by ID, so the next
/// lookup usually hits the next element.
struct ApiCursor<'p> {
    apis: Option<&'p ApiList>,
    next: usize,
}

impl<'p> ApiCursor<'p> {
    fn find(&mut self, object: &Arc<ApiObject>) -> Option<&'p Arc<ServedApi>> {
        let (apis, id) = (self.apis?, object.id.as_str());
        let position = match apis.get(self.next) {
            Some(next) if next.source.is_same_object(object) || next.api.id.as_str() == id => {
                self.next
            }
            _ => position_of(apis, id)?,
        };
        self.next = position + 1;
        apis.get(position)
    }
}

/// Compiles a configuration. The cost is proportional to the changes since `previous`, plus one
/// pass over the objects.
///
/// Omitted without a rejection: stopped APIs, APIs without a plan for this edge's tags, and APIs
/// that are not served over HTTP.
#[must_use]
pub fn compile(
    snapshot: &ConfigSnapshot,
    previous: Option<&CompiledSnapshot>,
    node: &NodeInfo,
) -> Compilation {
    let pepper = snapshot.api_key_pepper.expose();
    let pepper_digest = sha256(pepper);
    let gateways = previous.and_then(|previous| previous.gateways.clone());
    // The hasher of API keys depends on the pepper.
    let previous = previous.filter(|previous| previous.pepper_digest == pepper_digest);
    let mut rejected = Vec::new();
    let shared = SharedResources::read(
        snapshot,
        previous.map(|previous| &previous.shared),
        node,
        &mut rejected,
    );
    let mut apis = compile_apis(snapshot, previous, node, &shared, &mut rejected);
    if !previous.is_some_and(|previous| have_same_ids(&apis, previous.apis())) {
        apis.sort_by(|left, right| left.api.id.cmp(&right.api.id));
    }
    let (background, apis) = (BackgroundApis::of(&apis), ApiList::of(&apis));
    let routes = Routes::reuse_or_build(&apis, previous);
    rejected.extend_from_slice(&routes.conflicts);
    let later = snapshot.shared.rotated_keys.peppers.expose();
    let hasher = match previous {
        Some(previous) if later.is_empty() => Arc::clone(&previous.hasher),
        _ => Arc::new(ApiKeyHasher::new(pepper).with_later(later)),
    };
    let snapshot = CompiledSnapshot {
        epoch: snapshot.epoch,
        revision: snapshot.revision,
        root: snapshot.root,
        environment: snapshot.environment.clone(),
        background,
        apis,
        generation: Arc::default(),
        routes,
        gateways,
        hasher,
        pepper_digest,
        shared,
    };
    Compilation { snapshot, rejected }
}

/// Returns the entries of the APIs in `snapshot` that this edge serves.
pub(super) fn compile_apis(
    snapshot: &ConfigSnapshot,
    previous: Option<&CompiledSnapshot>,
    node: &NodeInfo,
    shared: &SharedResources,
    rejected: &mut Vec<ObjectRejection>,
) -> Vec<Arc<ServedApi>> {
    let mut subscriptions = by_api(&snapshot.subscriptions);
    let mut apis = Vec::with_capacity(snapshot.apis.len());
    let mut cursor = ApiCursor {
        apis: previous.map(CompiledSnapshot::apis),
        next: 0,
    };
    for object in snapshot.apis.iter().filter(|object| object.started) {
        let existing = cursor
            .find(object)
            .filter(|existing| !existing.is_unavailable);
        let sources = subscriptions.remove(object.id.as_str()).unwrap_or_default();
        if let Some(existing) =
            existing.filter(|served| served.is_current(object, &sources, shared))
        {
            apis.push(Arc::clone(existing));
            continue;
        }
        let existing = existing.map(Arc::as_ref);
        let Some(compiled) = compile_object(object, existing, node, shared, rejected) else {
            // Its secret may have an invalid value, which the next rotation corrects.
            if snapshot.shared.secrets.contains_key(object.id.as_str()) {
                apis.extend(unavailable_api(object, previous, node, shared));
            }
            continue;
        };
        let subscriptions = index_subscriptions(sources, existing, rejected);
        apis.push(ServedApi::new(compiled, subscriptions, existing, shared));
    }
    let unavailable = snapshot.shared.unavailable_apis.iter();
    apis.extend(unavailable.filter_map(|object| unavailable_api(object, previous, node, shared)));
    apis
}

/// Whether both lists have the same APIs in the same order. It reads only the entries that differ.
fn have_same_ids(apis: &[Arc<ServedApi>], others: &ApiList) -> bool {
    let mut pairs = apis.iter().zip(others.iter());
    apis.len() == others.len()
        && pairs.all(|(one, other)| Arc::ptr_eq(one, other) || one.api.id == other.api.id)
}

/// Returns the placeholder of an API that lacks a secret, reusing the previous one.
fn unavailable_api(
    object: &Arc<ApiObject>,
    previous: Option<&CompiledSnapshot>,
    node: &NodeInfo,
    shared: &SharedResources,
) -> Option<Arc<ServedApi>> {
    let existing = previous.and_then(|previous| previous.find(object.id.as_str()));
    let is_same =
        |served: &&ServedApi| served.api.is_unavailable && served.source.is_same_object(object);
    let api = match existing.filter(is_same) {
        Some(existing) => Arc::clone(&existing.api),
        None => Arc::new(compile_unavailable(object, node, shared)?),
    };
    let source = Source::new(object, [0; 32], Inputs::default());
    Some(ServedApi::new(
        (api, source),
        Arc::default(),
        existing,
        shared,
    ))
}

/// Compiles one API, reuses it if it is unchanged, or falls back to its last good version.
fn compile_object(
    object: &Arc<ApiObject>,
    existing: Option<&ServedApi>,
    node: &NodeInfo,
    shared: &SharedResources,
    rejected: &mut Vec<ObjectRejection>,
) -> Option<(Arc<CompiledApi>, Source)> {
    let current = existing.filter(|existing| {
        let inputs = &existing.source.inputs;
        shared.is_current(object.id.as_str(), inputs)
    });
    if let Some(existing) = current
        && existing.source.is_same_object(object)
    {
        return Some((Arc::clone(&existing.api), existing.source.clone()));
    }
    let digest = digest_of(object);
    let definition = object.definition.parse();
    let inputs = shared.inputs_of(object, &definition);
    if let Some(existing) = current
        && existing.source.digest == digest
    {
        return Some((
            Arc::clone(&existing.api),
            Source::new(object, digest, inputs),
        ));
    }
    // A compiler panic on one object must not affect the others.
    let previous = existing.map(|existing| &*existing.api);
    let compiled = catch_unwind(AssertUnwindSafe(|| {
        compile_api(object, &definition, node, shared, previous, None)
    }));
    let rejection = match compiled {
        Ok(Ok(Some(api))) => {
            return Some((Arc::new(api), Source::new(object, digest, inputs)));
        }
        Ok(Ok(None)) => return None,
        Ok(Err(rejection)) => ("invalid-definition", rejection.path, rejection.message),
        Err(_panic) => {
            let message = "the compiler failed on this definition".to_owned();
            ("compile-panic", String::new(), message)
        }
    };
    let (code, path, message) = rejection;
    let id = object.id.as_str().to_owned();
    rejected.push(ObjectRejection {
        kind: ObjectKind::Api,
        id,
        code,
        path,
        message,
    });
    existing.map(|existing| (Arc::clone(&existing.api), existing.source.clone()))
}

pub(super) fn index_subscriptions(
    sources: Vec<Arc<SubscriptionObject>>,
    existing: Option<&ServedApi>,
    rejected: &mut Vec<ObjectRejection>,
) -> Arc<ApiSubscriptions> {
    if let Some(existing) = existing
        && existing.subscriptions.is_built_from(&sources)
    {
        return Arc::clone(&existing.subscriptions);
    }
    let (subscriptions, rejections) = ApiSubscriptions::new(sources);
    rejected.extend(rejections.into_iter().map(|rejection| ObjectRejection {
        kind: ObjectKind::Subscription,
        id: rejection.subscription,
        code: "invalid-subscription",
        path: rejection.path,
        message: "expected 64 hexadecimal digits".to_owned(),
    }));
    Arc::new(subscriptions)
}

pub(super) fn digest_of(object: &ApiObject) -> [u8; 32] {
    // Serialising the whole object would parse its definition.
    let ApiObject {
        id,
        environment,
        definition,
        started,
        deployment_number,
        deployed_ms,
        groups,
        owner_group,
        messaging,
    } = object;
    let content = (id, environment, definition.as_str(), groups, owner_group);
    let deployment = (started, deployment_number, deployed_ms, messaging);
    // Serialising a parsed object cannot fail; an empty text would only mean a needless recompile.
    sha256(&serde_json::to_vec(&(content, deployment)).unwrap_or_default())
}

fn sha256(content: &[u8]) -> [u8; 32] {
    let mut hash = [0; 32];
    hash.copy_from_slice(digest::digest(&digest::SHA256, content).as_ref());
    hash
}
