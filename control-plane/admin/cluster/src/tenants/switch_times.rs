//! Tells edges when their tenant has switched Kafka clusters. One that starts later must still protect running clients.

use bytes::Bytes;
use prost::Message as _;
use serde_json::json;
use tidegate_control_admin_core::{
    AdminError, PendingWrite, PreparedWrite, RecordRule, document_text::to_bytes,
};
use tidegate_control_admin_kafka::{ClusterVersions, cluster_versions};
use tidegate_model::{ProducerTags, SwitchTimes};
use tidegate_proto::sync::v1::Waves;
use tidegate_state::{EnvironmentId, Op, StateReader, op::PutSwitchTimes, query};
use tidegate_sync::waves::WAVES_KIND;

/// The write rule that updates [`SwitchTimes`] in the transaction that switches.
pub struct PublishSwitchTimes;

impl RecordRule for PublishSwitchTimes {
    fn record(&self, write: &PendingWrite<'_>) -> Result<PreparedWrite, AdminError> {
        let (state, ops) = (write.state, &write.prepared.ops);
        // No edge runs a candidate before its first wave.
        let effective = ops.iter().filter(|op| match op {
            Op::Deploy(op) => !op.is_candidate,
            Op::DeployAsset(op) => !op.is_candidate,
            _ => false,
        });
        let rollouts: Vec<_> = ops.iter().filter_map(rollout_of).collect();
        // The write may be the one that repairs an API.
        let apis = cluster_versions(state, effective, &rollouts).unwrap_or_else(|error| {
            tracing::warn!(?error, "cannot compare the Kafka clusters of a write");
            Vec::new()
        });
        let mut records = PreparedWrite::default();
        for versions in apis {
            if let Some(object) = new_times(state, ops, &versions, write.txn.time_ms)? {
                records.ops.push(Op::from(PutSwitchTimes {
                    environment: versions.environment,
                    api_id: versions.api,
                    object,
                }));
            }
        }
        Ok(records)
    }
}

/// Returns the API whose rollout an operation advances or ends. A dictionary cannot switch clusters in waves.
fn rollout_of(op: &Op) -> Option<(&EnvironmentId, &str)> {
    match op {
        Op::PutWaves(op) if op.asset_kind == 0 => Some((&op.environment, op.api_id.as_str())),
        Op::EndRollout(op) if op.asset_kind == 0 => Some((&op.environment, op.api_id.as_str())),
        _ => None,
    }
}

/// Returns the object to publish; `None` if it is published already.
fn new_times(
    state: &dyn StateReader,
    ops: &[Op],
    versions: &ClusterVersions,
    now_ms: u64,
) -> Result<Option<Bytes>, AdminError> {
    let (environment, api) = (&versions.environment, versions.api.as_str());
    let read = |kind: &str| -> Result<Bytes, AdminError> {
        let Some(live) = query::live(state, environment, kind, api)? else {
            return Ok(Bytes::new());
        };
        Ok(query::object(state, &query::hash_of(&live.value.object_hash)?)?.unwrap_or_default())
    };
    let waves = Waves::decode(read(WAVES_KIND)?).unwrap_or_default();
    let step = ops
        .iter()
        .find(|op| rollout_of(op) == Some((environment, api)));
    let next_waves = match step {
        Some(Op::PutWaves(op)) => Waves::decode(op.object.clone()).unwrap_or_default(),
        _ => waves.clone(),
    };
    let change = |tenant: Option<&str>| {
        let runs_newest = match step {
            Some(Op::EndRollout(op)) => op.withdrawn_reason.is_empty(),
            _ => is_in(&next_waves, tenant),
        };
        let old = versions.before[usize::from(is_in(&waves, tenant))].as_ref();
        let new = versions.after[usize::from(runs_newest)].as_ref();
        old.zip(new)
    };
    let leaves =
        |tenant: Option<&str>| change(tenant).is_some_and(|(old, new)| new.leaves(old, tenant));
    let moves =
        |tenant: Option<&str>| change(tenant).is_some_and(|(old, new)| new.moves_from(old, tenant));
    let published = read(SwitchTimes::KIND)?;
    let old: SwitchTimes = serde_json::from_slice(&published).unwrap_or_default();
    let all = versions.before.iter().chain(&versions.after).flatten();
    let named: Vec<_> = all.flat_map(|version| version.tenants()).collect();
    let mut new = old.after(named.iter().copied(), moves, now_ms);
    if named.iter().copied().map(Some).chain([None]).any(leaves) {
        new.producer_tags = ProducerTags::Required;
    }
    let object = to_bytes(&json!(new))?;
    Ok((object != published).then_some(object))
}

/// In a switch, only the wave of all edges does not select by tenant.
fn is_in(waves: &Waves, tenant: Option<&str>) -> bool {
    waves.waves.iter().any(|wave| {
        wave.tenants.as_ref().is_none_or(|tenants| {
            tenants
                .names
                .iter()
                .any(|name| Some(name.as_str()) == tenant)
                != tenants.is_inverted
        })
    })
}
