//! The advice of `doctor` appears, and ends when the operator follows it.

use std::fs;

use anyhow::Context as _;
use tidegate_testkit::System;

use crate::{
    definitions::{TIDEGATE, keyless_with},
    edges::fixtures::{bundle, join},
};

/// Returns one line for each piece of advice, and fails unless `doctor` exits with 0.
fn advice(system: &System) -> anyhow::Result<String> {
    let diagnosis = system.json(&["cluster", "doctor"])?;
    let advice = diagnosis["advice"].as_array().context("advice")?;
    Ok(advice
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join("\n"))
}

#[test]
fn advice_changes_no_exit_code_and_ends_when_it_is_followed() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let [marker, backup] =
        ["location", "full.backup"].map(|name| folder.path().join(name).display().to_string());
    fs::write(&marker, "\u{feff}the Secret gateway/root\r\n")?;
    let system = System::start_with(
        &TIDEGATE,
        &["--no-sample"],
        &[("TIDEGATE_ROOT_KEY_MARKER", marker.as_str())],
    )?;
    let shop = |spec: &str| keyless_with("Shop", "/shop", ([127, 0, 0, 1], 9).into(), spec);
    let careless = "  properties: [{key: password, value: hush}]
";
    system.deploy("shop.yaml", &shop(careless))?;
    bundle(&system, "spare", &[])?;
    system.ok(&["token", "create", "ci", "--role=viewer", "--ttl=1year"])?;
    join(&system, "careful", &["--forwarded-headers=forwarded"])?;
    let unsafe_settings = ["--trusted-proxies=0.0.0.0/0", "--tags=eu"];
    join(&system, "careless", &unsafe_settings)?;

    let found = advice(&system)?;
    let followed = [
        (
            "ROOT_KEY_ONLINE",
            "root.key on node 1, the Secret gateway/root",
        ),
        ("BACKUP_MISSING", "none"),
        ("SECRET_IN_DEFINITION", "DEFAULT/Shop"),
    ];
    let others = [
        ("ADMIN_TOKEN_ON_NODE", "node 1"),
        ("TOKEN_LONG_LIVED", ""),
        ("JOIN_TOKEN_ANY_TAGS", ""),
        ("PROXIES_UNRESTRICTED", "careless"),
        ("FORWARDED_HEADERS_MISSING", "careless"),
    ];
    for (code, subject) in followed.into_iter().chain(others) {
        assert!(
            found
                .lines()
                .any(|line| line.contains(code) && line.contains(subject)),
            "{code}: {found}"
        );
    }
    assert!(
        !found.contains("careful") && !found.contains("hush"),
        "{found}"
    );

    fs::remove_file(&marker)?;
    fs::remove_file(system.data_dir().join("control-1/root.key"))?;
    system.ok(&["cluster", "backup", "--to", &backup])?;
    system.deploy(
        "shop.yaml",
        &shop("  properties: [{key: password, value: hush, encryptable: true}]\n"),
    )?;
    let found = advice(&system)?;
    assert!(
        followed.iter().all(|(code, _)| !found.contains(code)),
        "{found}"
    );
    Ok(())
}
