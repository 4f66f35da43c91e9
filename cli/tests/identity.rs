//! Certificates and keys of real edges and nodes: renewed, replaced and revoked while requests go on.

use std::{
    io::{BufRead as _, BufReader},
    process::Stdio,
    time::{Duration, SystemTime},
};

use crate::definitions::{TIDEGATE, keyless};
use anyhow::Context as _;
use serde_json::Value;
use tidegate_testkit::{PATIENCE, System, Traffic, Upstream, eventually, http, within};

/// Life of certificates where they are to end.
const LIFE_SECONDS: u64 = 6;

/// What an edge says of itself.
fn node(system: &System, edge: usize) -> anyhow::Result<Value> {
    http::get(system.address("edges", edge, "technical")?, "/_node")?.json()
}

fn certificate_end(system: &System, edge: usize) -> anyhow::Result<i64> {
    node(system, edge)?["certificateEnd"]
        .as_i64()
        .context("it has a certificate")
}

/// Deploys an API and waits until these edges serve it.
fn deploy(system: &System, name: &str, upstream: &Upstream, edges: &[usize]) -> anyhow::Result<()> {
    let path = format!("/{}", name.to_lowercase());
    let file = system.write("api.yaml", &keyless(name, &path, upstream.address()))?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;
    for edge in edges {
        eventually(&format!("{name} on edge {edge}"), PATIENCE, || {
            Ok(http::get(system.edge(*edge)?, &path)?.status == 200)
        })?;
    }
    Ok(())
}

#[test]
fn certificates_of_edges_and_nodes_are_renewed_without_anybody_noticing() -> anyhow::Result<()> {
    let life = format!("{LIFE_SECONDS}s");
    let life = [("TIDEGATE_CERTIFICATE_LIFE", life.as_str())];
    let system = System::start_with(TIDEGATE, &["--nodes", "3", "--no-sample"], &life)?;
    let upstream = Upstream::start("steady")?;
    deploy(&system, "Steady", &upstream, &[0])?;
    let traffic = Traffic::start(system.edge(0)?, "/steady");
    let first = certificate_end(&system, 0)?;
    eventually("the third certificate", PATIENCE, || {
        Ok(certificate_end(&system, 0)? >= first + 8)
    })?;
    deploy(&system, "Later", &upstream, &[0])?;
    assert_eq!(traffic.finish().1, 0, "no request failed");

    // Nobody renews while it sleeps; its key brings it back.
    let last = u64::try_from(certificate_end(&system, 0)?)?;
    let edge = system.kill("edge-1")?;
    eventually("the certificate to end", PATIENCE, || {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH)?;
        // It may have got another one in the last moment.
        Ok(now.as_secs() > last + LIFE_SECONDS)
    })?;
    system.revive(&edge)?;
    deploy(&system, "Awake", &upstream, &[0])
}

#[test]
fn keys_are_replaced_under_traffic_and_no_edge_is_left_behind() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--nodes", "3", "--edges", "2", "--no-sample"])?;
    let upstream = Upstream::start("steady")?;
    deploy(&system, "Steady", &upstream, &[0, 1])?;
    let traffic = Traffic::start(system.edge(0)?, "/steady");
    // One edge misses everything.
    let away = system.kill("edge-2")?;

    let root_key = system.data_dir().join("control-1/root.key");
    let root_key = root_key.display().to_string();
    for round in 2..4 {
        let said = system.ok(&["cluster", "rotate", "ca"])?;
        assert!(said.contains(&format!("authority {round} ")), "{said}");
        deploy(&system, &format!("Ca{round}"), &upstream, &[0])?;
        let rotate = ["cluster", "rotate", "signing-key", "--root-key", &root_key];
        let said = system.ok(&rotate)?;
        assert!(said.contains(&format!("keyset {round}")), "{said}");
        deploy(&system, &format!("Key{round}"), &upstream, &[0])?;
    }
    // Somebody else may have the key: everything is signed anew.
    let rotate = ["cluster", "rotate", "signing-key", "--root-key", &root_key];
    let said = system.ok(&[&rotate[..], &["--compromised"]].concat())?;
    assert!(said.contains("keyset 4"), "{said}");
    assert_eq!(system.json(&["cluster", "status"])?["epoch"], 2);
    deploy(&system, "Stolen", &upstream, &[0])?;
    // A node that is off for years starts with what it has there.
    eventually("the file of the nodes to follow", PATIENCE, || {
        let file = std::fs::read(system.data_dir().join("pki/cluster.key"))?;
        let file: Value = serde_json::from_slice(&file)?;
        Ok(file["authorities"].as_array().map(Vec::len) == Some(3))
    })?;
    // Connections between nodes and of edges are made anew under the new authority.
    let node = system.kill("control-2")?;
    system.revive(&node)?;
    system.revive(&away)?;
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
    let refused = ["cluster", "rotate", "signing-key", "--root-key", &stranger];
    assert!(system.refused(&refused)?.contains("stranger.key"));

    // What edges keep is good without anybody, too.
    for node in 1..4 {
        system.kill(&format!("control-{node}"))?;
    }
    let edge = system.kill("edge-1")?;
    system.revive(&edge)?;
    eventually("the edge to serve what it keeps", PATIENCE, || {
        Ok(http::get(system.edge(0)?, "/last").is_ok_and(|answer| answer.status == 200))
    })
}

fn node_alarms(system: &System, edge: usize) -> anyhow::Result<Value> {
    Ok(node(system, edge)?["alarms"].clone())
}

#[test]
fn a_revoked_edge_gets_nothing_new_and_serves_what_it_has() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--nodes", "3", "--edges", "2", "--no-sample"])?;
    let upstream = Upstream::start("steady")?;
    deploy(&system, "Steady", &upstream, &[0, 1])?;
    system.ok(&["edges", "revoke", "edge-1"])?;
    within("its stream to be cut", Duration::from_secs(1), || {
        Ok(node(&system, 0)?["connected"] == false)
    })?;
    deploy(&system, "Later", &upstream, &[1])?;
    assert_eq!(http::get(system.edge(0)?, "/later")?.status, 404);
    assert_eq!(http::get(system.edge(0)?, "/steady")?.status, 200);

    let mut watch = system
        .command(&["watch", "identity", "--after", "1"])
        .stdout(Stdio::piped())
        .spawn()?;
    let changes = BufReader::new(watch.stdout.take().context("it is piped")?);
    let mut changes = changes.lines().map_while(Result::ok);
    // It joined by a token, which an administrator did not use.
    let revoked = std::thread::spawn(move || {
        changes.any(|line| line.contains("edge-1") && line.ends_with("by admin"))
    });
    let told = eventually("the change to be told", PATIENCE, || {
        Ok(revoked.is_finished())
    });
    watch.kill()?;
    watch.wait()?;
    told?;
    assert!(revoked.join().is_ok_and(|is_told| is_told));

    let said = system.refused(&["edges", "revoke", "nobody"])?;
    assert!(said.contains("nobody"), "{said}");
    Ok(())
}
