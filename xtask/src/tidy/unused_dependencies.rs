//! Finds dev-dependencies that are declared but not used. Cargo reports the other kinds itself.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::Context as _;

use super::{features::HACK, metadata::Metadata};

/// Checks that the sources of each of the `members` name its dev-dependencies.
pub(super) fn check(
    root: &Path,
    members: &Metadata,
    sources: &[PathBuf],
) -> anyhow::Result<Vec<String>> {
    let mut problems = Vec::new();
    for package in &members.packages {
        let manifest = &package.manifest_path;
        let folder = Path::new(manifest).parent().context("no package folder")?;
        let mut code = String::new();
        for path in sources.iter().map(|path| root.join(path)) {
            if path.starts_with(folder) {
                code.push_str(&fs::read_to_string(path)?);
            }
        }
        for dependency in &package.dependencies {
            let name = dependency.rename.as_ref().unwrap_or(&dependency.name);
            let is_checked = dependency.kind.as_deref() == Some("dev") && name != HACK;
            if is_checked && !mentions(&code, &name.replace('-', "_")) {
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
