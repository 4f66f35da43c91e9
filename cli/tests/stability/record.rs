//! Records what a release stores, for `stored.rs`. See `docs/stability.md` for when and how to run
//! it.

use std::{env, fs, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http};

use super::stored::releases;

/// API keys and the status of a request with each.
pub(crate) const KEYS: [(&str, u16); 4] = [
    ("valid-key-0001", 200),
    ("revoked-key-0002", 401),
    ("paused-key-0003", 401),
    ("late-key-0004", 200),
];
/// Shows the second deployment and the clear text of the encrypted property.
pub(crate) const RESPONSE: &str = "second s3cret";
/// An incremental backup and the full one before it.
pub(crate) const BACKUPS: [&str; 2] = ["later.backup", "full.backup"];
/// Commands with the JSON that the release printed for them.
pub(crate) const OUTPUTS: &str = "outputs.json";

/// Policies respond by themselves, so that no address of an upstream is stored.
const DEFINITIONS: &str = include_str!("definitions.yaml");

#[test]
#[ignore = "writes the archive of a new release"]
fn record_a_release() -> anyhow::Result<()> {
    let program =
        env::var("RELEASE_PROGRAM").context("RELEASE_PROGRAM: the tidegate of the release")?;
    let name = env::var("RELEASE_NAME").context("RELEASE_NAME: its commit")?;
    let folder = tempfile::tempdir()?;
    let system = System::start_in(&program, folder.path(), &["--no-sample"])?;
    fill(&system)?;
    // RocksDB turns its write-ahead log into tables when it opens, so the archive holds both.
    system.stop()?;
    let system = System::start_in(&program, folder.path(), &["--no-sample"])?;
    system.ok(&["app", "create", "after-restart"])?;
    let backup = |name: &str| folder.path().join(name).display().to_string();
    system.ok(&[
        "cluster",
        "backup",
        "--to",
        &backup(BACKUPS[0]),
        "--incremental-from",
        &backup(BACKUPS[1]),
    ])?;
    eventually("the edge to have the last key", TEST_TIMEOUT, || {
        let key = [("X-Gravitee-Api-Key", KEYS[3].0)];
        Ok(http::get_with(system.edge(0)?, "/orders", &key)?.status == 200)
    })?;
    system.write(OUTPUTS, &serde_json::to_string_pretty(&outputs(&system)?)?)?;
    system.stop()?;
    fs::remove_file(folder.path().join("edge-1/endpoints.json"))?;
    let mut tar = Command::new("tar");
    tar.current_dir(folder.path());
    // RocksDB's text logs name the paths of the recording machine.
    tar.args(["--owner=0", "--group=0", "--exclude=LOG*", "-czf"]);
    tar.arg(releases().join(format!("{name}.tar.gz")));
    tar.args([
        "control-1",
        "edge-1",
        "pki/ca.pem",
        "pki/cluster.key",
        "admin-token",
        "dev.json",
        OUTPUTS,
    ]);
    ensure!(tar.args(BACKUPS).status()?.success());
    Ok(())
}

fn fill(system: &System) -> anyhow::Result<()> {
    let run = |command: &str| system.json(&command.split(' ').collect::<Vec<_>>());
    let backup = |name: &str| system.data_dir().join(name).display().to_string();
    let subscribe = |app: &str, key: &str| -> anyhow::Result<String> {
        run(&format!("app create {app}"))?;
        let created = run(&format!(
            "subscription create --api Orders --plan Keyed --app {app} --api-key {key}"
        ))?;
        Ok(created["id"].as_str().context("an id")?.to_owned())
    };
    system.deploy("first.yaml", DEFINITIONS)?;
    system.deploy("second.yaml", &DEFINITIONS.replace("first {", "second {"))?;
    run("plan close Free --api Orders")?;
    run("deploy Orders --label closed --wait")?;
    run("stop Stopped")?;
    subscribe("shop", KEYS[0].0)?;
    subscribe("former", KEYS[1].0)?;
    let paused = subscribe("paused", KEYS[2].0)?;
    run(&format!("cluster backup --to {}", backup(BACKUPS[1])))?;
    run(&format!("key revoke {}", KEYS[1].0))?;
    run(&format!("subscription pause {paused}"))?;
    subscribe("late", KEYS[3].0)?;
    Ok(())
}

fn outputs(system: &System) -> anyhow::Result<Vec<(Vec<String>, Value)>> {
    let mut commands = [
        "get apis",
        "get applications",
        "get dictionaries",
        "get shared-policy-groups",
        "export Orders --format gravitee",
        "export Stopped --format gravitee",
        "history Orders",
        "history dictionary Regions",
        "plan list --api Orders",
        "subscription list",
    ]
    .map(str::to_owned)
    .to_vec();
    for subscription in system
        .json(&["subscription", "list"])?
        .as_array()
        .context("a list")?
    {
        let id = subscription["id"].as_str().context("an id")?;
        commands.push(format!("key list --subscription {id}"));
    }
    let outputs = commands.iter().map(|command| {
        let words: Vec<&str> = command.split(' ').collect();
        let output = system.json(&words)?;
        Ok((words.into_iter().map(str::to_owned).collect(), output))
    });
    outputs.collect()
}
