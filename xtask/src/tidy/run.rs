//! Runs all rules and reports their findings.

use std::{fs, path::Path, process::Command};

use anyhow::{Context as _, bail};

use super::{
    connections, counts, dependencies, features, fields, files, metadata::Metadata, modules,
    monitoring, policies, third_party, unused_dependencies, vocabulary,
};

/// Runs every lint and fails with all violations.
pub(crate) fn run(root: &Path) -> anyhow::Result<()> {
    let sources = files::tracked(root, &["*.rs"])?;
    let documents = files::tracked(root, &["*.md", "*.proto"])?;
    let mut violations = files::check(root, &sources)?;
    violations.extend(modules::check(root, &sources)?);
    violations.extend(counts::check(root, &sources)?);
    violations.extend(connections::check(root, &sources)?);
    violations.extend(fields::check(root, &sources)?);
    let members = metadata(root, &["--no-deps"])?;
    violations.extend(dependencies::check(&members));
    let workspace = feature_tree(root, &["--workspace", "--exclude", "tidegate-fuzz"])?;
    let hack = feature_tree(root, &["--package", features::HACK])?;
    violations.extend(features::check(&members, &workspace, &hack));
    let deny = fs::read_to_string(root.join("deny.toml")).context("cannot read deny.toml")?;
    let graph = metadata(root, &[])?;
    violations.extend(unused_dependencies::check(root, &graph, &sources)?);
    violations.extend(third_party::check(&graph, &built(root)?, &deny)?);
    violations.extend(policies::check(root)?);
    violations.extend(monitoring::check(root)?);
    violations.extend(vocabulary::check(root, &[sources, documents].concat())?);
    if violations.is_empty() {
        return Ok(());
    }
    bail!("{} complaints\n{}", violations.len(), violations.join("\n"))
}

fn metadata(root: &Path, options: &[&str]) -> anyhow::Result<Metadata> {
    let json = cargo(
        root,
        &[&["metadata", "--format-version", "1", "--locked"], options].concat(),
    )?;
    serde_json::from_str(&json).context("cargo metadata printed invalid JSON")
}

/// Lists what a build of these packages compiles, with its features.
fn feature_tree(root: &Path, packages: &[&str]) -> anyhow::Result<String> {
    let tree = ["tree", "--locked", "--prefix=none", "--format={p}|{f}"];
    cargo(root, &[&tree, packages].concat())
}

/// Names of all crates that are built for some target.
fn built(root: &Path) -> anyhow::Result<Vec<String>> {
    let tree = [
        "tree",
        "--locked",
        "--workspace",
        "--target",
        "all",
        "--prefix",
        "none",
    ];
    let listing = cargo(root, &[&tree[..], &["--format", "{p}"]].concat())?;
    Ok(listing
        .lines()
        .filter_map(|line| line.split(' ').next())
        .map(str::to_owned)
        .collect())
}

fn cargo(root: &Path, arguments: &[&str]) -> anyhow::Result<String> {
    let output = Command::new("cargo")
        .current_dir(root)
        .args(arguments)
        .output()
        .with_context(|| format!("cannot run cargo {arguments:?}"))?;
    if !output.status.success() {
        bail!(
            "cargo {arguments:?} failed: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    String::from_utf8(output.stdout).context("cargo prints UTF-8")
}
