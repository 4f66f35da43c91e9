//! Counts the traffic of APIs that are being rolled out, for the gates.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use tidegate_analytics::measures;
use tidegate_edge_analytics::measures_of;
use tidegate_edge_core::analytics::{Requests, Rollup};
use tidegate_proto::{
    analytics::v1::Measures,
    report::v1::{RolloutCounts, RolloutReport},
};
use tidegate_sync::selection::Rollout;
use tidegate_telemetry::masking::masker;

use super::recent::{RecentOutcomes, add_outcomes};

/// Maximum number of APIs per report.
const REPORTED_MAX: usize = 100;
/// Maximum number of causes of each kind per rollout.
const CAUSES_MAX: usize = 16;

/// The counts of each rollout in the active view, by API ID.
#[derive(Debug, Default)]
pub(crate) struct RolloutCounters(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    counters: BTreeMap<String, Counter>,
    recent: RecentOutcomes,
}

#[derive(Debug)]
struct Counter {
    rollout: Rollout,
    /// When `rollout` became active.
    since: Instant,
    /// `None` until a flush has only traffic from after `since`, and so always on an edge without analytics.
    measures: Option<Measures>,
    /// The other fields of its report.
    counts: RolloutCounts,
}

impl RolloutCounters {
    /// Sets the rollouts of a view that has just become active. Those that have changed start again.
    pub(crate) fn follow(&self, rollouts: BTreeMap<String, Rollout>) {
        let State { counters, recent } = &mut *self.state();
        let mut earlier = std::mem::take(counters);
        for (id, rollout) in rollouts {
            let counter = match earlier.remove(&id) {
                Some(same) if same.rollout == rollout => same,
                earlier => {
                    let same_version =
                        earlier.filter(|earlier| earlier.rollout.deployment == rollout.deployment);
                    let before = same_version.and_then(|earlier| earlier.counts.before);
                    let before = before.or_else(|| rollout.is_in_wave.then(|| recent.of(&id)));
                    Counter {
                        rollout,
                        since: Instant::now(),
                        measures: None,
                        counts: RolloutCounts {
                            before,
                            ..RolloutCounts::default()
                        },
                    }
                }
            };
            counters.insert(id, counter);
        }
    }

    /// Adds the rollups of one flush, none of which was counted before `start`.
    pub(super) fn add(&self, rollups: &[Rollup], start: Instant) {
        let State { counters, recent } = &mut *self.state();
        let elapsed_ms = u64::try_from(start.elapsed().as_millis()).unwrap_or(0);
        let unmatched = rollups
            .iter()
            .filter(|rollup| rollup.dimensions().api.is_empty());
        let unmatched = unmatched.map(|rollup| rollup.requests.count).sum();
        recent.advance(elapsed_ms, unmatched);
        for counter in counters.values_mut().filter(|it| it.since <= start) {
            counter.measures.get_or_insert_default();
            let outcomes = counter.counts.outcomes.get_or_insert_default();
            outcomes.duration_ms += elapsed_ms;
            outcomes.unmatched += unmatched;
        }
        // Health checks have an endpoint.
        for rollup in rollups
            .iter()
            .filter(|rollup| rollup.dimensions().endpoint.is_empty())
        {
            let api = rollup.dimensions().api;
            let counter = counters.get_mut(api);
            // A version that may be rolled back is no measure for the next one.
            if counter
                .as_ref()
                .is_none_or(|counter| !counter.rollout.is_in_wave)
            {
                recent.add(api, &rollup.requests);
            }
            if let Some(Counter {
                measures: Some(total),
                counts,
                ..
            }) = counter
            {
                measures::add(total, &measures_of(rollup));
                add_outcomes(counts.outcomes.get_or_insert_default(), &rollup.requests);
                let Requests {
                    errors,
                    rejected,
                    client_errors,
                    abandoned,
                    ..
                } = rollup.requests;
                add_cause(&mut counts.failure_causes, rollup, errors);
                add_cause(
                    &mut counts.other_causes,
                    rollup,
                    rejected + client_errors + abandoned,
                );
            }
        }
    }

    /// Returns the counts of those APIs that have some.
    pub(crate) fn report(&self, api_ids: &[String]) -> RolloutReport {
        let state = self.state();
        let rollouts = api_ids.iter().take(REPORTED_MAX).filter_map(|api_id| {
            let counter = state.counters.get(api_id)?;
            Some(RolloutCounts {
                api_id: api_id.clone(),
                deployment: counter.rollout.deployment,
                waves: u32::try_from(counter.rollout.waves).unwrap_or(u32::MAX),
                is_in_wave: counter.rollout.is_in_wave,
                measures: Some(counter.measures.clone()?),
                ..counter.counts.clone()
            })
        });
        RolloutReport {
            rollouts: rollouts.collect(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn add_cause(causes: &mut HashMap<String, u64>, rollup: &Rollup, count: u64) {
    if count == 0 {
        return;
    }
    let of = rollup.dimensions();
    let mut cause = match of.error_key {
        "" => format!("status {}", of.status),
        key => key.to_owned(),
    };
    // A policy may compute an error key from a secret.
    if let Some(masker) = masker() {
        masker.mask_in_place(&mut cause);
    }
    if causes.len() < CAUSES_MAX || causes.contains_key(&cause) {
        *causes.entry(cause).or_default() += count;
    }
}
