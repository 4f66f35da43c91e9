//! Turns the [`ProducerTags`] of Kafka APIs on and off as older edges leave and join, and remembers the clusters that edges report.

use std::{sync::Arc, time::Duration};

use serde_json::json;
use tidegate_control_admin_apis::assets::KafkaApis;
use tidegate_control_admin_core::{
    AdminError, Call, PreparedWrite, Store, WriteCall, document_text::to_bytes,
    entitlement::Entitlement, paging,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::{ObjectKind, ProducerTags, SwitchTimes};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{
    ApiId, EnvironmentId, Op, Precondition, ResourceKind, StateReader, derived::DerivedIndex as _,
    level, op::PutSwitchTimes, query,
};
use tokio::time::{Instant, sleep};

use super::{cluster_reports::ClusterReports, older_edges::may_serve_as_older};

const ACTOR: &str = "producer-tags";
const INTERVAL: Duration = Duration::from_secs(2);
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// The time that edges get to reconnect to a node that has started.
const RECONNECT_PERIOD: Duration = Duration::from_secs(30);
/// The most APIs in one write.
const APIS_MAX: usize = 200;

/// A deployed Kafka API.
struct Deployed {
    environment: EnvironmentId,
    id: ApiId,
    entitlement: Entitlement,
    times: SwitchTimes,
    /// That of `times`; 0 if they have never been published.
    revision: u64,
}

/// Keeps the [`SwitchTimes`] of all Kafka APIs up to date, while this node leads.
pub async fn follow_edges(store: Store, edges: Arc<EdgeDirectory>) {
    let started = Instant::now();
    let mut queried = started;
    loop {
        sleep(INTERVAL).await;
        if !store.consensus().status().is_leader {
            continue;
        }
        if let Err(error) = update(&store, &edges, started, &mut queried).await {
            tracing::warn!(
                ?error,
                "cannot update the producer tags and clusters of Kafka APIs; trying again"
            );
        }
    }
}

async fn update(
    store: &Store,
    edges: &EdgeDirectory,
    started: Instant,
    queried: &mut Instant,
) -> Result<(), AdminError> {
    let apis = store.read_unbounded(updatable_apis).await?;
    if apis.is_empty() {
        return Ok(());
    }
    let mut reports = ClusterReports::default();
    if queried.elapsed() >= REPORT_INTERVAL {
        let serves_kafka = |edge: &PeerEdge| apis.iter().any(|it| it.entitlement.includes(edge));
        reports = ClusterReports::collect(edges, serves_kafka).await;
        *queried = Instant::now();
    }
    let select = |it: &PeerEdge| may_serve_as_older(it).then(|| it.clone());
    let all = edges.filter_map_checked(select).await;
    let is_complete = started.elapsed() >= RECONNECT_PERIOD && all.is_some();
    let older = all.unwrap_or_else(|| edges.filter_map_known(select));
    let prepare =
        move |state: &dyn StateReader| update_switch_times(state, &older, is_complete, &reports);
    if !store.read_unbounded(prepare.clone()).await?.ops.is_empty() {
        let call = WriteCall::once(Call::internal(ACTOR, WRITE_TIMEOUT));
        store.write(&call, prepare).await?;
    }
    Ok(())
}

/// Prepares the next write that turns tags off where one of the `older` edges serves. If that list is complete, it also
/// turns them on everywhere else. The write stores what is new in `reports`, and is empty if nothing changes.
pub fn update_switch_times(
    state: &dyn StateReader,
    older: &[PeerEdge],
    is_complete: bool,
    reports: &ClusterReports,
) -> Result<PreparedWrite, AdminError> {
    let mut write = PreparedWrite::default();
    for mut api in updatable_apis(state)? {
        let before = api.times.clone();
        reports.update(&api.environment, &api.id, &mut api.times.clusters);
        let has_older = older.iter().any(|edge| api.entitlement.includes(edge));
        api.times.set_producer_tags(match before.producer_tags {
            ProducerTags::Off if is_complete && !has_older => ProducerTags::Issued,
            ProducerTags::Issued | ProducerTags::Required if has_older => ProducerTags::Off,
            unchanged => unchanged,
        });
        if api.times == before {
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
            object: to_bytes(&json!(api.times))?,
            environment: api.environment,
            api_id: api.id,
        }));
        if write.ops.len() == APIS_MAX {
            break;
        }
    }
    Ok(write)
}

/// Returns each as `ENVIRONMENT/NAME`.
pub fn apis_without_producer_tags(state: &dyn StateReader) -> Result<Vec<String>, AdminError> {
    let mut found = Vec::new();
    for api in deployed_apis(state)? {
        if api.times.producer_tags == ProducerTags::Off
            && let Some(stored) = query::api(state, &api.environment, &api.id)?
        {
            found.push(format!("{}/{}", api.environment, stored.value.name));
        }
    }
    Ok(found)
}

fn updatable_apis(state: &dyn StateReader) -> Result<Vec<Deployed>, AdminError> {
    if query::feature_level(state)? < level::SWITCH_TIMES {
        return Ok(Vec::new());
    }
    deployed_apis(state)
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
                Some(it) => query::object(state, &query::hash_of(&it.value.object_hash)?)?,
                None => None,
            };
            found.push(Deployed {
                environment: EnvironmentId::clone(environment),
                id: ApiId::unchecked(id),
                entitlement: Entitlement::new(environment, api.value),
                times: serde_json::from_slice(&object.unwrap_or_default()).unwrap_or_default(),
                revision: published.map_or(0, |it| it.revision),
            });
        }
    }
    Ok(found)
}
