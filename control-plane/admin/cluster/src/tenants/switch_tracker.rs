//! Remembers the Kafka clusters that edges report.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use serde_json::json;
use tidegate_control_admin_core::{
    AdminError, Call, LeaderTask, PreparedWrite, Store, WriteCall, document_text::to_bytes,
    entitlement::Entitlement, paging,
};
use tidegate_control_admin_kafka::KafkaApis;
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::{ObjectKind, SwitchTimes};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{
    ApiId, EnvironmentId, Op, Precondition, ResourceKind, StateReader, derived::DerivedIndex as _,
    op::PutSwitchTimes, query,
};
use tokio::time::{Instant, sleep};

use super::cluster_reports::ClusterReports;

const ACTOR: &str = "producer-tags";
const INTERVAL: Duration = Duration::from_secs(2);
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// The most APIs in one write.
const APIS_MAX: usize = 200;

/// A deployed Kafka API.
struct Deployed {
    environment: EnvironmentId,
    id: ApiId,
    entitlement: Entitlement,
    /// Its published [`SwitchTimes`]; empty if it has none.
    times: Bytes,
    /// That of `times`; 0 if they have never been published.
    revision: u64,
}

/// Keeps the [`SwitchTimes`] of all Kafka APIs up to date.
pub struct SwitchTracker {
    edges: Arc<EdgeDirectory>,
    queried: Instant,
}

impl SwitchTracker {
    pub fn new(edges: Arc<EdgeDirectory>) -> Self {
        let queried = Instant::now();
        Self { edges, queried }
    }
}

impl LeaderTask for SwitchTracker {
    const FAILURE: &'static str = "cannot update the clusters of Kafka APIs; trying again";

    async fn wait(&mut self) {
        sleep(INTERVAL).await;
    }

    async fn round(&mut self, store: &Store) -> Result<(), AdminError> {
        let apis = store.read_unbounded(deployed_apis).await?;
        if apis.is_empty() {
            return Ok(());
        }
        let mut reports = ClusterReports::default();
        if self.queried.elapsed() >= REPORT_INTERVAL {
            let serves_kafka =
                |edge: &PeerEdge| apis.iter().any(|api| api.entitlement.includes(edge));
            reports = ClusterReports::collect(&self.edges, serves_kafka).await;
            self.queried = Instant::now();
        }
        let prepare = move |state: &dyn StateReader| update_switch_times(state, &reports);
        if !store.read_unbounded(prepare.clone()).await?.ops.is_empty() {
            let call = WriteCall::once(Call::internal(ACTOR, WRITE_TIMEOUT));
            store.write(&call, prepare).await?;
        }
        Ok(())
    }
}

/// Prepares the next write that stores what is new in `reports`. It is empty if nothing changes.
///
/// It compares bytes, so it also publishes a record that is missing or is stored in another form.
pub fn update_switch_times(
    state: &dyn StateReader,
    reports: &ClusterReports,
) -> Result<PreparedWrite, AdminError> {
    let mut write = PreparedWrite::default();
    for api in deployed_apis(state)? {
        let mut times: SwitchTimes = serde_json::from_slice(&api.times).unwrap_or_default();
        reports.update(&api.environment, &api.id, &mut times.clusters);
        let object = to_bytes(&json!(times))?;
        if object == api.times {
            continue;
        }
        // A deployment may announce a switch in the meantime.
        write.preconditions.push(Precondition {
            kind: ResourceKind::Live,
            environment: api.environment.clone(),
            id: format!("{}/{}", SwitchTimes::KIND, api.id.as_str()),
            revision: api.revision,
        });
        write.ops.push(Op::from(PutSwitchTimes {
            object,
            environment: api.environment,
            api_id: api.id,
        }));
        if write.ops.len() == APIS_MAX {
            break;
        }
    }
    Ok(write)
}

fn deployed_apis(state: &dyn StateReader) -> Result<Vec<Deployed>, AdminError> {
    let (mut environments, mut found) = (Vec::new(), Vec::new());
    paging::for_each(
        |after| query::environments(state, after, query::PAGE_MAX),
        |stored| environments.push(stored.value.id),
    )?;
    for environment in &environments {
        for id in &KafkaApis::of(state, environment)?.0 {
            let Some(api) = query::live(state, environment, ObjectKind::Api.as_str(), id)? else {
                continue;
            };
            let published = query::live(state, environment, SwitchTimes::KIND, id)?;
            let object = match &published {
                Some(live) => query::object(state, &query::hash_of(&live.value.object_hash)?)?,
                None => None,
            };
            found.push(Deployed {
                environment: EnvironmentId::clone(environment),
                id: id.clone(),
                entitlement: Entitlement::new(environment, api.value),
                times: object.unwrap_or_default(),
                revision: published.map_or(0, |live| live.revision),
            });
        }
    }
    Ok(found)
}
