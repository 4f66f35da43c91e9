//! Checks that a test calls an edge with each new field of an API. A field that is only declared would pass all other checks.

use std::{
    collections::HashSet,
    fs,
    path::{Path, PathBuf},
};

const DECLARATIONS: &str = "shared/definition/model/src/api/fields";

pub(super) fn check(root: &Path, sources: &[PathBuf]) -> anyhow::Result<Vec<String>> {
    let (mut declarations, mut tests) = (String::new(), String::new());
    for path in sources {
        if path.starts_with(DECLARATIONS) {
            declarations += &fs::read_to_string(root.join(path))?;
        } else if runs_an_edge(path) {
            tests += &fs::read_to_string(root.join(path))?;
        }
    }
    let words: HashSet<_> = tests
        .split(|letter: char| !letter.is_alphanumeric())
        .collect();
    let untested = fields_with_since(&declarations).filter(|name| !words.contains(name));
    Ok(untested
        .map(|name| {
            format!("{DECLARATIONS}: no test in edge/*/tests or system-tests sets `{name}`")
        })
        .collect())
}

fn runs_an_edge(path: &Path) -> bool {
    path.starts_with("system-tests")
        || (path.starts_with("edge") && path.iter().any(|part| part == "tests"))
}

fn fields_with_since(declarations: &str) -> impl Iterator<Item = &str> {
    let lines = declarations.lines().filter(|line| line.contains(".since("));
    lines.filter_map(|line| Some(line.trim().split_once(": ")?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_only_the_fields_that_state_since() {
        let declarations =
            "path: Text,\n    noSniff: flag(false).since(8),\nmode: choice().value_since(&[]),";
        assert!(fields_with_since(declarations).eq(["noSniff"]));
    }
}
