//! Rejections and states in `tidegate edges` and `doctor`.

use std::{
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, ensure};
use tidegate_testkit::{System, TEST_TIMEOUT, eventually};
use tidegate_version::VERSION;

use super::{
    fixtures::REJECTED_STEP, fixtures::bundle, fixtures::deploy_rejected, fixtures::finding,
    fixtures::join, fixtures::listed, fixtures::mock, fixtures::shop,
};
use crate::definitions::TIDEGATE;

#[test]
fn programs_edges_and_nodes_show_the_commit_of_their_build() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample"])?;
    for program in ["tidegate", "tidegate-control", "tidegate-edge"] {
        let mut command = Command::new(Path::new(TIDEGATE).with_file_name(program));
        let printed = String::from_utf8(command.arg("--version").output()?.stdout)?;
        assert_eq!(printed, format!("{program} {VERSION}\n"));
    }
    assert!(system.ok(&["edges"])?.contains(VERSION));
    let status = system.json(&["cluster", "status"])?;
    assert_eq!(status["members"][0]["version"], VERSION);
    Ok(())
}

#[test]
fn a_rejection_has_a_name_and_a_time_until_the_api_is_fixed() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample"])?;
    deploy_rejected(&system, &shop(REJECTED_STEP))?;
    let edge = listed(&system, "edge-1")?;
    let rejection = edge["lastRefusal"].as_str().context("a rejection")?;
    assert!(
        rejection.starts_with("invalid-definition: api \"Shop\": "),
        "{edge}"
    );
    assert!(edge["lastRefusalAt"].is_string(), "{edge}");
    assert_eq!(edge["lastRejection"], rejection);

    let other = crate::definitions::keyless("Other", "/other", super::fixtures::UNUSED);
    system.deploy("other.yaml", &other)?;
    let again = listed(&system, "edge-1")?;
    assert_eq!(again["lastRefusalAt"], edge["lastRefusalAt"]);

    system.deploy("shop.yaml", &shop(&mock("fixed")))?;
    let edge = listed(&system, "edge-1")?;
    assert!(
        edge["lastRefusal"].is_null() && edge["lastRefusalAt"].is_null(),
        "{edge}"
    );
    Ok(())
}

#[test]
fn an_edge_with_tags_that_its_token_forbids_is_listed_as_rejected() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let bundle = bundle(&system, "fra", &["--tags", "eu"])?;
    system.add_edge("fra", &bundle, &["--tags", "us"])?;
    eventually("the edge to be listed", TEST_TIMEOUT, || {
        Ok(listed(&system, "fra")?["state"] == "REJECTED")
    })?;
    let edge = listed(&system, "fra")?;
    let reason = "BAD_TAGS: the token of this edge allows none of its tags, only eu";
    assert_eq!(edge["lastRefusal"], reason);
    assert_eq!(edge["tags"][0], "us");
    let found = finding(&system, "EDGES_REJECTED")?.context("a finding")?;
    assert!(found.ends_with(": fra"), "{found}");

    system.kill("fra")?;
    system.add_edge("fra", &bundle, &["--tags", "eu"])?;
    eventually("the corrected edge to connect", TEST_TIMEOUT, || {
        let edge = listed(&system, "fra")?;
        Ok(edge["state"] == "CONNECTED" && edge["lastRefusal"].is_null())
    })
}

/// A process that is killed when dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn two_processes_with_one_identity_are_listed_as_a_duplicate() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample", "--edges", "0"])?;
    join(&system, "fra", &[])?;
    let since = listed(&system, "fra")?["connectedSince"].clone();
    let stopped = system.kill("fra")?;
    let (original, copy) = (
        system.data_dir().join("fra"),
        system.data_dir().join("copy"),
    );
    let copied = Command::new("cp")
        .arg("-a")
        .args([&original, &copy])
        .status();
    ensure!(copied?.success(), "the data directory is not copied");
    system.restart(&stopped)?;
    eventually("a restart to be no duplicate", TEST_TIMEOUT, || {
        let edge = listed(&system, "fra")?;
        Ok(edge["connectedSince"] != since && edge["state"] == "CONNECTED")
    })?;

    let mut second = Command::new(stopped.arguments().first().context("a program")?);
    second
        .arg("--data-dir")
        .arg(&copy)
        .args(["--edge-id", "fra"]);
    second.args(["--http", "127.0.0.1:0", "--technical", "127.0.0.1:0"]);
    let _second = Running(second.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?);
    eventually("the duplicate to be listed", TEST_TIMEOUT, || {
        Ok(listed(&system, "fra")?["state"] == "DUPLICATE")
    })?;
    let found = finding(&system, "EDGES_DUPLICATE")?.context("a finding")?;
    assert!(found.ends_with(": fra"), "{found}");
    Ok(())
}
