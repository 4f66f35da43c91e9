//! `tidegate-control recover`: turns the data directory of a surviving node into a new cluster.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use tidegate_consensus::force_sole_voter;
use tidegate_state::query;
use tidegate_storage::StateDb;

use super::{
    beginning::BeginningArguments,
    cluster_key::KeyPaths,
    single_node::{Own, check_level, member, newest_keyset, refound, say},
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
    /// TOML file with the same settings; flags and variables win over it.
    #[arg(long, env = "TIDEGATE_CONFIG", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Confirms that the other nodes are lost for good: what only they have is lost with them.
    #[arg(long, required = true)]
    pub force_new_cluster: bool,
    #[command(flatten)]
    pub beginning: BeginningArguments,
}

/// Makes the node of a data directory a cluster of its own.
pub(crate) async fn recover(arguments: RecoverArguments) -> anyhow::Result<()> {
    let config = Config::load_alone(arguments.settings.clone(), arguments.config.as_deref())?;
    let beginning = arguments.beginning.load(&config)?;
    let node = member(&config);
    // Everything that can be wrong is found before anything is changed: with wrong keys nobody would follow.
    bootstrap::check_reachable(&node)?;
    let tables = config.data_dir.join("state");
    ensure!(
        tables.exists(),
        "{} holds no cluster",
        config.data_dir.display()
    );
    let key_paths = KeyPaths::check(&config, arguments.settings, arguments.config.as_deref())?;
    let own = Own::of(&config).await?;
    let state = StateDb::open(&tables).context("is the node still running? Stop it first")?;
    beginning.keyset_after(&newest_keyset(&state)?)?;
    own.trust.check(&state)?;
    check_level(query::feature_level(&state)?)?;
    drop(state);
    key_paths.install()?;
    let file = NodeFile::open(&config.data_dir, config.placement.node_id)?;
    file.recovering(Recovery::Recover)?;
    force_sole_voter(&config.data_dir, &node)
        .context("is the node still running? Stop it first")?;
    let founded = refound(&config, &file, own, &beginning).await?;
    say(&founded, &config)
}
