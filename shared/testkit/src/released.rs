//! The latest release: its programs, and its lists in `released/NAME.txt`, which have one item per line. What nodes and
//! edges exchange may gain items, but must lose none while that release can run beside this one.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, ensure};

use crate::install::run_script;

/// The commit of the latest release.
pub const LATEST: &str = "7496abaf2";
/// Set at a release, to add the current interfaces to the lists.
const RECORD_VARIABLE: &str = "RECORD_RELEASE";

/// Checks that every line of the list `name` is among the `current` ones.
///
/// # Errors
/// Fails with the released lines that are missing.
pub fn check(name: &str, current: impl IntoIterator<Item = String>) -> anyhow::Result<()> {
    let path = list_path(name);
    let released = fs::read_to_string(&path).with_context(|| path.display().to_string())?;
    let current: BTreeSet<String> = current.into_iter().collect();
    let missing: Vec<&str> = released
        .lines()
        .filter(|line| !current.contains(*line))
        .collect();
    ensure!(
        missing.is_empty(),
        "released in {name}.txt, and now missing or changed (see docs/reference/stability.md):\n{}",
        missing.join("\n")
    );
    if env::var_os(RECORD_VARIABLE).is_some() {
        let lines: Vec<String> = current.into_iter().map(|line| line + "\n").collect();
        return Ok(fs::write(&path, lines.concat())?);
    }
    ensure!(!released.is_empty(), "{name}.txt is empty");
    Ok(())
}

/// As [`check`], and also fails with `remedy` if one of the `current` lines is not in the list.
///
/// # Errors
/// Fails with the lines that differ.
pub fn check_equal(name: &str, mut current: BTreeSet<String>, remedy: &str) -> anyhow::Result<()> {
    check(name, current.iter().cloned())?;
    for line in fs::read_to_string(list_path(name))?.lines() {
        current.remove(line);
    }
    let added = Vec::from_iter(current).join("\n");
    ensure!(
        added.is_empty(),
        "not released in {name}.txt; {remedy}:\n{added}"
    );
    Ok(())
}

fn list_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("released/{name}.txt"))
}

/// Returns the folder with the three programs of the latest release. The first call builds them, which takes minutes.
///
/// # Errors
/// Fails if they cannot be built.
pub fn latest_programs() -> anyhow::Result<PathBuf> {
    let arguments = [LATEST, "tidegate", "tidegate-control", "tidegate-edge"];
    run_script("build-released.sh", &arguments)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_disappears_is_named() {
        let error = check("operations", Vec::new()).unwrap_err().to_string();
        assert!(error.contains("ApiRecord.claims"), "{error}");
    }
}
