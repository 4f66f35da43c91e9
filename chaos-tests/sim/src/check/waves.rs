//! Reference model of rollouts: the version that each edge must run at each revision.
//!
//! It works from what the operator asked for and from the protocol's definition of a rank. It
//! decodes no waves object, and shares no code with the selection on edges or on the leader.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tidegate_control_distribution::rollouts::{Presence, Rollout, RolloutEdge};
use tidegate_state::Op;
use tidegate_view::{Hash, VerifiedView, object_hash};

use super::model::Model;
use crate::{
    rollouts::{API, Behaviour, CLOSED_SUBSCRIPTION, EdgeProfile, KEPT_SUBSCRIPTION, Release},
    world::Verdict,
};

/// Checks the leader's decisions and the edges' selections.
#[derive(Debug)]
pub(crate) struct WaveModel {
    verdict: Arc<Verdict>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Revision of the first deployment.
    deployed_at: Option<u64>,
    /// Revision at which [`CLOSED_SUBSCRIPTION`] was closed.
    closed_at: Option<u64>,
    /// By the number of their deployment.
    releases: BTreeMap<u64, Release>,
    /// The versions that may run outside waves: the first one, and those that passed all their waves.
    completed: BTreeMap<Hash, Bytes>,
    /// What each proposed waves object stands for, by its hash.
    stages: BTreeMap<Hash, Stage>,
}

/// A release with the waves that have started.
#[derive(Debug)]
struct Stage {
    release: Release,
    /// The highest rank of each wave.
    ranks: Vec<u64>,
}

impl Stage {
    fn includes(&self, edge: &EdgeProfile) -> bool {
        let mut waves = self.release.waves.iter().zip(&self.ranks);
        waves.any(|((region, _), highest)| {
            ["", edge.region].contains(region) && rank(&edge.id) <= *highest
        })
    }
}

impl WaveModel {
    pub(crate) fn new(verdict: Arc<Verdict>) -> Self {
        Self {
            verdict,
            state: Mutex::default(),
        }
    }

    /// Returns true once the API is deployed, which only scenarios with rollouts do.
    pub(crate) fn is_in_use(&self) -> bool {
        self.state.lock().deployed_at.is_some()
    }

    pub(crate) fn deployed(&self, revision: u64, object: &Bytes) {
        let mut state = self.state.lock();
        state.deployed_at = Some(revision);
        state.completed.insert(object_hash(object), object.clone());
    }

    pub(crate) fn planned(&self, deployment: u64, release: Release) {
        self.state.lock().releases.insert(deployment, release);
    }

    pub(crate) fn subscription_closed(&self, revision: u64) {
        self.state.lock().closed_at = Some(revision);
    }

    /// Checks the operations that a leader is about to propose, given the edges that it has listed.
    pub(crate) fn decided(&self, next: &Rollout, ops: &[Op], edges: &[RolloutEdge]) {
        let mut state = self.state.lock();
        let release = state.releases[&next.deployment];
        let ranks: Vec<_> = next.waves.iter().map(|wave| wave.rank_max).collect();
        let (is_good, started) = (release.behaviour == Behaviour::Good, ranks.len());
        match ops.last() {
            Some(Op::PutWaves(op)) => {
                if started > 1 && !is_good {
                    self.violated(format!("{release:?} reaches wave {started}"));
                }
                let stage = Stage { release, ranks };
                self.check_share(&stage, edges);
                state.stages.insert(object_hash(&op.object), stage);
            }
            Some(Op::EndRollout(op)) if op.withdrawn_reason.is_empty() => {
                if started < release.waves.len() || !is_good {
                    self.violated(format!("{release:?} completes in wave {started}"));
                }
                let object = release.object();
                state.completed.insert(object_hash(&object), object);
            }
            _ => {}
        }
    }

    /// Checks that the newest wave has its share of the connected edges, rounded up.
    fn check_share(&self, stage: &Stage, edges: &[RolloutEdge]) {
        let mut waves = stage.release.waves.iter().zip(&stage.ranks);
        let Some(((region, percent), highest)) = waves.next_back() else {
            return self.violated("waves are published before the first one starts".to_owned());
        };
        let known = edges.iter().filter(|edge| {
            edge.presence == Presence::Connected
                && ["", edge.labels.region.as_str()].contains(region)
        });
        let known: BTreeSet<_> = known.map(|edge| rank(&edge.id)).collect();
        let (taken, all) = (known.range(..=highest).count(), known.len());
        if taken != (all * *percent as usize).div_ceil(100) {
            self.violated(format!("a wave of {percent}% has {taken} of {all} edges"));
        }
    }

    /// Checks the view that an edge has selected for itself and runs from now on.
    pub(crate) fn selected(&self, log: &Model, edge: &EdgeProfile, view: &VerifiedView) {
        let state = self.state.lock();
        let revision = view.manifest().position().revision;
        let has_reached = |at: Option<u64>| at.is_some_and(|at| revision >= at);
        if !has_reached(state.deployed_at) {
            return;
        }
        let violated = |what| self.violated(format!("{} {what} at revision {revision}", edge.id));
        let waves = log.hash_at("api-waves", API, revision);
        let stage = waves.and_then(|hash| state.stages.get(&hash));
        let (place, expected) = match stage.filter(|stage| stage.includes(edge)) {
            Some(stage) => ("in a wave", Some(stage.release.object())),
            None => {
                let live = log.hash_at("api", API, revision);
                let completed = live.and_then(|hash| state.completed.get(&hash));
                ("outside the waves", completed.cloned())
            }
        };
        let found = view.get("api", API);
        if found.is_none() || found != expected.as_ref() {
            violated(format!("is {place}, and runs {found:?} for {expected:?}"));
        }
        let has = |id| view.get("subscription", id).is_some();
        if !has(KEPT_SUBSCRIPTION) {
            violated("lacks a subscription".to_owned());
        }
        if has(CLOSED_SUBSCRIPTION) && has_reached(state.closed_at) {
            violated("has a closed subscription".to_owned());
        }
    }

    fn violated(&self, what: String) {
        self.verdict.violated(what);
    }
}

/// The first eight bytes of the BLAKE3 hash of an edge's ID, as a big-endian number.
fn rank(edge_id: &str) -> u64 {
    let hash = blake3::hash(edge_id.as_bytes());
    let bytes = hash.as_bytes().iter().take(8);
    bytes.fold(0, |rank, byte| rank << 8 | u64::from(*byte))
}
