//! `edit`: a definition in the user's editor, stored when it was changed.

use std::{env, fs, io::Write as _, process::Command};

use tidegate_check::edition::Unconvertible;

use super::{apply, conversion::Conversion, export};
use crate::{
    args::{ApplyArgs, EditArgs, FilesArgs, Global, ResourceRef, Version},
    commands::client::Kind,
    failure::Failure,
    output,
};

/// The document carries its etag, so a concurrent change is not overwritten.
pub(crate) async fn run(global: &Global, args: EditArgs) -> Result<(), Failure> {
    let what = ResourceRef::from_args(
        args.name,
        args.name_behind_kind,
        args.kind,
        Kind::is_editable,
    );
    let what = what.map_err(Failure::usage)?;
    let name = what.name.clone();
    let stored = export::definition(global, what, Version::DRAFT).await?;
    let mut conversion = Conversion::new(match args.edition {
        Some(_) => Unconvertible::Convert,
        None => Unconvertible::Keep,
    });
    let before = conversion.convert(&name, &stored)?.commented().into_bytes();
    let mut file = tempfile::Builder::new().suffix(".yaml").tempfile()?;
    file.write_all(&before)?;
    open_editor(file.path())?;
    let after = fs::read(file.path())?;
    if after == before {
        output::note("nothing was changed");
        return Ok(());
    }
    export::warn(&conversion.warnings);
    let dry_run = args.dry_run;
    let args = ApplyArgs {
        files: FilesArgs {
            files: vec![file.path().to_owned()],
            ..FilesArgs::default()
        },
        dry_run,
        allow_breaking: args.allow_breaking,
        ..ApplyArgs::default()
    };
    let stored = apply::apply(global, args).await;
    if stored.is_err() || dry_run {
        let (_, path) = file.keep().map_err(|error| Failure::from(error.error))?;
        output::note(&format!("your changes are saved in {}", path.display()));
    }
    stored
}

/// Waits for the editor, which may be a command with options.
fn open_editor(path: &std::path::Path) -> Result<(), Failure> {
    let chosen = |name| env::var_os(name).filter(|command| !command.is_empty());
    let chosen = ["VISUAL", "EDITOR"].into_iter().find_map(chosen);
    let mut command = chosen.unwrap_or_else(|| "vi".into());
    command.push(" \"$0\"");
    let status = Command::new("sh")
        .arg("-c")
        .arg(&command)
        .arg(path)
        .status()?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::failed("the editor failed: nothing was changed"))
}
