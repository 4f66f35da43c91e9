//! Finds the unused dependencies that Cargo does not report.
//!
//! Cargo skips dev-dependencies, and any crate that is also an indirect dependency. Through `workspace-hack`, every
//! third-party crate is one.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::Context as _;

use super::{features::HACK, metadata::Metadata};

/// Checks that each member's sources name its dependencies. `metadata` is the output of `cargo metadata` with the
/// resolved graph.
pub(super) fn check(
    root: &Path,
    metadata: &Metadata,
    sources: &[PathBuf],
) -> anyhow::Result<Vec<String>> {
    let mut problems = Vec::new();
    let graph = metadata.resolve.as_ref().context("no resolved graph")?;
    let members = metadata
        .packages
        .iter()
        .filter(|package| package.source.is_none());
    for package in members.filter(|package| package.name != HACK) {
        let manifest = &package.manifest_path;
        let folder = Path::new(manifest).parent().context("no package folder")?;
        let mut code = String::new();
        for path in sources.iter().map(|path| root.join(path)) {
            if path.starts_with(folder) {
                code.push_str(&fs::read_to_string(path)?);
            }
        }
        let node = graph
            .nodes
            .iter()
            .find(|node| node.id == package.id)
            .context("a member is missing from the resolved graph")?;
        let generates_code = folder.join("build.rs").exists();
        let names = node.deps.iter().map(|import| import.name.as_str());
        for name in names.filter(|name| name.replace('_', "-") != HACK) {
            if !generates_code && !mentions(&code, name) {
                problems.push(format!("{manifest}: {name} is not used"));
            }
        }
    }
    Ok(problems)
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
}
