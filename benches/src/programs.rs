//! The build of Tidegate that is measured.

use std::{
    env, io,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
};

use anyhow::Context as _;

static SELECTED: OnceLock<PathBuf> = OnceLock::new();

/// The option that selects another build.
#[derive(Debug, clap::Args)]
pub(crate) struct Programs {
    /// Folder with the programs of Tidegate (default: that of this program)
    #[arg(long, global = true, value_name = "DIR")]
    programs: Option<PathBuf>,
}

impl Programs {
    /// Applies the option to the rest of this process.
    pub(crate) fn select(self) -> anyhow::Result<()> {
        if let Some(folder) = self.programs {
            let absolute = folder
                .canonicalize()
                .with_context(|| format!("--programs {}", folder.display()))?;
            SELECTED.get_or_init(|| absolute);
        }
        Ok(())
    }
}

/// Returns the absolute path of the folder with `tidegate`, `tidegate-control` and `tidegate-edge`.
pub(crate) fn folder() -> io::Result<PathBuf> {
    match SELECTED.get() {
        Some(folder) => Ok(folder.clone()),
        None => Ok(env::current_exe()?.with_file_name("")),
    }
}

/// Returns the version and the kind of the build in a folder, as its edge reports them.
pub(crate) fn describe(folder: &Path) -> anyhow::Result<String> {
    let edge = folder.join("tidegate-edge");
    let output = Command::new(&edge)
        .arg("--describe-build")
        .output()
        .with_context(|| format!("cannot run {}", edge.display()))?;
    if !output.status.success() {
        return Ok("an unknown build of Tidegate".to_owned());
    }
    Ok(String::from_utf8(output.stdout)?.trim_end().to_owned())
}
