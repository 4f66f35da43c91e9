//! Runs `cargo deny` with `deny.toml`: licences, sources, bans, and advisories if their database
//! can be fetched.

use std::{
    io::{self, Write as _},
    path::Path,
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};

use crate::programs;

/// Timeout for fetching the database, since a firewall may drop packets silently.
const FETCH_SECONDS: &str = "60";

/// Runs all checks that are possible here, and reports those that are skipped.
pub(crate) fn run(root: &Path) -> anyhow::Result<()> {
    let found = programs::locate(root, "setup-from-conda.sh", &["cargo-deny"])?;
    let Some(program) = found else {
        return note("skipped: there is no cargo-deny, and no micromamba to fetch it");
    };
    check(root, &program, &["bans", "licenses", "sources"])?;
    let fetched = Command::new("timeout")
        .arg(FETCH_SECONDS)
        .arg(&program)
        .args(["deny", "fetch", "db"])
        .current_dir(root)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .context("cannot run timeout")?;
    if !fetched.success() {
        return note("advisories skipped: their database cannot be fetched");
    }
    // An unmaintained crate cannot be replaced immediately, so it is only a warning.
    let advisories = ["--disable-fetch", "--warn", "unmaintained", "advisories"];
    check(root, &program, &advisories)
}

fn check(root: &Path, program: &Path, what: &[&str]) -> anyhow::Result<()> {
    let status = Command::new(program)
        .args(["deny", "--locked", "check"])
        .args(what)
        .current_dir(root)
        .status()
        .with_context(|| format!("cannot run {}", program.display()))?;
    ensure!(
        status.success(),
        "cargo deny check {} failed",
        what.join(" ")
    );
    Ok(())
}

fn note(text: &str) -> anyhow::Result<()> {
    Ok(writeln!(io::stderr().lock(), "cargo deny: {text}")?)
}
