//! Project tooling: lints, generated documentation, fuzzing and release builds.

mod deny;
mod docs;
mod error_keys;
mod fuzz;
mod kafka_schema;
mod policy_folders;
mod programs;
mod release;
mod report;
mod tidy;

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use anyhow::{Context as _, bail};

const USAGE: &str = "usage: cargo xtask tidy | deny | report | docs [--check] | fuzz MINUTES | release | kafka-schema DIR";

fn main() -> anyhow::Result<ExitCode> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let root = root()?;
    match arguments.as_slice() {
        ["tidy"] => tidy::run(&root),
        ["deny"] => return deny::run(&root),
        ["report"] => report::print(&root),
        ["docs"] => docs::write(&root),
        ["docs", "--check"] => docs::check(&root),
        ["fuzz", minutes] => fuzz::run(&root, minutes.parse().context("MINUTES is a number")?),
        ["release"] => release::run(&root),

        ["kafka-schema", directory] => kafka_schema::write(&root, Path::new(directory)),
        _ => bail!(USAGE),
    }?;
    Ok(ExitCode::SUCCESS)
}

fn root() -> anyhow::Result<PathBuf> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    Ok(here
        .parent()
        .context("xtask lies in the workspace")?
        .to_owned())
}
