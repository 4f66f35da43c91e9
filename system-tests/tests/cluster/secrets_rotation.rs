//! `cluster rotate secrets` under traffic, while a node and an edge are down.

use std::{
    collections::BTreeSet,
    fs,
    net::SocketAddr,
    process::{Command, Output},
};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tidegate_testkit::{
    System, TEST_TIMEOUT, Traffic, Upstream,
    callback::{Callback, Reply},
    eventually, free_port, http,
};

use super::extra_node::{self, ExtraNode, control};
use crate::definitions::{TIDEGATE, keyed, keyless_with};

const SESSION_ID: &str = "mcp-session-id";
const PROPERTY: &str = r#"  properties: [{key: token, value: SECRET, encryptable: true}]
  flows:
    - name: show
      response:
        - policy: transform-headers
          configuration: {addHeaders: [{name: X-Token, value: "{#properties['token']}"}]}
"#;
const NOTIFIER: &str = r#"apiVersion: tidegate/v1
kind: Notifier
metadata: {name: team}
spec:
  events: [ROLLOUT_PAUSED]
  webhook:
    url: "https://hooks.invalid/${secrets.path}"
    secret: whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=
    secrets: {path: hidden}
"#;

fn path(system: &System, name: &str) -> String {
    system.data_dir().join(name).display().to_string()
}

fn deploy_secret(system: &System, upstream: &Upstream, value: &str) -> anyhow::Result<()> {
    let api = keyless_with(
        "Vault",
        "/vault",
        upstream.address(),
        &PROPERTY.replace("SECRET", value),
    );
    apply(system, &api)
}

fn apply(system: &System, manifests: &str) -> anyhow::Result<()> {
    let file = system.write("applied.yaml", manifests)?;
    system.ok(&["apply", "--deploy", "-f", &file]).map(drop)
}

fn fill(system: &System, upstream: &Upstream, server: &Callback) -> anyhow::Result<()> {
    deploy_secret(system, upstream, "first")?;
    deploy_secret(system, upstream, "second")?;
    apply(system, &keyed("Paid", "/paid", upstream.address()))?;
    apply(system, NOTIFIER)?;
    let pair = rcgen::generate_simple_self_signed(["shop.example".to_owned()])?;
    let certificate =
        json!({"certificate": pair.cert.pem(), "key": pair.signing_key.serialize_pem()});
    let endpoint = json!({"name": "server", "type": "mcp-proxy", "configuration": {"target": server.url("/")}});
    let mcp = json!({
        "apiVersion": "1", "type": "mcp-proxy",
        "listeners": [{"type": "http", "paths": [{"path": "/mcp"}], "entrypoints": [{"type": "mcp-proxy"}]}],
        "endpointGroups": [{"name": "default", "type": "mcp-proxy", "endpoints": [endpoint]}],
        "plans": [{"name": "Open", "status": "published", "security": {"type": "key-less"}}],
    });
    for (kind, spec) in [("Certificate", certificate), ("Api", mcp)] {
        let manifest = json!({"apiVersion": "tidegate/v1", "kind": kind, "metadata": {"name": "shop"}, "spec": spec});
        apply(system, &manifest.to_string())?;
    }
    Ok(())
}

/// Subscribes a new application to the API `Paid`, and returns its key.
pub(crate) fn subscribe(system: &System, app: &str) -> anyhow::Result<String> {
    system.ok(&["app", "create", app])?;
    let made = system.json(&[
        "subscription",
        "create",
        "--api",
        "Paid",
        "--plan",
        "Keyed",
        "--app",
        app,
    ])?;
    Ok(made["apiKey"].as_str().context("a key")?.to_owned())
}

/// Waits until an edge decrypts the property to `value`, and accepts all API keys.
fn serves(edge: SocketAddr, value: &str, keys: &[&str]) -> anyhow::Result<()> {
    eventually(value, TEST_TIMEOUT, || {
        for key in keys {
            ensure!(http::get_with(edge, "/paid", &[("X-Gravitee-Api-Key", *key)])?.status == 200);
        }
        Ok(http::get(edge, "/vault")?.header("x-token") == Some(value))
    })
}

fn ping(edge: SocketAddr, session: Option<&str>) -> anyhow::Result<http::Response> {
    let mut headers = vec![("Content-Type", "application/json")];
    headers.extend(session.map(|id| (SESSION_ID, id)));
    http::request(
        edge,
        "POST",
        "/mcp",
        &headers,
        br#"{"jsonrpc": "2.0", "id": 1, "method": "ping"}"#,
    )
}

fn session(edge: SocketAddr) -> anyhow::Result<String> {
    Ok(ping(edge, None)?
        .header(SESSION_ID)
        .context("a session")?
        .to_owned())
}

fn export(system: &System) -> anyhow::Result<String> {
    let names = [
        ("api", "Vault"),
        ("notifier", "team"),
        ("certificate", "shop"),
    ];
    let manifests = names
        .iter()
        .map(|&(kind, name)| system.ok(&["export", "--kind", kind, name, "--format", "tidegate"]));
    Ok(manifests.collect::<anyhow::Result<Vec<_>>>()?.join("---\n"))
}

fn key_ids(manifests: &str) -> BTreeSet<&str> {
    manifests
        .split("tidegate:v1:")
        .skip(1)
        .map(|rest| &rest[..8])
        .collect()
}

fn restore(system: &System, backup: &str, key: &str) -> anyhow::Result<Output> {
    Ok(Command::new(control())
        .current_dir(system.data_dir())
        .args([
            "restore",
            backup,
            "--cluster-key",
            key,
            "--root-key",
            "control-1/root.key",
        ])
        .args(["--data-dir", &format!("{backup}-{key}")])
        .args(["--grpc", &format!("127.0.0.1:{}", free_port()?)])
        .args(["--raft", &format!("127.0.0.1:{}", free_port()?)])
        .output()?)
}

fn backups_need_their_key(system: &System) -> anyhow::Result<()> {
    system.ok(&["cluster", "backup", "--to", &path(system, "new.backup")])?;
    for (backup, key) in [
        ("old.backup", "old.key"),
        ("old.backup", "new.key"),
        ("new.backup", "new.key"),
    ] {
        let restored = restore(system, backup, key)?;
        ensure!(
            restored.status.success(),
            "{backup} with {key}: {restored:?}"
        );
    }
    let failed = restore(system, "new.backup", "old.key")?;
    ensure!(
        !failed.status.success() && String::from_utf8_lossy(&failed.stderr).contains("export-key"),
        "{failed:?}"
    );
    Ok(())
}

/// A node without data joins, and opens the stored values.
fn a_new_node_gets_the_keys(system: &System) -> anyhow::Result<()> {
    let bundle = system.write(
        "node.join",
        &system.ok(&["token", "create", "--kind", "node"])?,
    )?;
    let node = ExtraNode::join(system, "later", &bundle)?;
    eventually("the node to be added", TEST_TIMEOUT, || {
        system.ok(&["cluster", "add", &node.raft]).map(|_| true)
    })?;
    let file = system.write("current.yaml", &export(system)?)?;
    eventually("the node to open values", TEST_TIMEOUT, || {
        node.ok(system, &["diff", "-f", &file]).map(|_| true)
    })
}

fn an_edge_starts_from_its_cache(system: &System, keys: &[&str]) -> anyhow::Result<()> {
    for node in ["control-1", "control-2", "control-3"] {
        system.kill(node)?;
    }
    system.restart(&system.kill("edge-2")?)?;
    serves(system.edge(1)?, "third", keys)
}

fn lead(system: &System, node: u64) -> anyhow::Result<()> {
    eventually("the node to lead", TEST_TIMEOUT, || {
        system.run(&["cluster", "transfer-leader", "--to", &node.to_string()])?;
        Ok(system.json(&["cluster", "status"])?["leaderId"] == node)
    })
}

/// A member that misses the revocation returns with the current key file, which it shares with node 1.
fn the_next_ca_revokes_the_compromised_one(system: &System) -> anyhow::Result<()> {
    let findings = system.run(&["cluster", "doctor"])?.stdout;
    ensure!(findings.contains("rotate ca"), "{findings}");
    let trusted = || fs::read_to_string(path(system, "pki/ca.pem"));
    let (compromised, node) = (trusted()?, system.kill("control-2")?);
    let rotated = system.ok(&["cluster", "rotate", "ca"])?;
    ensure!(rotated.contains("are revoked"), "{rotated}");
    eventually("the CA to be revoked", TEST_TIMEOUT, || {
        Ok(!trusted()?.contains(&compromised))
    })?;
    system.restart(&node)?;
    lead(system, 2)
}

/// The edges find the restored node at `port`, and get a deployment from before the rotations.
fn a_restored_cluster_serves(system: &System, port: u16, keys: &[&str]) -> anyhow::Result<()> {
    let (backup, ports) = (path(system, "new.backup"), (port, free_port()?));
    let root_key = path(system, "control-1/root.key");
    let restored = extra_node::restore(system, &[&backup], &root_key, ports)?;
    ensure!(restored.status.success(), "{restored:?}");
    let node = ExtraNode::start_as(system, 7, ports)?;
    eventually("a rollback", TEST_TIMEOUT, || {
        node.ok(system, &["rollback", "Vault", "--to", "2"])
            .map(|_| true)
    })?;
    (0..2).try_for_each(|index| serves(system.edge(index)?, "second", keys))
}

fn rotate_without_export(system: &System) -> anyhow::Result<()> {
    eventually("a leader", TEST_TIMEOUT, || export(system).map(|_| true))?;
    system.ok(&["cluster", "rotate", "secrets"])?;
    let findings = system.run(&["cluster", "doctor"])?.stdout;
    ensure!(findings.contains("export-key"), "{findings}");
    Ok(())
}

#[test]
fn rotating_secrets_loses_nothing_and_leaves_old_keys_useless() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "3", "--no-sample"])?;
    let (upstream, edge) = (Upstream::start("hello")?, system.edge(0)?);
    let server = Callback::start(|_| Reply::Header(200, format!("{SESSION_ID}: s1")))?;
    fill(&system, &upstream, &server)?;
    let old_key = subscribe(&system, "old")?;
    (0..3).try_for_each(|index| serves(system.edge(index)?, "second", &[&old_key]))?;
    let (in_git, old_session) = (export(&system)?, session(edge)?);
    system.ok(&["cluster", "backup", "--to", &path(&system, "old.backup")])?;
    system.ok(&["cluster", "export-key", &path(&system, "old.key")])?;
    fs::copy(path(&system, "old.key"), path(&system, "stale.key"))?;
    ensure!(!system.data_dir().join("control-1/rotated.keys").exists());

    let traffic = Traffic::start(edge, "/vault");
    system.ok(&["edges", "revoke", "edge-3"])?;
    let (node, stopped_edge) = (system.kill("control-3")?, system.kill("edge-2")?);
    rotate_without_export(&system)?;
    let resealed = export(&system)?;
    ensure!(key_ids(&resealed).len() == 1 && key_ids(&resealed).is_disjoint(&key_ids(&in_git)));
    apply(&system, &in_git)?;
    assert_eq!(key_ids(&export(&system)?), key_ids(&resealed));
    // A rotation does not wait for a disconnected edge, and this one may have used the killed node.
    deploy_secret(&system, &upstream, "rotated")?;
    serves(edge, "rotated", &[&old_key])?;
    assert_eq!(ping(edge, Some(&old_session))?.status, 200);
    let new_session = session(edge)?;
    assert_ne!(
        ping(system.edge(2)?, Some(&new_session))?.status,
        200,
        "a revoked edge"
    );

    system.ok(&[
        "cluster",
        "rotate",
        "secrets",
        "--compromised",
        "--write",
        &path(&system, "new.key"),
    ])?;
    for ended in [old_session, new_session] {
        assert_eq!(ping(edge, Some(&ended))?.status, 404);
    }
    let new_key = subscribe(&system, "new")?;
    let keys = [old_key.as_str(), new_key.as_str()];
    system.ok(&["rollback", "Vault", "--to", "1"])?;
    serves(edge, "first", &keys)?;

    // The node returns with a key file from before both rotations, and signs the next view.
    system.restart(&node.with_value("--cluster-key", &path(&system, "stale.key")))?;
    system.restart(&stopped_edge)?;
    lead(&system, 3)?;
    eventually("a write", TEST_TIMEOUT, || {
        deploy_secret(&system, &upstream, "third").map(|()| true)
    })?;
    serves(system.edge(1)?, "third", &keys)?;
    the_next_ca_revokes_the_compromised_one(&system)?;
    backups_need_their_key(&system)?;
    a_new_node_gets_the_keys(&system)?;
    let port = system.address("control", 0, "grpc")?.port();
    an_edge_starts_from_its_cache(&system, &keys)?;
    a_restored_cluster_serves(&system, port, &keys)?;
    let (served, failed) = traffic.finish();
    ensure!(served > 0 && failed == 0, "{failed} requests failed");
    Ok(())
}

#[test]
fn a_backup_from_before_a_compromise_brings_back_neither_key_nor_ca() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "1", "--no-sample"])?;
    let (upstream, backup) = (Upstream::start("hello")?, path(&system, "old.backup"));
    deploy_secret(&system, &upstream, "first")?;
    system.ok(&["cluster", "backup", "--to", &backup])?;
    let trusted = || fs::read_to_string(path(&system, "pki/ca.pem"));
    let stolen = trusted()?;
    system.ok(&["cluster", "rotate", "secrets", "--compromised"])?;
    system.ok(&["cluster", "rotate", "ca"])?;
    eventually("the CA to be revoked", TEST_TIMEOUT, || {
        Ok(!trusted()?.contains(&stolen))
    })?;
    deploy_secret(&system, &upstream, "second")?;
    serves(system.edge(0)?, "second", &[])?;
    let export = ["export", "--kind", "api", "Vault"];
    let rotated = system.ok(&export)?;

    let ports = (system.address("control", 0, "grpc")?.port(), free_port()?);
    system.kill("control-1")?;
    let root_key = path(&system, "control-1/root.key");
    let restored = extra_node::restore(&system, &[&backup], &root_key, ports)?;
    ensure!(
        String::from_utf8_lossy(&restored.stderr).contains("before a compromise"),
        "{restored:?}"
    );
    let node = ExtraNode::start_as(&system, 7, ports)?;
    eventually("values under the new key", TEST_TIMEOUT, || {
        Ok(key_ids(&node.ok(&system, &export)?) == key_ids(&rotated))
    })?;
    serves(system.edge(0)?, "first", &[])?;
    let findings = node.run(&system, &["cluster", "doctor"])?.stdout;
    ensure!(
        findings.contains("token recover") && !findings.contains("rotate ca"),
        "{findings}"
    );
    ensure!(!fs::read_to_string(path(&system, "extra-7/ca.pem"))?.contains(&stolen));
    Ok(())
}

#[test]
fn a_restore_with_an_old_key_file_warns_of_replaced_keys() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "1", "--no-sample"])?;
    let [backup, key, root_key, data] =
        ["old.backup", "old.key", "control-1/root.key", "restored"].map(|name| path(&system, name));
    system.ok(&["cluster", "backup", "--to", &backup])?;
    system.ok(&["cluster", "export-key", &key])?;
    system.ok(&["cluster", "rotate", "secrets"])?;
    let restored = Command::new(&*TIDEGATE)
        .args(["cluster", "restore", &backup, "--data-dir", &data])
        .args(["--cluster-key", &key, "--root-key", &root_key])
        .args(["--grpc", &format!("127.0.0.1:{}", free_port()?)])
        .args(["--raft", &format!("127.0.0.1:{}", free_port()?)])
        .output()?;
    let warning = String::from_utf8_lossy(&restored.stderr);
    ensure!(restored.status.success(), "{warning}");
    for part in ["the original key and CA 1", "cluster rotate secrets"] {
        ensure!(warning.contains(part), "{warning}");
    }
    Ok(())
}

#[test]
fn the_timeout_ends_the_wait_for_a_rotation() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "1", "--no-sample"])?;
    let upstream = Upstream::start("hello")?;
    deploy_secret(&system, &upstream, "first")?;
    serves(system.edge(0)?, "first", &[])?;
    system.ok(&[
        "deploy", "Vault", "--force", "--waves", "100%", "--soak", "1h",
    ])?;
    // On a busy machine, the first call itself may time out.
    eventually("the wait to end", TEST_TIMEOUT, || {
        let error = system.fails(&["cluster", "rotate", "secrets", "--timeout", "1s"])?;
        Ok(error.contains("the rotation continues") && error.contains("export-key"))
    })?;
    eventually("a backup to ask for its key", TEST_TIMEOUT, || {
        let backup = system.run(&["cluster", "backup", "--to", &path(&system, "backups/")])?;
        Ok(backup.stderr.contains("export-key"))
    })?;
    let key = path(&system, "new.key");
    eventually("the key of the unfinished rotation", TEST_TIMEOUT, || {
        system.fails(&[
            "cluster",
            "rotate",
            "secrets",
            "--timeout=1s",
            "--write",
            &key,
        ])?;
        Ok(fs::read_to_string(&key)?.contains("rotated"))
    })
}
