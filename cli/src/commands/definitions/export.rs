//! `export`: one definition, or a whole environment as a directory that `apply` accepts.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_check::edition::Unconvertible;
use tidegate_model::slug;

use super::{conversion::Conversion, export_access};
use crate::{
    args::{ExportArgs, FormatArgument, Global, ResourceRef, Version},
    commands::{
        apis,
        client::{Kind, documents::manifest},
        kinds::KINDS,
        portal::media,
        routing,
    },
    failure::Failure,
    output,
};

/// What only a backup has.
const NEVER_EXPORTED: &str = "subscriptions and their keys, passwords, tokens, deployment history, reviews, the audit log and analytics";
/// About what fits into one log entry.
const REQUEST_BYTES_MAX: usize = 15 << 20;

/// File contents by relative path.
type Files = BTreeMap<PathBuf, String>;

pub(crate) async fn run(global: &Global, args: ExportArgs) -> Result<(), Failure> {
    let (format, conversion) = match args.format {
        None => (FormatArgument::Tidegate, Some(Unconvertible::Keep)),
        Some(FormatArgument::V2) => (FormatArgument::Tidegate, Some(Unconvertible::Convert)),
        Some(other) => (other, None),
    };
    let conversion = conversion.map(Conversion::new);
    let version = Version {
        format,
        number: args.number,
    };
    match (args.all, args.name) {
        (Some(folder), _) if version == Version::DRAFT => {
            write_all(global, &folder, conversion).await
        }
        (Some(_), _) => Err(Failure::usage(
            "--all writes only the formats tidegate and v2",
        )),
        (None, Some(name)) => {
            let what =
                ResourceRef::from_args(name, args.name_behind_kind, args.kind, Kind::is_editable);
            let what = what.map_err(Failure::usage)?;
            let name = what.name.clone();
            let content = if args.exclude.is_empty() {
                definition(global, what, version).await?
            } else if what.kind.name == apis::KIND.name {
                apis::export_without(global, what.name, version, args.exclude).await?
            } else {
                return Err(Failure::usage("--exclude applies only to APIs"));
            };
            let Some(mut conversion) = conversion else {
                return output::raw(&content);
            };
            output::raw(conversion.convert(&name, &content)?.text.as_bytes())?;
            warn(&conversion.warnings);
            conversion.finish()
        }
        (None, None) => Err(Failure::usage("specify a resource to export, or --all DIR")),
    }
}

pub(super) fn warn(lines: &[String]) {
    for line in lines {
        output::note(&format!("warning: {line}"));
    }
}

/// Returns the text of one definition. A draft includes its etag.
pub(super) async fn definition(
    global: &Global,
    what: ResourceRef,
    version: Version,
) -> Result<Vec<u8>, Failure> {
    let client = what.kind.client;
    match what.kind.plain {
        Some(plain) if version == Version::DRAFT => {
            let resource = get_plain(global, what.kind, what.name).await?;
            Ok(manifest(plain, &resource.document, resource.etag)?.into_bytes())
        }
        _ => client.export(global, what.name, version).await,
    }
}

/// The part of a rendered plain resource that its manifest needs.
#[derive(Deserialize)]
struct PlainResource {
    etag: Option<String>,
    document: Value,
}

async fn get_plain(global: &Global, kind: &Kind, name: String) -> Result<PlainResource, Failure> {
    PlainResource::deserialize(kind.client.get(global, name).await?)
        .map_err(|error| Failure::failed(format!("cannot export the {}: {error}", kind.name)))
}

/// What the caller may read of an environment.
struct Contents {
    files: Files,
    /// A warning for each part that the caller may not read.
    left_out: Vec<String>,
    /// Whether the caller may not read gateways and routes. That is no warning, because few roles may, and there may be none.
    lacks_routing: bool,
}

async fn read_all(global: &Global) -> Result<Contents, Failure> {
    let mut lacks_routing = false;
    let (mut files, mut left_out) = (Files::new(), Vec::new());
    for kind in KINDS {
        let Some(subfolder) = kind.folder else {
            continue;
        };
        let exported = match manifests(global, kind).await {
            Err(failure) if failure.is_denied() && routing::is_routing(kind) => {
                lacks_routing = true;
                continue;
            }
            // A team member may read APIs without reading what the whole environment shares.
            Err(failure) if failure.is_denied() && kind.name != apis::KIND.name => {
                left_out.push(format!("{subfolder} left out: {failure}"));
                continue;
            }
            exported => exported?,
        };
        for (name, text) in exported {
            add(&mut files, subfolder, &name, text);
        }
    }
    for (subfolder, exported) in [
        ("media", media::manifests(global).await),
        (
            "access",
            export_access::manifests(global, &mut left_out).await,
        ),
    ] {
        match exported {
            Err(failure) if failure.is_denied() => {
                left_out.push(format!("{subfolder} left out: {failure}"))
            }
            exported => exported?
                .into_iter()
                .for_each(|(name, text)| add(&mut files, subfolder, &name, text)),
        }
    }
    Ok(Contents {
        files,
        left_out,
        lacks_routing,
    })
}

async fn write_all(
    global: &Global,
    folder: &Path,
    mut conversion: Option<Conversion>,
) -> Result<(), Failure> {
    ensure_empty(folder)?;
    let Contents {
        mut files,
        mut left_out,
        lacks_routing,
    } = read_all(global).await?;
    if let Some(conversion) = &mut conversion {
        for (path, text) in &mut files {
            let name = path.display().to_string();
            *text = conversion.convert(&name, text.as_bytes())?.text;
        }
        left_out.append(&mut conversion.warnings);
    }
    left_out.extend(limits(&files));
    warn(&left_out);
    let routing = if lacks_routing {
        "; without the permission GATEWAY, gateways and routes"
    } else {
        ""
    };
    output::note(&format!("not in an export: {NEVER_EXPORTED}{routing}"));
    left_out.push(NEVER_EXPORTED.to_owned());
    for (relative_path, text) in &files {
        let path = folder.join(relative_path);
        let explain = |error| Failure::failed(format!("cannot write {}: {error}", path.display()));
        fs::create_dir_all(path.parent().unwrap_or(folder))
            .and_then(|()| fs::write(&path, text))
            .map_err(explain)?;
    }
    let (count, folder) = (files.len(), folder.display());
    let unit = if count == 1 { "file" } else { "files" };
    output::outcome(
        global.output,
        &format!("{count} {unit} in {folder}"),
        &json!({ "files": files.keys().collect::<Vec<_>>(), "folder": folder.to_string(), "leftOut": left_out }),
    )?;
    conversion.as_ref().map_or(Ok(()), Conversion::finish)
}

/// Describes what keeps the files from being applied to another cluster as they are.
fn limits(files: &Files) -> Vec<String> {
    let sealed = files.iter().filter(|(_, text)| {
        text.split([' ', '\n', '"', '\''])
            .any(tidegate_sealing::is_sealed)
    });
    let mut limits: Vec<_> = sealed
        .map(|(path, _)| {
            format!(
                "{} has encrypted values, which open only in this environment of this cluster",
                path.display()
            )
        })
        .collect();
    if files.values().map(String::len).sum::<usize>() > REQUEST_BYTES_MAX {
        limits.push("the files may be too large for one `apply`: give it the folders apis and media first, in parts".to_owned());
    }
    limits
}

/// Rejects a non-empty directory: a stale file would make `apply` recreate a deleted resource.
fn ensure_empty(folder: &Path) -> Result<(), Failure> {
    let is_visible = |entry: &fs::DirEntry| !entry.file_name().as_encoded_bytes().starts_with(b".");
    let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
    if entries.any(|entry| is_visible(&entry)) {
        let folder = folder.display();
        return Err(Failure::failed(format!(
            "{folder} is not empty: remove it first, so that no stale files remain"
        )));
    }
    Ok(())
}

/// Files omit the etag, because they are kept and applied repeatedly.
async fn manifests(global: &Global, kind: &Kind) -> Result<Vec<(String, String)>, Failure> {
    let Some(plain) = kind.plain else {
        return kind.client.manifests(global).await;
    };
    let mut manifests = Vec::new();
    for row in routing::exportable(kind, kind.client.list(global).await?) {
        let text = |field: &str| row[field].as_str().unwrap_or_default().to_owned();
        let resource = get_plain(global, kind, text("id")).await?;
        manifests.push((text("name"), manifest(plain, &resource.document, None)?));
    }
    Ok(manifests)
}

/// Adds a file named after its resource, with a numeric suffix on collision.
fn add(files: &mut Files, folder: &str, name: &str, text: String) {
    let (folder, name) = (Path::new(folder), slug(name));
    let mut path = folder.join(format!("{name}.yaml"));
    let mut number = 1;
    while files.contains_key(&path) {
        number += 1;
        path = folder.join(format!("{name}-{number}.yaml"));
    }
    files.insert(path, text);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colliding_names_get_suffix() {
        let mut files = Files::new();
        for name in ["My API", "my-api", "my_api", "my api 2"] {
            add(&mut files, "apis", name, name.to_owned());
        }
        assert_eq!(files.len(), 4, "{files:?}");
        assert_eq!(files[Path::new("apis/my-api.yaml")], "My API");
    }

    #[test]
    fn a_folder_with_files_is_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join(".git")).unwrap();
        assert!(ensure_empty(folder.path()).is_ok());
        assert!(ensure_empty(&folder.path().join("new")).is_ok());
        fs::write(folder.path().join("old.yaml"), "").unwrap();
        assert!(ensure_empty(folder.path()).is_err());
    }
}
