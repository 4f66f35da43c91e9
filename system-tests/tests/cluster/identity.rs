//! Certificates and keys of real edges and nodes: renewed, replaced and revoked under traffic.

use std::{
    io::{BufRead as _, BufReader},
    process::Stdio,
    time::{Duration, SystemTime},
};

use crate::definitions::{TIDEGATE, keyless};
use anyhow::Context as _;
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, Traffic, Upstream, eventually, http, within};

/// Certificate lifetime in the expiry tests.
const LIFE_SECONDS: u64 = 6;

/// Returns an edge's `/_node` status.
fn node(system: &System, edge: usize) -> anyhow::Result<Value> {
    http::get(system.address("edges", edge, "technical")?, "/_node")?.json()
}

fn certificate_expiry(system: &System, edge: usize) -> anyhow::Result<i64> {
    node(system, edge)?["certificateExpiry"]
        .as_i64()
        .context("it has a certificate")
}

/// Deploys an API and waits until these edges serve it.
fn deploy(system: &System, name: &str, upstream: &Upstream, edges: &[usize]) -> anyhow::Result<()> {
    let path = format!("/{}", name.to_lowercase());
    let file = system.write("api.yaml", &keyless(name, &path, upstream.address()))?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;
    for edge in edges {
        eventually(&format!("{name} on edge {edge}"), TEST_TIMEOUT, || {
            Ok(http::get(system.edge(*edge)?, &path)?.status == 200)
        })?;
    }
    Ok(())
}

#[test]
#[ignore = "waits for the timeouts of a cluster: make peers"]
fn certificates_renew_without_disruption() -> anyhow::Result<()> {
    let life = format!("{LIFE_SECONDS}s");
    let life = [("TIDEGATE_CERTIFICATE_LIFETIME", life.as_str())];
    let system = System::start_with(&TIDEGATE, &["--nodes", "3", "--no-sample"], &life)?;
    let upstream = Upstream::start("steady")?;
    deploy(&system, "Steady", &upstream, &[0])?;
    let traffic = Traffic::start(system.edge(0)?, "/steady");
    let first = certificate_expiry(&system, 0)?;
    eventually("the third certificate", TEST_TIMEOUT, || {
        Ok(certificate_expiry(&system, 0)? >= first + 8)
    })?;
    deploy(&system, "Later", &upstream, &[0])?;
    assert_eq!(traffic.finish().1, 0, "no request failed");

    // The certificate expires while the edge is suspended; its key lets it renew.
    let last = u64::try_from(certificate_expiry(&system, 0)?)?;
    let edge = system.kill("edge-1")?;
    eventually("the certificate to end", TEST_TIMEOUT, || {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?;
        // The certificate may have been renewed at the last moment.
        Ok(now.as_secs() > last + LIFE_SECONDS)
    })?;
    system.restart(&edge)?;
    deploy(&system, "Awake", &upstream, &[0])
}

#[test]
fn keys_are_replaced_under_traffic_and_no_edge_is_left_behind() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "2", "--no-sample"])?;
    let upstream = Upstream::start("steady")?;
    deploy(&system, "Steady", &upstream, &[0, 1])?;
    let traffic = Traffic::start(system.edge(0)?, "/steady");
    // One edge is down during all rotations.
    let away = system.kill("edge-2")?;

    let root_key = system.data_dir().join("control-1/root.key");
    let root_key = root_key.display().to_string();
    for round in 2..4 {
        let output_text = system.ok(&["cluster", "rotate", "ca"])?;
        assert!(
            output_text.contains(&format!("authority {round} ")),
            "{output_text}"
        );
        deploy(&system, &format!("Ca{round}"), &upstream, &[0])?;
        let rotate = ["cluster", "rotate", "signing-key", "--root-key", &root_key];
        let output_text = system.ok(&rotate)?;
        assert!(
            output_text.contains(&format!("keyset {round}")),
            "{output_text}"
        );
        deploy(&system, &format!("Key{round}"), &upstream, &[0])?;
    }
    // The key may be compromised, so everything is signed again.
    let rotate = ["cluster", "rotate", "signing-key", "--root-key", &root_key];
    let output_text = system.ok(&[&rotate[..], &["--compromised"]].concat())?;
    assert!(output_text.contains("keyset 4"), "{output_text}");
    assert_eq!(system.json(&["cluster", "status"])?["epoch"], 2);
    deploy(&system, "Stolen", &upstream, &[0])?;
    // A node that was down for years starts from the contents of that file.
    eventually("the file of the nodes to follow", TEST_TIMEOUT, || {
        let file = std::fs::read(system.data_dir().join("pki/cluster.key"))?;
        let file: Value = serde_json::from_slice(&file)?;
        Ok(file["authorities"].as_array().map(Vec::len) == Some(3))
    })?;
    // Nodes and edges reconnect under the new CA.
    let node = system.kill("control-2")?;
    system.restart(&node)?;
    system.restart(&away)?;
    deploy(&system, "Last", &upstream, &[0, 1])?;
    for path in ["/ca3", "/key3", "/steady"] {
        assert_eq!(http::get(system.edge(1)?, path)?.status, 200, "{path}");
    }
    for edge in 0..2 {
        let alarms = node_alarms(&system, edge)?;
        assert_eq!(alarms, Value::Object(serde_json::Map::new()));
    }
    let (sent, failed) = traffic.finish();
    assert!(sent > 0 && failed == 0, "{failed} of {sent} failed");

    let stranger = system.write("stranger.key", "nonsense")?;
    let rejected = ["cluster", "rotate", "signing-key", "--root-key", &stranger];
    assert!(system.fails(&rejected)?.contains("stranger.key"));

    // The edges' caches also verify without a control plane.
    for node in 1..4 {
        system.kill(&format!("control-{node}"))?;
    }
    let edge = system.kill("edge-1")?;
    system.restart(&edge)?;
    eventually("the edge to serve what it keeps", TEST_TIMEOUT, || {
        Ok(http::get(system.edge(0)?, "/last").is_ok_and(|response| response.status == 200))
    })
}

fn node_alarms(system: &System, edge: usize) -> anyhow::Result<Value> {
    Ok(node(system, edge)?["alarms"].clone())
}

#[test]
fn a_revoked_edge_gets_nothing_new_and_serves_what_it_has() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "2", "--no-sample"])?;
    let upstream = Upstream::start("steady")?;
    deploy(&system, "Steady", &upstream, &[0, 1])?;
    system.ok(&["edges", "revoke", "edge-1"])?;
    within("its stream to be cut", Duration::from_secs(1), || {
        Ok(node(&system, 0)?["connected"] == false)
    })?;
    deploy(&system, "Later", &upstream, &[1])?;
    assert_eq!(http::get(system.edge(0)?, "/later")?.status, 404);
    eventually("it not to be ready", TEST_TIMEOUT, || {
        Ok(node(&system, 0)?["ready"] == false)
    })?;
    assert_eq!(http::get(system.edge(0)?, "/steady")?.status, 200);

    let mut watch = system
        .command(&["watch", "identity", "--after", "1"])
        .stdout(Stdio::piped())
        .spawn()?;
    let changes = BufReader::new(watch.stdout.take().context("it is piped")?);
    let mut changes = changes.lines().map_while(Result::ok);
    // Match on the actor, to skip the event of the edge's own join by token.
    let revoked = std::thread::spawn(move || {
        changes.any(|line| line.contains("edge-1") && line.ends_with("by admin"))
    });
    let notified = eventually("the change to be told", TEST_TIMEOUT, || {
        Ok(revoked.is_finished())
    });
    watch.kill()?;
    watch.wait()?;
    notified?;
    assert!(revoked.join().is_ok_and(|is_told| is_told));

    let output_text = system.fails(&["edges", "revoke", "missing-edge"])?;
    assert!(output_text.contains("missing-edge"), "{output_text}");
    Ok(())
}
