//! `tidegate-control recover`: turns the data directory of a surviving node into a new cluster.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use tidegate_consensus::force_sole_voter;
use tidegate_state::{query, restored_revision};
use tidegate_storage::StateDb;
use tidegate_telemetry::clock::now_ms;

use super::{
    cluster_key::KeyPaths,
    new_epoch::NewEpochArguments,
    single_node::{
        LocalCluster, check_level, member, newest_keyset, print_summary, start_new_epoch,
    },
};
use crate::{
    bootstrap,
    config::{Config, RawConfig},
    node::{NodeFile, Recovery},
};

/// Settings of `tidegate-control recover`.
#[derive(Debug, clap::Args)]
pub(crate) struct RecoverArguments {
    #[command(flatten)]
    pub settings: RawConfig,
    /// TOML file with the same settings; flags and environment variables override it.
    #[arg(long, env = "TIDEGATE_CONFIG", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Confirms that the other nodes are permanently lost, along with any data that only they have.
    #[arg(long, required = true)]
    pub force_new_cluster: bool,
    #[command(flatten)]
    pub new_epoch: NewEpochArguments,
}

/// Turns a node's data directory into a single-node cluster.
pub(crate) async fn recover(arguments: RecoverArguments) -> anyhow::Result<()> {
    let config = Config::load_standalone(arguments.settings.clone(), arguments.config.as_deref())?;
    let new_epoch = arguments.new_epoch.load(&config)?;
    let node = member(&config);
    // Run all checks before changing anything: with the wrong keys, no edge would follow.
    bootstrap::check_reachable(&node)?;
    let tables = config.data_dir.join("state");
    ensure!(
        tables.exists(),
        "{} holds no cluster",
        config.data_dir.display()
    );
    let key_paths = KeyPaths::check(&config, arguments.settings, arguments.config.as_deref())?;
    let local = LocalCluster::of(&config).await?;
    let state = StateDb::open(&tables).context("is the node still running? Stop it first")?;
    let (keyset, _) = new_epoch.keyset_after(&newest_keyset(&state)?)?;
    local.trust.check(&state)?;
    check_level(query::feature_level(&state)?)?;
    drop(state);
    key_paths.install()?;
    let file = NodeFile::open(&config.data_dir, config.membership.node_id)?;
    file.begin_recovery(Recovery::Recover)?;
    force_sole_voter(
        &config.data_dir,
        &node,
        restored_revision(keyset.epoch, now_ms()),
    )
    .context("is the node still running? Stop it first")?;
    let recovered = start_new_epoch(&config, &file, local, &new_epoch).await?;
    print_summary(&recovered, &config)
}
