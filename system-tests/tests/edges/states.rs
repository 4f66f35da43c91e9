//! Rejections and states in `tidegate edges` and `doctor`.

use std::{
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http, wait_for};
use tidegate_version::VERSION;

use super::fixtures::{REJECTED_STEP, bundle, deploy_rejected, finding, join, listed, mock, shop};
use crate::definitions::TIDEGATE;

#[test]
fn programs_edges_and_nodes_show_the_commit_of_their_build() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    for program in ["tidegate", "tidegate-control", "tidegate-edge"] {
        let mut command = Command::new(Path::new(&*TIDEGATE).with_file_name(program));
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
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    deploy_rejected(&system, &shop(REJECTED_STEP))?;
    let edge = listed(&system, "edge-1")?;
    let rejection = edge["lastRejection"].as_str().context("a rejection")?;
    assert!(
        rejection.starts_with("invalid-definition: api \"Shop\": "),
        "{edge}"
    );
    assert!(edge["lastRejectionAt"].is_string(), "{edge}");
    assert_eq!(edge["lastRejection"], rejection);

    let other = crate::definitions::keyless("Other", "/other", super::fixtures::UNUSED);
    system.deploy("other.yaml", &other)?;
    let again = listed(&system, "edge-1")?;
    assert_eq!(again["lastRejectionAt"], edge["lastRejectionAt"]);

    system.deploy("shop.yaml", &shop(&mock("fixed")))?;
    let edge = listed(&system, "edge-1")?;
    assert!(
        edge["lastRejection"].is_null() && edge["lastRejectionAt"].is_null(),
        "{edge}"
    );
    Ok(())
}

#[test]
fn an_edge_with_tags_that_its_token_forbids_is_listed_as_rejected() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let bundle = bundle(&system, "fra", &["--tags", "eu"])?;
    system.add_edge("fra", &bundle, &["--tags", "us"])?;
    eventually("the edge to be listed", TEST_TIMEOUT, || {
        Ok(listed(&system, "fra")?["state"] == "REJECTED")
    })?;
    let edge = listed(&system, "fra")?;
    let reason = "BAD_TAGS: the token of this edge allows none of its tags, only eu";
    assert_eq!(edge["lastRejection"], reason);
    assert_eq!(edge["tags"][0], "us");
    let found = finding(&system, "EDGES_REJECTED")?.context("a finding")?;
    assert!(found.ends_with(": fra"), "{found}");

    system.kill("fra")?;
    system.add_edge("fra", &bundle, &["--tags", "eu"])?;
    eventually("the corrected edge to connect", TEST_TIMEOUT, || {
        let edge = listed(&system, "fra")?;
        Ok(edge["state"] == "CONNECTED" && edge["lastRejection"].is_null())
    })
}

#[test]
fn a_revoked_edge_that_starts_is_not_ready_and_doctor_names_it() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let used = bundle(&system, "fra", &[])?;
    let start = |bundle: &str, status| {
        let edge = system.add_edge("fra", bundle, &[])?.of("technical")?;
        eventually("the readiness", TEST_TIMEOUT, || {
            Ok(http::get(edge, "/health/ready")?.status == status)
        })
    };
    let stop = || -> anyhow::Result<()> {
        system.kill("fra")?;
        Ok(std::fs::remove_file(
            system.data_dir().join("fra/endpoints.json"),
        )?)
    };
    start(&used, 200)?;
    stop()?;
    system.ok(&["edges", "revoke", "fra"])?;
    start(&used, 503)?;
    let found = wait_for("a finding", TEST_TIMEOUT, || {
        finding(&system, "EDGES_REVOKED_RUNNING")
    })?;
    assert!(found.ends_with(": fra"), "{found}");
    stop()?;
    start(&bundle(&system, "new", &[])?, 200)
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
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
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

#[test]
fn an_edge_that_drains_is_listed_as_draining_and_keeps_no_connection_alive() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let edge = join(&system, "fra", &["--drain-delay", "5m"])?;
    let closes = || -> anyhow::Result<bool> {
        let mut connection = http::Connection::open(edge)?;
        connection.send_get(edge, "/", &[])?;
        Ok(connection.receive("GET")?.header("connection") == Some("close"))
    };
    assert!(!closes()?);
    system.signal("fra", Signal::SIGINT)?;
    eventually("the edge to drain", TEST_TIMEOUT, || {
        Ok(listed(&system, "fra")?["state"] == "DRAINING")
    })?;
    assert!(closes()?);
    system.kill("fra").map(drop)
}

#[test]
fn an_expired_listener_certificate_is_a_finding_a_metric_and_a_log_line() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let (key, mut params) = (
        rcgen::KeyPair::generate()?,
        rcgen::CertificateParams::new(["localhost".to_owned()])?,
    );
    params.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let certificate = system.write("expired.pem", &params.self_signed(&key)?.pem())?;
    let key = system.write("expired.key", &key.serialize_pem())?;
    let settings = [
        "--https",
        "127.0.0.1:0",
        "--tls-cert",
        &certificate,
        "--tls-key",
        &key,
    ];
    let edge = system.add_edge("fra", &bundle(&system, "fra", &[])?, &settings)?;

    let found = wait_for("the finding", TEST_TIMEOUT, || {
        finding(&system, "LISTENER_CERTIFICATE_ENDS")
    })?;
    assert!(
        found.contains("expired.pem on fra (2020-01-01T00:00:00Z)"),
        "{found}"
    );
    let metrics = http::get(edge.of("technical")?, "/metrics")?.text();
    assert!(metrics.contains("expired.pem\"} 1577836800"), "{metrics}");
    assert!(
        std::fs::read_to_string(system.data_dir().join("logs/fra.log"))?.contains("has expired")
    );
    Ok(())
}
