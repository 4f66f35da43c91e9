//! Finds and reads the documents and the ruleset.

use std::path::{Path, PathBuf};

use tidegate_score::{Files, Ruleset};

use crate::{args::Encoding, failure::Failure};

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
        decoded(&bytes(name)?)
    }
}

fn bytes(name: &str) -> Result<Vec<u8>, String> {
    let read = match name {
        STDIN => tidegate_input::read_stdin(DOCUMENT_BYTES_MAX),
        _ => tidegate_input::read_bytes(Path::new(name), DOCUMENT_BYTES_MAX),
    };
    read.map_err(|error| error.to_string())
}

fn decoded(bytes: &[u8]) -> Result<String, String> {
    tidegate_model::text::decode(bytes)
        .map(String::from)
        .map_err(|error| error.to_string())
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

/// Reads a document. Without an encoding it is UTF-8, or UTF-16 with a byte order mark.
pub(super) fn document(name: &str, encoding: Encoding) -> Result<String, String> {
    match encoding {
        Encoding::Utf8 => Disk.read(name),
        Encoding::Latin1 => Ok(bytes(name)?.into_iter().map(char::from).collect()),
        Encoding::Utf16le => {
            let bytes = bytes(name)?;
            decoded(&[b"\xff\xfe", bytes.trim_prefix(b"\xff\xfe")].concat())
        }
    }
}

/// Returns the path and the text of a ruleset. For the name of an installed package, that is a ruleset which extends it.
pub(super) fn ruleset_source(named: &Path) -> Result<(PathBuf, String), Failure> {
    let here = PathBuf::from(absolute(Path::new(".spectral.yaml")));
    let is_installed = |folder: &Path| folder.join("node_modules").join(named).exists();
    if !named.exists() && here.ancestors().any(is_installed) {
        return Ok((here, format!("extends: [{}]\n", serde_json::json!(named))));
    }
    let path = absolute(named);
    let text = Disk
        .read(&path)
        .map_err(|cause| Failure::usage(format!("{}: {cause}", named.display())))?;
    Ok((path.into(), text))
}

pub(super) fn ruleset(named: Option<&Path>) -> Result<Ruleset, Failure> {
    let mut candidates = RULESET_NAMES.iter().flat_map(|name| {
        RULESET_EXTENSIONS.map(|ending| PathBuf::from(format!("{name}.{ending}")))
    });
    let (path, text) = match named
        .map(Path::to_owned)
        .or_else(|| candidates.find(|path| path.is_file()))
    {
        None => (PathBuf::new(), DEFAULT_RULESET.to_owned()),
        Some(path) => ruleset_source(&path)?,
    };
    Ruleset::load(&path.to_string_lossy(), &text, &Disk)
        .map_err(|error| Failure::usage(format!("invalid ruleset: {error}")))
}
