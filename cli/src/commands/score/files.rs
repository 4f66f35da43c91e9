//! Finds and reads the documents and the ruleset.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use tidegate_score::{Files, Ruleset};

use crate::failure::Failure;

pub(super) const STDIN: &str = "-";
const DOCUMENT_BYTES_MAX: usize = 64 << 20;
/// Where Spectral looks: only in the current folder.
const RULESET_NAMES: [&str; 2] = [".spectral", "spectral"];
const RULESET_EXTENSIONS: [&str; 5] = ["js", "json", "mjs", "yaml", "yml"];
const DEFAULT_RULESET: &str =
    "extends: [spectral:oas, spectral:asyncapi, spectral:arazzo, tidegate:definition]";

pub(super) struct Disk;

impl Files for Disk {
    fn read(&self, name: &str) -> Result<String, String> {
        let bytes = match name {
            STDIN => tidegate_input::read_stdin(DOCUMENT_BYTES_MAX),
            _ => tidegate_input::read_bytes(Path::new(name), DOCUMENT_BYTES_MAX),
        };
        let bytes = bytes.map_err(|error| error.to_string())?;
        Ok(tidegate_model::text::decode(&bytes)
            .map_err(|error| error.to_string())?
            .into_owned())
    }
}

/// Spectral names every file by its absolute path.
pub(super) fn absolute(path: &Path) -> String {
    let path = if path.starts_with("<STDIN>") {
        Ok(path.into())
    } else {
        std::path::absolute(path)
    };
    let normalized =
        path.unwrap_or_default()
            .components()
            .fold(PathBuf::new(), |mut path, component| {
                if component != std::path::Component::ParentDir || !path.pop() {
                    path.push(component);
                }
                path
            });
    normalized.to_string_lossy().into_owned()
}

/// Returns the files that the arguments name. A pattern must match at least one.
pub(super) fn documents(arguments: &[String]) -> Result<BTreeSet<String>, Failure> {
    let mut names = BTreeSet::new();
    for argument in arguments {
        if argument == STDIN {
            names.insert(STDIN.to_owned());
        } else if Path::new(argument).exists() {
            names.insert(absolute(Path::new(argument)));
        } else {
            let matches = glob::glob(argument)
                .map_err(|error| Failure::usage(format!("{argument}: {error}")))?;
            let mut files = matches.flatten().filter(|path| path.is_file()).peekable();
            files
                .peek()
                .ok_or_else(|| Failure::usage(format!("no file matches {argument}")))?;
            names.extend(files.map(|path| absolute(&path)));
        }
    }
    Ok(names)
}

pub(super) fn ruleset(named: Option<&Path>) -> Result<Ruleset, Failure> {
    let mut candidates = RULESET_NAMES.iter().flat_map(|name| {
        RULESET_EXTENSIONS.map(|ending| PathBuf::from(format!("{name}.{ending}")))
    });
    let loaded = match named
        .map(Path::to_owned)
        .or_else(|| candidates.find(|path| path.is_file()))
    {
        None => Ruleset::load("", DEFAULT_RULESET, &Disk),
        Some(path)
            if path
                .extension()
                .is_some_and(|ending| ending == "js" || ending == "mjs") =>
        {
            return Err(Failure::usage(format!(
                "{}: rulesets in JavaScript are not supported: use YAML or JSON",
                path.display()
            )));
        }
        Some(path) => {
            let name = absolute(&path);
            let text = Disk
                .read(&name)
                .map_err(|cause| Failure::usage(format!("{}: {cause}", path.display())))?;
            Ruleset::load(&name, &text, &Disk)
        }
    };
    loaded.map_err(|error| Failure::usage(format!("invalid ruleset: {error}")))
}
