//! Starts a one-node cluster in a new epoch: the steps that `recover` and `restore` share.

use std::{
    io::{self, Write as _},
    time::Duration,
};

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use tidegate_consensus::{Consensus, Member};
use tidegate_control_auth::keys::{keysets, missing};
use tidegate_state::{
    NodeRecord, Op, Reply, StateReader, Txn, level,
    op::{PutCluster, PutKeyset, PutNode},
    query,
};
use tidegate_telemetry::clock::now_ms;

use super::beginning::Beginning;
use crate::{
    config::Config,
    node::NodeFile,
    ports::Addresses,
    startup::{self, Trust},
};

/// Time the node has to elect itself and apply its log.
const LEAD_TIMEOUT: Duration = Duration::from_secs(600);

/// Refuses data that a newer release has written.
pub(super) fn check_level(needed: u32) -> anyhow::Result<()> {
    ensure!(
        needed <= level::SUPPORTED,
        "the data needs feature level {needed}, this release has {}: use a newer release",
        level::SUPPORTED
    );
    Ok(())
}

/// What this node has of its cluster, from its files.
pub(super) struct Own {
    pub(super) cluster_id: String,
    pub(super) trust: Trust,
}

impl Own {
    pub(super) async fn of(config: &Config) -> anyhow::Result<Self> {
        let cluster_id = startup::cluster_id(config)?;
        let trust = startup::trust(config, &cluster_id, &addresses(config)).await?;
        Ok(Self { cluster_id, trust })
    }
}

/// What a recovered cluster is.
pub(super) struct Founded {
    cluster_id: String,
    epoch: u64,
    revision: u64,
    left_behind: Vec<u64>,
}

pub(super) fn say(founded: &Founded, config: &Config) -> anyhow::Result<()> {
    let Founded {
        cluster_id,
        epoch,
        revision,
        left_behind,
    } = founded;
    let behind = match left_behind.as_slice() {
        [] => String::new(),
        ids => {
            let ids: Vec<String> = ids.iter().map(u64::to_string).collect();
            format!("; node {} left behind", ids.join(", node "))
        }
    };
    let mut out = io::stdout().lock();
    writeln!(
        out,
        "cluster {cluster_id} is node {} now, epoch {epoch}, revision {revision}{behind}\nStart the node, then add \
         others with empty data directories: tidegate cluster add HOST:PORT",
        config.placement.node_id
    )
    .context("cannot print the outcome")
}

/// This node as others reach it, as far as the settings say.
pub(super) fn member(config: &Config) -> Member {
    startup::member(config, &addresses(config))
}

fn addresses(config: &Config) -> Addresses {
    Addresses {
        id: config.placement.node_id,
        grpc: config.grpc,
        raft: config.raft,
        rest: config.rest.address,
    }
}

pub(super) fn newest_keyset(state: &dyn StateReader) -> anyhow::Result<Bytes> {
    let newest = keysets(state, 0)?.pop();
    Ok(newest.context("the data directory holds no cluster")?.bytes)
}

/// Runs the node without any port until it leads, raises the epoch and spends the ids of all other nodes.
pub(super) async fn refound(
    config: &Config,
    file: &NodeFile,
    Own { cluster_id, trust }: Own,
    beginning: &Beginning,
) -> anyhow::Result<Founded> {
    let mut options = startup::options(config, &cluster_id, &addresses(config), &trust.tls);
    options.incarnation = file.incarnation();
    let consensus = Consensus::open(options)
        .await
        .context("cannot open consensus")?;
    let node_id = config.placement.node_id;
    let founded = raise_epoch(&consensus, file, node_id, &trust, beginning).await;
    consensus.shutdown().await;
    founded
}

async fn raise_epoch(
    consensus: &Consensus,
    file: &NodeFile,
    node_id: u64,
    trust: &Trust,
    beginning: &Beginning,
) -> anyhow::Result<Founded> {
    consensus
        .read_index(LEAD_TIMEOUT)
        .await
        .context("the node does not lead")?;
    let state = consensus.state();
    let before = query::cluster(&state)?.context("the log holds no cluster")?;
    let (keyset, signed) = beginning.keyset_after(&newest_keyset(&state)?)?;
    let epoch = keyset.epoch;
    let mut ops: Vec<Op> = vec![
        PutKeyset {
            version: keyset.version,
            bytes: signed,
        }
        .into(),
        PutCluster {
            cluster_id: before.value.cluster_id.clone(),
            trust_domain: before.value.trust_domain,
            epoch,
        }
        .into(),
    ];
    let authorities = missing(&query::authorities(&state)?, &trust.cluster.authorities);
    ops.extend(authorities.into_iter().map(Op::from));
    let others = query::nodes(&state)?.into_iter();
    let left_behind: Vec<u64> = others
        .filter(|node| node.id != node_id && !node.is_removed)
        .map(|node| node.id)
        .collect();
    if before.value.feature_level >= level::NODE_RECORDS {
        let gone = left_behind.iter().map(|id| NodeRecord {
            id: *id,
            is_removed: true,
            ..NodeRecord::default()
        });
        let own = NodeRecord {
            id: node_id,
            incarnation: Bytes::copy_from_slice(&file.incarnation()),
            ..NodeRecord::default()
        };
        ops.extend(gone.chain([own]).map(|record| PutNode { record }.into()));
    }
    let txn = Txn {
        actor: "recovery".to_owned(),
        time_ms: now_ms(),
        ops,
        ..Txn::default()
    };
    match consensus.propose(txn, LEAD_TIMEOUT).await? {
        Reply::Done { revision, .. } => {
            file.recovered()?;
            Ok(Founded {
                cluster_id: before.value.cluster_id,
                epoch,
                revision,
                left_behind,
            })
        }
        refused => bail!("the new epoch was refused: {refused:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_of_a_newer_release_is_left_as_it_is() {
        check_level(level::SUPPORTED).unwrap();
        let refused = check_level(level::SUPPORTED + 1).unwrap_err().to_string();
        assert!(refused.contains("newer release"), "{refused}");
    }
}
