//! One configuration, compiled for every protocol.

use std::collections::HashSet;

use tidegate_edge_core::{
    compile::ObjectRejection, data_plane::StagedConfig, node::NodeInfo, plan::pinned_certificates,
};
use tidegate_model::{ConfigSnapshot, ObjectKind};
use tidegate_sync::edge;

use crate::data_planes::DataPlanes;

/// The staged configurations of all data planes.
pub(super) struct Compiled {
    /// One for each data plane.
    staged: Vec<Box<dyn StagedConfig>>,
    /// Fingerprints of the client certificates of all subscriptions.
    pinned: Vec<[u8; 32]>,
    pub(super) subscriptions: usize,
    /// IDs of the APIs that lack a secret and have no other version.
    unavailable: HashSet<String>,
}

impl Compiled {
    /// Starts from the active configuration of each data plane.
    pub(super) fn stage(planes: &DataPlanes, tags_changed: bool) -> Self {
        Self {
            staged: planes
                .iter()
                .map(|plane| plane.stage(tags_changed))
                .collect(),
            pinned: Vec::new(),
            subscriptions: 0,
            unavailable: HashSet::new(),
        }
    }

    /// Compiles `snapshot` for every data plane, and returns their rejections.
    pub(super) fn compile(
        &mut self,
        snapshot: &ConfigSnapshot,
        node: &NodeInfo,
    ) -> Vec<ObjectRejection> {
        self.pinned = pinned_certificates(&snapshot.subscriptions).collect();
        self.subscriptions = snapshot.subscriptions.len();
        let unavailable = snapshot.shared.unavailable_apis.iter();
        self.unavailable = unavailable.map(|api| api.id.to_string()).collect();
        let staged = self.staged.iter_mut();
        staged
            .flat_map(|staged| staged.compile(snapshot, node))
            .collect()
    }

    /// Whether `rejection` is of an API that is left out for lack of a secret.
    pub(super) fn is_unavailable(&self, rejection: &edge::ObjectRejection) -> bool {
        rejection.kind == ObjectKind::Api.as_str() && self.unavailable.contains(&rejection.id)
    }

    pub(super) fn serves(&self, api: &str) -> bool {
        self.staged.iter().any(|staged| staged.serves(api))
    }

    pub(super) fn activate(self, planes: &DataPlanes) {
        planes.pinned.store(self.pinned);
        for staged in self.staged {
            staged.activate();
        }
    }
}
