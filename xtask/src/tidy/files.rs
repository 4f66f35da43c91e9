//! Rules about single source files: size, names, leftovers.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, ensure};

/// Longest source file, in lines; tests are exempt.
const LINES_MAX: usize = 600;
/// Maximum length of a `mod.rs` or `lib.rs` that defines functions, in lines.
const INDEX_LINES_MAX: usize = 60;
/// Module names that are too vague.
const BANNED_NAMES: &[&str] = &[
    "utils", "util", "helpers", "helper", "common", "misc", "manager",
];

/// Returns the files that match one of `patterns` and that Git does not ignore.
pub(super) fn tracked(root: &Path, patterns: &[&str]) -> anyhow::Result<Vec<PathBuf>> {
    let output = Command::new("git")
        .current_dir(root)
        .args(["ls-files", "--cached", "--others", "--exclude-standard"])
        .args(patterns)
        .output()
        .context("cannot run git ls-files")?;
    ensure!(output.status.success(), "git ls-files failed");
    let listing = String::from_utf8(output.stdout).context("file names are UTF-8")?;
    Ok(listing
        .lines()
        .map(PathBuf::from)
        .filter(|path| root.join(path).exists())
        .collect())
}

pub(super) fn check(root: &Path, sources: &[PathBuf]) -> anyhow::Result<Vec<String>> {
    let mut violations = Vec::new();
    for path in sources {
        let text = fs::read_to_string(root.join(path))?;
        violations.extend(check_one(path, &text));
    }
    Ok(violations)
}

/// Returns whether a file holds only tests.
pub(super) fn is_test(path: &Path) -> bool {
    path.components().any(|part| part.as_os_str() == "tests")
        || path
            .file_name()
            .is_some_and(|name| name.to_string_lossy().ends_with("tests.rs"))
}

fn check_one(path: &Path, text: &str) -> Vec<String> {
    let mut violations = Vec::new();
    let mut report = |line: usize, what: &str| {
        violations.push(format!("{}:{line}: {what}", path.display()));
    };
    let is_test = is_test(path);
    let lines = text.lines().count();
    if !is_test && lines > LINES_MAX {
        report(
            lines,
            &format!("{lines} lines, at most {LINES_MAX}: split it by subject"),
        );
    }
    let is_index = path.ends_with("mod.rs") || path.ends_with("lib.rs");
    if is_index && lines > INDEX_LINES_MAX && text.contains(" fn ") {
        report(
            1,
            "an index holds docs, `mod` lines and re-exports: move its code",
        );
    }
    for part in path.components() {
        let name = part.as_os_str().to_string_lossy();
        let stem = name.trim_suffix(".rs");
        if BANNED_NAMES.contains(&stem) {
            report(
                1,
                &format!("{stem:?} is too vague: name the module after its contents"),
            );
        }
    }
    let is_root_of_docs = text
        .lines()
        .next()
        .is_none_or(|line| line.starts_with("//!"));
    if !is_test && !is_root_of_docs && !text.starts_with("#![") {
        report(1, "a module must start with a //! doc comment");
    }
    let mut is_in_block = false;
    for (index, line) in text.lines().enumerate() {
        let doc = ["//! ```", "/// ```"].map(|fence| line.trim_start().strip_prefix(fence));
        if let Some(language) = doc[0].or(doc[1]) {
            is_in_block = !is_in_block;
            if is_in_block && language != "text" {
                report(
                    index + 1,
                    "doctests do not run: write a test, or a `text` block",
                );
            }
        }
        if line.starts_with("#[path") {
            report(index + 1, "#[path] hides where a module lives");
        }
        // Split, so that this file does not trigger the lint.
        let marker = concat!("TO", "DO");
        if let Some(rest) = line.split(marker).nth(1)
            && !rest.starts_with("(#")
        {
            report(index + 1, &format!("{marker} without an issue number"));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    fn violations(path: &str, text: &str) -> usize {
        check_one(Path::new(path), text).len()
    }

    #[test]
    fn a_plain_module_passes() {
        assert_eq!(violations("edge/src/route.rs", "//! Routes.\n"), 0);
    }

    #[test]
    fn rejects_long_files_except_tests() {
        let long = format!("//! Long.\n{}", "\n".repeat(LINES_MAX));
        assert_eq!(violations("edge/src/route.rs", &long), 1);
        assert_eq!(violations("edge/src/tests.rs", &long), 0);
    }

    #[test]
    fn rejects_code_in_long_index_files_and_path_attributes() {
        let index = format!("//! Index.\n{}", "mod child;\n".repeat(INDEX_LINES_MAX));
        assert_eq!(violations("edge/src/mod.rs", &index), 0);
        assert_eq!(
            violations("edge/src/lib.rs", &format!("{index}pub fn run() {{}}\n")),
            1
        );
        assert_eq!(
            violations("edge/src/a.rs", "//! A.\n#[path = \"../b.rs\"]\nmod b;\n"),
            1
        );
    }

    #[test]
    fn rejects_vague_names_and_untracked_markers() {
        assert_eq!(violations("edge/src/utils.rs", "//! Things.\n"), 1);
        assert_eq!(
            violations("edge/src/route.rs", concat!("//! R.\n// TO", "DO later\n")),
            1
        );
        assert_eq!(
            violations(
                "edge/src/route.rs",
                concat!("//! R.\n// TO", "DO(#12) then\n")
            ),
            0
        );
    }

    #[test]
    fn rejects_doctests() {
        assert_eq!(violations("a.rs", "//! ```text\n//! a\n//! ```\n"), 0);
        assert_eq!(violations("a.rs", "//! ```\n//! a();\n//! ```\n"), 1);
    }

    #[test]
    fn rejects_module_without_doc() {
        assert_eq!(violations("edge/src/route.rs", "fn route() {}\n"), 1);
    }
}
