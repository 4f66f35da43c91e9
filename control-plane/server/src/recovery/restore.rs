//! `tidegate-control restore`: a cluster of one node from a backup.

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, ensure};
use tidegate_backup::{BackupFile, Identities, Index, find_chunk, records};
use tidegate_consensus::{Refill, init_from_state};
use tidegate_input::Progress;
use tidegate_state::restored_revision;
use tidegate_storage::StateDb;
use tidegate_telemetry::clock::now_ms;
use tidegate_view::RootPin;

use super::{
    cluster_key::KeyPaths,
    new_epoch::NewEpochArguments,
    single_node::{LocalCluster, check_level, member, print_summary, start_new_epoch},
};
use crate::{
    bootstrap,
    config::{Config, RawConfig},
    node::{NodeFile, Recovery},
};

/// Directories with the data of a node.
const PARTS: [&str; 3] = ["log", "state", "snapshots"];

/// Settings of `tidegate-control restore`.
#[derive(Debug, clap::Args)]
pub(crate) struct RestoreArguments {
    /// The backup file; for an incremental backup, followed by the files it builds on
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// File with the pin of the cluster's roots, to reject a backup of another cluster
    #[arg(long, value_name = "FILE")]
    pub trust: Option<PathBuf>,
    /// File with the age private key of an encrypted backup; can be repeated
    #[arg(long, value_name = "FILE")]
    pub identity: Vec<PathBuf>,
    #[command(flatten)]
    pub settings: RawConfig,
    /// TOML file with the same settings; flags and environment variables override it
    #[arg(long, env = "TIDEGATE_CONFIG", value_name = "FILE")]
    pub config: Option<PathBuf>,
    #[command(flatten)]
    pub new_epoch: NewEpochArguments,
}

/// Restores a backup into an empty data directory as a single-node cluster.
pub(crate) async fn restore(mut arguments: RestoreArguments) -> anyhow::Result<()> {
    let identities = Identities::read(&arguments.identity)?;
    let files: Vec<BackupFile> = arguments
        .files
        .iter()
        .map(|path| BackupFile::open(path, &identities))
        .collect::<Result<_, _>>()?;
    let pin = arguments.trust.as_deref().map(read_pin).transpose()?;
    let newest = files.first().context("no file")?;
    let (index, _) = newest.index().verify(pin.as_ref())?;
    check_level(index.feature_level)?;
    // Node IDs are never reused, even after a disaster.
    let node_id = *arguments.settings.node_id.get_or_insert(index.next_node_id);
    ensure!(
        node_id >= index.next_node_id,
        "the cluster had a node {node_id} before: give --node-id {} or higher, or none",
        index.next_node_id
    );
    let config = Config::load_standalone(arguments.settings.clone(), arguments.config.as_deref())?;
    let new_epoch = arguments.new_epoch.load(&config)?;
    let newest = index.keysets.last().context("the backup has no keyset")?;
    let (keyset, _) = new_epoch.keyset_after(newest)?;
    bootstrap::check_reachable(&member(&config))?;
    let key_paths = KeyPaths::check(&config, arguments.settings, arguments.config.as_deref())?;
    fs::create_dir_all(&config.data_dir)
        .with_context(|| format!("cannot create {}", config.data_dir.display()))?;
    clear_unfinished(&config.data_dir)?;
    ensure!(
        PARTS
            .iter()
            .all(|part| !config.data_dir.join(part).exists()),
        "{} already holds data of a node: name an empty directory (--data-dir)",
        config.data_dir.display()
    );
    bootstrap::store_cluster_id(&config.data_dir, &index.cluster_id)?;
    let local = LocalCluster::of(&config).await?;
    let file = NodeFile::open(&config.data_dir, config.membership.node_id)?;
    file.begin_recovery(Recovery::Restore)?;

    let progress = Progress::steps("restoring", index.chunks.len(), "chunks");
    init_from_state(
        &config.data_dir,
        &member(&config),
        restored_revision(keyset.epoch, now_ms()).max(index.revision),
        |tables: &mut Refill<'_>| fill(tables, &files, &index, &progress),
    )?;
    progress.set(index.chunks.len(), "checking the digest".to_owned());
    let state = StateDb::open(&config.data_dir.join("state"))?;
    ensure!(
        state.digest()? == index.digest,
        "the restored state does not match the backup's digest: use another backup"
    );
    local.trust.check(&state)?;
    drop(state);
    drop(progress);
    key_paths.install()?;
    let recovered = start_new_epoch(&config, &file, local, &new_epoch).await?;
    print_summary(&recovered, &config)?;
    let note = "Edges will serve the certificates of the backup. Replace any that was revoked since: tidegate certificate renew NAME";
    writeln!(io::stderr(), "{note}").context("cannot print the outcome")
}

fn read_pin(path: &Path) -> anyhow::Result<RootPin> {
    Ok(tidegate_input::read_text(path)?.parse()?)
}

/// Removes the remains of an interrupted restore. Any other data directory is left alone.
fn clear_unfinished(data_dir: &Path) -> anyhow::Result<()> {
    if NodeFile::recovery_in(data_dir)? != Some(Recovery::Restore) {
        return Ok(());
    }
    for part in PARTS {
        match fs::remove_dir_all(data_dir.join(part)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
            _ => {}
        }
    }
    // Removed last, since it is what marks the directory as an interrupted restore.
    Ok(NodeFile::remove(data_dir)?)
}

fn fill(
    tables: &mut Refill<'_>,
    files: &[BackupFile],
    index: &Index,
    progress: &Progress,
) -> anyhow::Result<()> {
    for id in &index.chunks {
        for record in records(&find_chunk(files, id)?) {
            let record = record.context("a record of the backup is truncated")?;
            tables.put(record.table, record.key, record.value)?;
        }
        progress.advance(1);
    }
    Ok(())
}
