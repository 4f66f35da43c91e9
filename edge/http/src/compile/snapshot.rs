//! One compiled configuration, as workers serve it.

use std::sync::{Arc, Weak};

use tidegate_edge_core::{
    compile::{Inputs, Overlay, SharedResources},
    flow::Flows,
    plan::{ApiKeyHasher, ApiSubscriptions},
};
use tidegate_model::{ApiObject, Epoch, Revision};
use tidegate_policy::ApiInfo;

use super::{api::CompiledApi, routes::Routes};
use crate::routing::Routers;

/// One configuration, ready to serve. Immutable; shared by all workers.
#[derive(Debug)]
pub struct CompiledSnapshot {
    /// Epoch of the view.
    pub epoch: Epoch,
    /// Revision of the view.
    pub revision: Revision,
    /// Signed root of the view.
    pub root: [u8; 32],
    /// Environment of the view.
    pub environment: String,
    pub(super) apis: Box<[ServedApi]>,
    /// The positions of the APIs whose webhooks it can deliver.
    pub(super) push_apis: Box<[usize]>,
    pub(super) routes: Arc<Routes>,
    pub(super) hasher: Arc<ApiKeyHasher>,
    pub(super) pepper_digest: [u8; 32],
    pub(crate) shared: SharedResources,
}

/// An API with the subscriptions to it.
#[derive(Debug)]
pub struct ServedApi {
    /// The compiled API.
    pub api: Arc<CompiledApi>,
    /// Current API metadata for expressions, policies and logs, including fetched and shared
    /// values.
    pub info: Arc<ApiInfo>,
    /// Its accepted subscriptions.
    pub subscriptions: Arc<ApiSubscriptions>,
    pub(super) source: Source,
    pub(super) overlay: Overlay,
}

/// Recognises an unchanged object without keeping its definition in memory.
#[derive(Debug, Clone)]
pub(super) struct Source {
    object: Weak<ApiObject>,
    pub(super) digest: [u8; 32],
    pub(super) inputs: Inputs,
}

impl Source {
    pub(super) fn new(object: &Arc<ApiObject>, digest: [u8; 32], inputs: Inputs) -> Self {
        Self {
            object: Arc::downgrade(object),
            digest,
            inputs,
        }
    }

    /// A weak pointer keeps its allocation reserved, so equal addresses mean the same object.
    pub(super) fn is_same_object(&self, object: &Arc<ApiObject>) -> bool {
        std::ptr::eq(self.object.as_ptr(), Arc::as_ptr(object))
    }
}

impl CompiledSnapshot {
    /// The served APIs, indexed by router target.
    #[must_use]
    pub fn apis(&self) -> &[ServedApi] {
        &self.apis
    }

    /// The routers; their targets are positions in [`CompiledSnapshot::apis`].
    #[must_use]
    pub fn routers(&self) -> &Routers {
        &self.routes.routers
    }

    /// The platform flows, which wrap every API's flows.
    #[must_use]
    pub fn platform(&self) -> &Flows {
        self.shared.platform()
    }

    /// Hashes API keys for look-ups.
    #[must_use]
    pub fn hasher(&self) -> &ApiKeyHasher {
        &self.hasher
    }

    /// Whether an API with this ID is served.
    #[must_use]
    pub fn serves(&self, id: &str) -> bool {
        self.find(id)
            .is_some_and(|served| !served.api.is_unavailable)
    }

    /// The APIs whose webhooks this edge can deliver; none until it has the key for their credentials.
    pub fn push_apis(&self) -> impl Iterator<Item = &ServedApi> {
        let positions = self
            .push_apis
            .iter()
            .filter(|_| self.shared.sealing_key().is_some());
        positions.filter_map(|position| self.apis.get(*position))
    }

    pub(crate) fn position(&self, id: &str) -> Option<usize> {
        position_of(&self.apis, id)
    }

    pub(crate) fn find(&self, id: &str) -> Option<&ServedApi> {
        self.apis.get(self.position(id)?)
    }
}

/// Returns the index of an API in a list sorted by ID.
pub(super) fn position_of(apis: &[ServedApi], id: &str) -> Option<usize> {
    apis.binary_search_by(|served| served.api.id.as_str().cmp(id))
        .ok()
}
