//! The traffic of a rollout on both versions. Edges count it while the rollout runs, and the leader stores it at the end.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tidegate_model::Kind;
use tidegate_proto::analytics::v1::Measures;
use tidegate_state::{
    Collection as _, Documents, EnvironmentId, Op, ReadError, RolloutSubject, StateReader, Table,
};
use tidegate_wire::analytics::{kafka::KafkaRequest, measures};

use super::{Rollout, RolloutEdge, record::owned_document};

/// By `KIND/ID` of the subject, which owns them. They are apart from the rollout, whose revision is that of its end.
const FIGURES: Documents<'static> = Documents::new(Kind::RolloutFigures.name());

/// The traffic since the start of the current wave.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Figures {
    /// Number of the deployment with the new version.
    deployment: u64,
    pub total: Versions<Traffic>,
    pub regions: BTreeMap<String, Versions<Traffic>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Versions<T> {
    pub new: T,
    pub old: T,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Traffic {
    pub requests: u64,
    pub errors: u64,
    pub p99_ms: Option<f64>,
}

impl Figures {
    /// Adds up what the edges have reported.
    pub fn of(rollout: &Rollout, edges: &[RolloutEdge]) -> Self {
        let waves = rollout.started_waves();
        let (mut total, mut regions) = (Versions::<Measures>::default(), BTreeMap::new());
        for edge in edges {
            let Some(counted) = judged(edge) else {
                continue;
            };
            let region = regions.entry(edge.labels.region.clone()).or_default();
            for Versions { new, old } in [&mut total, region] {
                measures::add(
                    if edge.wave(&waves).is_some() {
                        new
                    } else {
                        old
                    },
                    &counted,
                );
            }
        }
        let traffic = |sum: &Measures| Traffic {
            requests: sum.requests,
            errors: sum.errors,
            p99_ms: measures::percentile(sum, 99).map(|micros| micros / 1000.0),
        };
        let both = |sums: &Versions<Measures>| Versions {
            new: traffic(&sums.new),
            old: traffic(&sums.old),
        };
        Self {
            deployment: rollout.deployment,
            total: both(&total),
            regions: regions
                .into_iter()
                .map(|(name, sums)| (name, both(&sums)))
                .collect(),
        }
    }

    /// Reads the last figures of a finished rollout. They are empty if none were stored.
    ///
    /// # Errors
    /// When the state cannot be read.
    pub fn read(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        subject: &RolloutSubject,
        rollout: &Rollout,
    ) -> Result<Self, ReadError> {
        let stored = FIGURES.get(state, environment, &id(subject))?;
        let stored = stored.map(|stored| serde_json::from_slice::<Self>(&stored.value.document));
        let stored = stored.transpose().map_err(|error| {
            ReadError::corrupt(
                Table::Resource,
                format!("the figures of a rollout: {error}"),
            )
        })?;
        Ok(stored
            .filter(|stored| stored.deployment == rollout.deployment)
            .unwrap_or_default())
    }

    /// Returns the operation that stores them.
    pub fn put_op(&self, environment: &EnvironmentId, subject: &RolloutSubject) -> Op {
        FIGURES.put_op(
            environment,
            owned_document(environment, subject, id(subject), self),
        )
    }
}

/// Returns the measures of an edge, whose requests include the produce and fetch requests that the gates judge.
fn judged(edge: &RolloutEdge) -> Option<Measures> {
    let mut all = edge.measures()?.clone();
    let kafka = edge
        .traffic
        .as_ref()?
        .outcomes
        .and_then(|counts| counts.kafka);
    for own in KafkaRequest::ALL.map(|kind| kind.of(kafka)) {
        all.requests = all.requests.saturating_add(own.requests);
        all.errors = all.errors.saturating_add(own.errors);
    }
    Some(all)
}

fn id(subject: &RolloutSubject) -> String {
    format!("{}/{}", subject.kind(), subject.id)
}
