//! Before an upgrade, `lint` names what will be rejected or will change, in the export of the latest release.

use std::{collections::BTreeSet, process::Command};

use anyhow::Context as _;
use serde_json::Value;
use tidegate_testkit::released::{LATEST, latest_programs};

use super::archive::Archive;
use crate::definitions::TIDEGATE;

#[test]
#[ignore = "builds the latest release; run by make chaos"]
fn lint_names_the_objects_that_an_upgrade_affects() -> anyhow::Result<()> {
    let released = latest_programs()?.join("tidegate").display().to_string();
    let archive = Archive::unpack(LATEST)?;
    let export = archive.folder().join("export");
    let folder = export.display().to_string();
    let system = archive.start_node_of(&released)?;
    system.ok(&["export", "--all", &folder, "--format", "v2"])?;

    let mut lint = Command::new(&*TIDEGATE);
    let output = lint
        .current_dir(&export)
        .args(["lint", "-o", "json", "."])
        .output()?;
    let report: Value = serde_json::from_slice(&output.stdout)?;
    let files = |list: &str, code: Option<&str>| {
        let findings = report[list].as_array().context("a list")?.iter();
        let selected = findings.filter(|finding| code.is_none_or(|code| finding["code"] == code));
        let sources = selected.filter_map(|finding| finding["source"].as_str());
        let names = sources.filter_map(|source| source.rsplit('/').next()?.split(".yaml").next());
        anyhow::Ok(names.collect::<BTreeSet<_>>())
    };
    assert_eq!(
        files("violations", None)?,
        ["eu-suspended", "guarded", "shop"].into()
    );
    assert_eq!(
        files("notices", Some("converted"))?,
        ["acme", "guard"].into()
    );
    assert_eq!(output.status.code(), Some(1));
    Ok(())
}
