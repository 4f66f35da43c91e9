//! Puts the cluster key where a recovered node reads it.

use std::{
    env,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, ensure};
use tidegate_control_auth::keys::ClusterFile;

use crate::config::{Config, RawConfig};

/// The key file of a recovery command, and that of the node when it is started without `--cluster-key`.
pub(super) struct KeyPaths {
    given: PathBuf,
    usual: PathBuf,
}

impl KeyPaths {
    /// Finds both paths. Fails if the given file is missing, or the usual one holds the key of another cluster.
    pub(super) fn check(
        config: &Config,
        mut settings: RawConfig,
        file: Option<&Path>,
    ) -> anyhow::Result<Self> {
        // The variable and the settings file also hold for the next start; a flag may not.
        settings.cluster_key = env::var_os("TIDEGATE_CLUSTER_KEY").map(PathBuf::from);
        let paths = Self {
            given: config.keys.cluster_key.clone(),
            usual: Config::load_alone(settings, file)?.keys.cluster_key,
        };
        let given = paths.read_given()?;
        let usual = ClusterFile::read(&paths.usual)?;
        ensure!(
            usual.is_none_or(|usual| usual.key.public_key() == given.key.public_key()),
            "{} holds another cluster key than {}, and the node would start with it: move it away",
            paths.usual.display(),
            paths.given.display()
        );
        Ok(paths)
    }

    fn read_given(&self) -> anyhow::Result<ClusterFile> {
        ClusterFile::read(&self.given)?.with_context(|| {
            format!(
                "{} does not exist: bring back the key file of the cluster, which is in no backup (--cluster-key)",
                self.given.display()
            )
        })
    }

    /// Copies the given key to the usual path, unless it is there. Call it once the key is known to fit the data.
    pub(super) fn install(&self) -> anyhow::Result<()> {
        if self.usual.exists() {
            return Ok(());
        }
        self.read_given()?.write(&self.usual)?;
        let usual = self.usual.display();
        writeln!(io::stdout().lock(), "cluster key copied to {usual}")
            .context("cannot print the outcome")
    }
}
