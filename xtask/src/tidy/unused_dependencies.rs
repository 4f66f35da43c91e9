//! Finds dependencies that are declared but not used.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::Context as _;
use serde_json::Value;

use super::features::HACK;

/// Checks that a member uses every workspace dependency, and that each member's sources name its
/// own dependencies. `metadata` is the output of `cargo metadata` with the resolved graph.
pub(super) fn check(
    root: &Path,
    metadata: &Value,
    sources: &[PathBuf],
) -> anyhow::Result<Vec<String>> {
    let mut problems = Vec::new();
    let mut declared_by_members = Vec::new();
    let members = array(&metadata["packages"]).filter(|package| package["source"].is_null());
    for package in members.filter(|package| package["name"] != HACK) {
        let manifest = package["manifest_path"].as_str().context("no manifest")?;
        let folder = Path::new(manifest).parent().context("no package folder")?;
        let mut code = String::new();
        for path in sources.iter().map(|path| root.join(path)) {
            if path.starts_with(folder) {
                code.push_str(&fs::read_to_string(path)?);
            }
        }
        let node = array(&metadata["resolve"]["nodes"])
            .find(|node| node["id"] == package["id"])
            .context("a member is missing from the resolved graph")?;
        let generates_code = folder.join("build.rs").exists();
        for name in names(&node["deps"]).filter(|name| name.replace('_', "-") != HACK) {
            if !generates_code && !mentions(&code, name) {
                problems.push(format!("{manifest}: {name} is not used"));
            }
        }
        declared_by_members.extend(names(&package["dependencies"]));
        let renamed = array(&package["dependencies"]).filter_map(|one| one["rename"].as_str());
        declared_by_members.extend(renamed);
    }
    for name in workspace_dependencies(&fs::read_to_string(root.join("Cargo.toml"))?) {
        if !declared_by_members.contains(&name) {
            problems.push(format!("Cargo.toml: no member uses {name}"));
        }
    }
    Ok(problems)
}

fn array(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn names(list: &Value) -> impl Iterator<Item = &str> {
    array(list).filter_map(|entry| entry["name"].as_str())
}

/// Returns whether `code` has a path that starts with the crate `name`, or imports the crate.
fn mentions(code: &str, name: &str) -> bool {
    code.match_indices(name).any(|(start, _)| {
        let (before, after) = (&code[..start], &code[start + name.len()..]);
        let is_word_start = !before.ends_with(|c: char| c.is_alphanumeric() || c == '_');
        let is_import = before.ends_with("use ") && after.starts_with([' ', ';']);
        is_import || (is_word_start && after.starts_with("::"))
    })
}

fn workspace_dependencies(manifest: &str) -> impl Iterator<Item = &str> {
    manifest
        .lines()
        .skip_while(|line| *line != "[workspace.dependencies]")
        .skip(1)
        .take_while(|line| !line.starts_with('['))
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| Some(line.split_once(" = ")?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_paths_and_imports_count_as_uses() {
        assert!(mentions("let uri = http::Uri::default();", "http"));
        assert!(mentions("use http as web;", "http"));
        assert!(!mentions("use tower_http::cors; // http", "http"));
        assert!(!mentions("use http_body::Body;", "http"));
    }

    #[test]
    fn reads_only_the_workspace_dependency_table() {
        let manifest = "a = 1\n[workspace.dependencies]\n# b = 2\nc = \"1\"\n[profile]\nd = 4\n";
        assert!(workspace_dependencies(manifest).eq(["c"]));
    }
}
