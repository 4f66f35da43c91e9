//! Running edges and saved logins reject a server that has the key of a revoked CA.

use std::{fs, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, free_port};

use super::extra_node::ExtraNode;
use crate::{
    definitions::TIDEGATE,
    edges::fixtures::{bundle, listed, relay_url},
};

fn read(system: &System, name: &str) -> anyhow::Result<String> {
    Ok(fs::read_to_string(system.data_dir().join(name))?)
}

/// Runs a command with the saved login, and fails with its error output.
fn as_operator(system: &System, arguments: &[&str]) -> anyhow::Result<()> {
    let output = Command::new(&*TIDEGATE)
        .env_clear()
        .env("HOME", system.data_dir())
        .args(arguments)
        .output()?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}

#[test]
fn edges_and_logins_reject_a_server_with_the_revoked_ca() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let grant = bundle(&system, "relay", &["--relays"])?;
    let relay = system.add_edge("relay", &grant, &["--relay", "127.0.0.1:0"])?;
    let via = relay_url(&relay)?;
    system.add_edge("leaf", &bundle(&system, "leaf", &[])?, &["--via", &via])?;
    eventually("the edge to follow the relay", TEST_TIMEOUT, || {
        Ok(listed(&system, "leaf")?["relay"] == "relay")
    })?;
    let endpoints = system.endpoints_file().display().to_string();
    as_operator(&system, &["--endpoints", &endpoints, "login"])?;
    let old_key = system.data_dir().join("old.key").display().to_string();
    system.ok(&["cluster", "export-key", &old_key])?;
    let old_ca = read(&system, "pki/ca.pem")?;

    system.ok(&["cluster", "rotate", "secrets", "--compromised"])?;
    system.ok(&["cluster", "rotate", "ca"])?;
    for file in ["relay/membership.json", "leaf/membership.json"] {
        eventually(
            "the edge to renew with the new CA alone",
            TEST_TIMEOUT,
            || {
                let stored: Value = serde_json::from_str(&read(&system, file)?)?;
                let current = read(&system, "pki/ca.pem")?;
                Ok(!current.contains(&old_ca) && stored["authorities"] == current)
            },
        )?;
    }
    as_operator(&system, &["whoami"])?;

    let port = system.address("control", 0, "grpc")?.port();
    system.kill("control-1")?;
    let plan: Value = serde_json::from_str(&read(&system, "dev.json")?)?;
    let id = plan["cluster_id"].as_str().context("a cluster ID")?;
    let settings = [
        "--bootstrap",
        "--rest",
        "127.0.0.1:0",
        "--cluster-id",
        id,
        "--cluster-key",
        &old_key,
    ];
    let _server = ExtraNode::spawn(system.data_dir().join("old"), port, free_port()?, &settings)?;
    eventually("the login to reject the server", TEST_TIMEOUT, || {
        let outcome = as_operator(&system, &["whoami"]);
        Ok(outcome.is_err_and(|error| error.to_string().contains("not signed by the given CA")))
    })?;
    eventually("the edge to reject the server", TEST_TIMEOUT, || {
        let log = read(&system, "logs/relay.log")?;
        Ok(log
            .lines()
            .any(|line| line.contains("cannot connect") && line.contains("UnknownIssuer")))
    })
}
