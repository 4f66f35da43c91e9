//! Finds the file of a module as Node.js does.

use serde_json::Value;

use crate::{Files, files::join};

/// How many folders are searched for `node_modules`, from that of the importer upwards.
const LEVELS_MAX: usize = 32;
const ENDINGS: [&str; 7] = [
    "",
    ".js",
    ".cjs",
    ".mjs",
    ".json",
    "/index.js",
    "/index.json",
];
/// So that an import cannot read just any file.
const EXTENSIONS: [&str; 6] = [".js", ".cjs", ".mjs", ".json", ".yaml", ".yml"];

/// The name and the text of a file.
pub(crate) type Found = (String, String);

/// Which of a package's `exports` are preferred.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Condition {
    Import,
    Require,
}

/// Finds what the module `importer` calls `specifier`.
pub(super) fn module_file(
    importer: &str,
    specifier: &str,
    condition: Condition,
    files: &dyn Files,
) -> Result<Found, String> {
    if specifier.contains("://") || specifier.starts_with(['.', '/']) {
        file_or_folder(&join(importer, specifier)?, files)
            .ok_or_else(|| "there is no such file".to_owned())
    } else {
        package_file(importer, specifier, condition, files)
    }
}

/// Finds a package, or a file in one, in the closest `node_modules` that has the package.
pub(crate) fn package_file(
    importer: &str,
    specifier: &str,
    condition: Condition,
    files: &dyn Files,
) -> Result<Found, String> {
    let slashes = usize::from(specifier.starts_with('@'));
    let end = specifier
        .match_indices('/')
        .nth(slashes)
        .map_or(specifier.len(), |(at, _)| at);
    let (package, subpath) = specifier.split_at(end);
    for level in 0..LEVELS_MAX {
        let manifest = join(
            importer,
            &format!("{}node_modules/{package}/package.json", "../".repeat(level)),
        )?;
        if let Ok(text) = files.read(&manifest) {
            let fields: Value =
                serde_json::from_str(&text).map_err(|error| format!("{manifest}: {error}"))?;
            let exported = exported(&fields["exports"], &format!(".{subpath}"), condition);
            let file = match (exported, subpath) {
                (Some(file), _) => file,
                (None, "") => main_file(&fields).to_owned(),
                (None, _) => format!(".{subpath}"),
            };
            return file_or_folder(&join(&manifest, &file)?, files)
                .ok_or_else(|| format!("the package {package} has no file {file}"));
        }
    }
    Err(format!(
        "no node_modules folder has the package {package}: install it with npm"
    ))
}

/// The build for browsers comes first, because it needs no part of Node.js.
fn main_file(manifest: &Value) -> &str {
    let named = ["browser", "main"]
        .into_iter()
        .find_map(|field| manifest[field].as_str());
    named.unwrap_or("index.js")
}

fn exported(exports: &Value, subpath: &str, condition: Condition) -> Option<String> {
    let Some(paths) = exports
        .as_object()
        .filter(|all| all.keys().any(|key| key.starts_with('.')))
    else {
        return target(exports, condition)
            .filter(|_| subpath == ".")
            .map(str::to_owned);
    };
    if let Some(exact) = paths.get(subpath) {
        return target(exact, condition).map(str::to_owned);
    }
    paths.iter().find_map(|(pattern, value)| {
        let (prefix, suffix) = pattern.split_once('*')?;
        Some(target(value, condition)?.replace('*', subpath.strip_circumfix(prefix, suffix)?))
    })
}

fn target(value: &Value, condition: Condition) -> Option<&str> {
    let order = match condition {
        Condition::Import => ["browser", "import", "default", "node", "require"],
        Condition::Require => ["browser", "require", "default", "node", "import"],
    };
    match value {
        Value::Array(choices) => choices.iter().find_map(|choice| target(choice, condition)),
        Value::Object(choices) => order
            .into_iter()
            .find_map(|name| target(choices.get(name)?, condition)),
        other => other.as_str(),
    }
}

fn file_or_folder(path: &str, files: &dyn Files) -> Option<Found> {
    let names = ENDINGS.map(|ending| format!("{path}{ending}")).into_iter();
    names
        .filter(|name| EXTENSIONS.iter().any(|extension| name.ends_with(extension)))
        .find_map(|name| files.read(&name).ok().map(|text| (name, text)))
}
