//! Locates or installs external tools through the scripts in `deploy/`.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};

/// The program that a script of `deploy/` prints.
pub(crate) fn locate(root: &Path, script: &str, arguments: &[&str]) -> anyhow::Result<PathBuf> {
    let output = Command::new("sh")
        .arg(root.join("deploy").join(script))
        .args(arguments)
        .current_dir(root)
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run sh")?;
    ensure!(output.status.success(), "deploy/{script} failed");
    let path = String::from_utf8(output.stdout).context("paths of programs are UTF-8")?;
    Ok(path.trim().into())
}
