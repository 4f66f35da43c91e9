//! Turns the view that an edge holds into the view that it runs during rollouts; see [`crate::waves`].

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use prost::Message as _;
use tidegate_proto::sync::v1::Waves;
use tidegate_view::{Hash, TreeChange, VerifiedView, ViewTree, diff};

use crate::waves::{EdgeLabels, ROLLOUT_KINDS, Subject};

/// Selects the version of each API that an edge runs. After the first view, the cost follows the
/// number of changes and rollouts.
#[derive(Debug, Default)]
pub struct WaveSelector {
    /// The tree of the previous view.
    tree: Option<ViewTree>,
    /// Its waves, by the index in [`ROLLOUT_KINDS`] and the ID.
    waves: BTreeMap<(usize, String), Waves>,
    /// Hashes of the candidates that are never selected.
    excluded: BTreeSet<Hash>,
}

/// What an edge runs.
#[derive(Debug, Clone)]
pub struct Selection {
    /// The view to compile, with the selected candidates in place of their APIs. It is not for the
    /// cache, or for other edges.
    pub view: Arc<VerifiedView>,
    /// The rollouts of the view, whether or not the edge is in a wave.
    pub rollouts: BTreeMap<Subject, Rollout>,
}

/// One rollout, as one edge sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rollout {
    /// Number of the candidate's deployment.
    pub deployment: u64,
    /// Number of waves that have started.
    pub waves: usize,
    /// Hash of the waves object.
    pub waves_hash: Hash,
    /// Hash of the candidate.
    pub candidate_hash: Hash,
    /// Whether a wave includes the edge.
    pub is_in_wave: bool,
    /// Whether the candidate replaces the API: the edge is in a wave, and has not excluded it.
    pub is_selected: bool,
    /// The object kind of the candidate.
    pub candidate_kind: &'static str,
}

impl WaveSelector {
    /// Replaces the hashes of the candidates that are not selected even in a wave.
    pub fn exclude(&mut self, candidates: BTreeSet<Hash>) {
        self.excluded = candidates;
    }

    /// Returns what the edge with `labels` runs of `view`: `view` itself, unless it is in a wave.
    pub fn select(&mut self, view: &Arc<VerifiedView>, labels: &EdgeLabels) -> Selection {
        self.follow(view);
        let mut selection = Selection {
            view: Arc::clone(view),
            rollouts: BTreeMap::new(),
        };
        for ((index, id), waves) in &self.waves {
            let (kind, candidate_kind, waves_kind) = ROLLOUT_KINDS[*index];
            let hash = |kind| Some(view.tree().get(kind, id)?.object_hash);
            let (Some(_), Some(candidate_hash), Some(waves_hash)) =
                (hash(kind.as_str()), hash(candidate_kind), hash(waves_kind))
            else {
                continue;
            };
            let is_in_wave = labels.first_wave(waves).is_some();
            let is_selected = is_in_wave && !self.excluded.contains(&candidate_hash);
            if is_selected {
                Arc::make_mut(&mut selection.view).substitute(kind.as_str(), id, candidate_kind);
            }
            let rollout = Rollout {
                deployment: waves.deployment,
                waves: waves.waves.len(),
                waves_hash,
                candidate_hash,
                is_in_wave,
                is_selected,
                candidate_kind,
            };
            selection.rollouts.insert((kind, id.clone()), rollout);
        }
        selection
    }

    /// Updates the waves to those of `view`.
    fn follow(&mut self, view: &VerifiedView) {
        let Some(before) = self.tree.replace(view.tree().clone()) else {
            return view
                .iter()
                .for_each(|(kind, id, _)| self.read(view, kind, id));
        };
        for change in diff(&before, view.tree()) {
            let (kind, id) = match change {
                TreeChange::Put(leaf) => (leaf.kind, leaf.id),
                TreeChange::Remove { kind, id } => (kind, id),
            };
            self.read(view, &kind, &id);
        }
    }

    /// Reads an object if it holds waves. Those that cannot be decoded count as none, which leaves the old version running.
    fn read(&mut self, view: &VerifiedView, kind: &str, id: &str) {
        let Some(index) = ROLLOUT_KINDS.iter().position(|kinds| kinds.2 == kind) else {
            return;
        };
        let key = (index, id.to_owned());
        match view
            .get(kind, id)
            .and_then(|waves| Waves::decode(waves.as_ref()).ok())
        {
            Some(waves) => self.waves.insert(key, waves),
            None => self.waves.remove(&key),
        };
    }
}
