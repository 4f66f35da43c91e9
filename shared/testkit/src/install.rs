//! Installs third-party programs on first use.

use std::{
    path::PathBuf,
    process::{Command, Stdio},
};

use anyhow::ensure;

/// Runs `deploy/setup-NAME.sh`, and returns the path that it prints.
///
/// # Errors
/// The script fails.
pub fn installed(name: &str) -> anyhow::Result<PathBuf> {
    installed_with(name, &[])
}

/// As [`installed`], with arguments for the script.
pub(crate) fn installed_with(name: &str, arguments: &[&str]) -> anyhow::Result<PathBuf> {
    let script = format!(
        "{}/../../deploy/setup-{name}.sh",
        env!("CARGO_MANIFEST_DIR")
    );
    let output = Command::new("sh")
        .arg(script)
        .args(arguments)
        .stderr(Stdio::inherit())
        .output()?;
    ensure!(output.status.success(), "{name} cannot be installed");
    Ok(PathBuf::from(String::from_utf8(output.stdout)?.trim()))
}
