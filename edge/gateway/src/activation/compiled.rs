//! One configuration, compiled for every protocol.

use tidegate_edge_core::{
    compile::{NodeInfo, ObjectRejection},
    data_plane::StagedConfig,
    plan::pinned_certificates,
};
use tidegate_model::ConfigSnapshot;

use crate::data_planes::DataPlanes;

/// The staged configurations of all data planes.
pub(super) struct Compiled {
    /// One for each data plane.
    staged: Vec<Box<dyn StagedConfig>>,
    /// Fingerprints of the client certificates of all subscriptions.
    pinned: Vec<[u8; 32]>,
    pub(super) subscriptions: usize,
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
        let staged = self.staged.iter_mut();
        staged
            .flat_map(|staged| staged.compile(snapshot, node))
            .collect()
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
