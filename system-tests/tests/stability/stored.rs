//! The edge caches, data directory and backup of each release in `releases/` are fully readable. See
//! `record.rs` for their contents.

use std::{
    net::{Ipv4Addr, TcpListener},
    path::Path,
    process::Command,
};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tidegate_testkit::{EdgeAddresses, System, TEST_TIMEOUT, callback::Callback, eventually, http};

use super::{
    archive::{Archive, BACKUPS, CALLBACK, KEEP_ALL, KEYS, OUTPUTS, RESPONSE, compare_outputs},
    level_5, level_6, level_7, level_8,
    programs::{EU_EDGE, Edge, Process},
};
use crate::{
    cluster::extra_node::control,
    definitions::{TIDEGATE, keyed},
};

/// A node that starts on older data raises the cluster to this feature level.
const MINIMUM_LEVEL: u32 = 8;

#[test]
fn the_data_of_release_1a46b3e7_is_usable() -> anyhow::Result<()> {
    check_release("1a46b3e7", 4)
}

#[test]
fn the_data_of_release_975d98d7_is_usable() -> anyhow::Result<()> {
    check_release("975d98d7", 5)
}

#[test]
fn the_data_of_release_b397792f_is_usable() -> anyhow::Result<()> {
    check_release("b397792f", 6)
}

#[test]
fn the_data_of_release_7cea6187_is_usable() -> anyhow::Result<()> {
    check_release("7cea6187", 7)
}

#[test]
fn the_data_of_release_7496abaf2_is_usable() -> anyhow::Result<()> {
    check_release("7496abaf2", 8)
}

/// `level` is the feature level of the release.
fn check_release(commit: &str, level: u32) -> anyhow::Result<()> {
    let archive = Archive::unpack(commit)?;
    let callback = Callback::listen(CALLBACK.parse()?, None, level_6::reply)?;
    let _broker = (level >= 7).then(level_7::start_broker).transpose()?;
    check_caches(archive.folder(), level).context("the caches of edges")?;
    let system = archive.start_node()?;
    check_data_directory(&system, &callback, level).context("the data directory")?;
    check_backup(&system, level).context("the backup")
}

/// Edges serve from their caches without a node.
fn check_caches(folder: &Path, level: u32) -> anyhow::Result<()> {
    let silent_node = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let control = format!("--control=https://{}", silent_node.local_addr()?);
    let program = Path::new(&*TIDEGATE).with_file_name("tidegate-edge");
    let unchanged = Process::start(&program, folder, "edge-1", &[&*control, "--edge-id=edge-1"])?;
    eventually("the edge to ask for its proxies", TEST_TIMEOUT, || {
        Ok(unchanged.log()?.contains("set --trusted-proxies"))
    })?;
    drop(unchanged);
    let settings = [&*control, "--trusted-proxies="];
    let start = |name, region| Edge::start(&TIDEGATE, folder, name, region, &settings);
    check_traffic(folder, &start("edge-1", "local")?, level)?;
    if level >= 7 {
        level_7::check_traffic(folder, &start(EU_EDGE, "eu")?)?;
    }
    Ok(())
}

fn check_data_directory(system: &System, callback: &Callback, level: u32) -> anyhow::Result<()> {
    // These compare recorded outputs, so they precede all requests and changes.
    check_state(system, level)?;
    if level >= 5 {
        level_5::check_analytics(system)?;
        level_5::check_raft_snapshot(system)?;
    }

    let edge = check_new_edges(system, "other", level)?;
    let address = edge.address("http")?;
    if level == 4 {
        check_default_owner(system)?;
    } else {
        let canary_edge = Edge::join(&TIDEGATE, system, "edge-canary", "canary")?;
        let canary = canary_edge.address("http")?;
        level_5::check(system, callback, canary, address)?;
        if level >= 6 {
            level_6::check(system, callback, canary, address)?;
        }
    }
    if level >= 7 {
        level_7::check(system)?;
    }
    if level >= 8 {
        level_8::check(system, address)?;
    }
    if level >= 8 {
        check_untagged_edge(system)?;
    }
    check_levels(system)?;
    check_rollback(system, &edge)
}

fn check_backup(system: &System, level: u32) -> anyhow::Result<()> {
    // The restored node takes the addresses of the system's node, so that the system's commands reach it.
    system.kill("control-1")?;
    let folder = system.data_dir();
    let mut settings = vec![
        "--cluster-key=pki/cluster.key".to_owned(),
        format!("--config={KEEP_ALL}"),
    ];
    for port in ["grpc", "raft", "rest"] {
        settings.push(format!("--{port}={}", system.address("control", 0, port)?));
    }
    let output = Command::new(&*TIDEGATE)
        .current_dir(folder)
        .args(["cluster", "restore", "--root-key=control-1/root.key"])
        .args(BACKUPS)
        .arg("--data-dir=restored")
        .args(&settings)
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    let _node = Process::start(&control(), folder, "restored", &settings)?;
    eventually("the restored node to serve", TEST_TIMEOUT, || {
        Ok(system.run(&["get", "apis"])?.code == 0)
    })?;
    check_state(system, level)?;
    check_rollback(system, &check_new_edges(system, "restored", level)?)
}

/// A node that has just started has the recorded state, and no higher feature level than it needs.
fn check_state(system: &System, level: u32) -> anyhow::Result<()> {
    let status = system.json(&["cluster", "status"])?;
    ensure!(
        status["featureLevel"] == level.max(MINIMUM_LEVEL),
        "{status}"
    );
    compare_outputs(&system.data_dir().join(OUTPUTS), |command| {
        system.json(command)
    })
}

/// Sends traffic through new edges, and returns the one of `region`.
fn check_new_edges(system: &System, region: &str, level: u32) -> anyhow::Result<Edge> {
    if level >= 7 {
        let edge = Edge::join(&TIDEGATE, system, &format!("edge-{region}-eu"), "eu")?;
        level_7::check_traffic(system.data_dir(), &edge)?;
        level_7::check_exported_route(system)?;
    }
    let edge = Edge::join(&TIDEGATE, system, &format!("edge-{region}"), region)?;
    check_traffic(system.data_dir(), &edge, level)?;
    Ok(edge)
}

/// APIs that are older than users belong to the administrator until they are transferred.
fn check_default_owner(system: &System) -> anyhow::Result<()> {
    let owner = || anyhow::Ok(system.json(&["get", "api", "Orders"])?["primaryOwner"].take());
    assert_eq!(owner()?, "administrator");
    system.ok(&["user", "create", "ada", "--no-password"])?;
    system.ok(&["member", "transfer", "ada", "--api", "Orders"])?;
    assert_eq!(owner()?, "ada");
    Ok(())
}

#[test]
fn a_connected_edge_without_tags_gets_no_tagged_api_once_the_level_is_raised() -> anyhow::Result<()>
{
    let archive = Archive::unpack("1a46b3e7")?;
    let system = archive.start_node()?;
    let edge = connect_untagged_edge(&system)?.of("http")?;
    system.ok(&["cluster", "raise-level"])?;
    for (name, tags) in [("internal", "  tags: [internal]\n"), ("public", "")] {
        let api = keyed(name, &format!("/{name}"), ([127, 0, 0, 1], 9).into()) + tags;
        system.deploy("api.yaml", &api)?;
    }
    eventually("the untagged API to be served", TEST_TIMEOUT, || {
        Ok(http::get(edge, "/public")?.status == 401)
    })?;
    assert_eq!(http::get(edge, "/internal")?.status, 404);
    Ok(())
}

fn connect_untagged_edge(system: &System) -> anyhow::Result<EdgeAddresses> {
    let bundle = system.ok(&["token", "create", "--kind", "edge"])?;
    let bundle = system.write("plain.join", &bundle)?;
    let control = format!(
        "--control=https://{}",
        system.address("control", 0, "grpc")?
    );
    let addresses = system.add_edge("plain", &bundle, &[&control])?;
    eventually("the edge to connect", TEST_TIMEOUT, || {
        Ok(system.ok(&["edges"])?.contains("plain"))
    })?;
    Ok(addresses)
}

/// An edge without tags holds up the next level while it would lose the tagged APIs.
fn check_untagged_edge(system: &System) -> anyhow::Result<()> {
    connect_untagged_edge(system)?;
    let error = system.fails(&["cluster", "raise-level"])?;
    ensure!(
        error.contains("plain") && error.contains("add '*'"),
        "{error}"
    );
    // The recorded edge has no tags either, and is listed for a day after the recording.
    for edge in ["plain", "edge-1"] {
        system.ok(&["edges", "revoke", edge])?;
    }
    Ok(())
}

/// A feature of the minimum level needs no command, and the cluster can be raised beyond that level.
fn check_levels(system: &System) -> anyhow::Result<()> {
    let gateway = json!({"apiVersion": "tidegate/v2", "kind": "Gateway", "metadata": {"name": "us.new"}, "spec": {"tag": "us"}});
    let file = system.write("gateway.json", &gateway.to_string())?;
    system.ok(&["apply", "-f", &file])?;
    let raised = system.json(&["cluster", "raise-level"])?;
    ensure!(
        raised["after"].as_u64() > Some(MINIMUM_LEVEL.into()),
        "{raised}"
    );
    Ok(())
}

fn check_rollback(system: &System, edge: &Edge) -> anyhow::Result<()> {
    let edge = edge.address("http")?;
    system.ok(&["rollback", "Orders", "--to", "1"])?;
    eventually("the first deployment to be served", TEST_TIMEOUT, || {
        let response = http::get_with(edge, "/orders", &[("X-Gravitee-Api-Key", KEYS[0].0)])?;
        Ok(response.text() == RESPONSE.replace("second", "first"))
    })
}

fn check_traffic(folder: &Path, edge: &Edge, level: u32) -> anyhow::Result<()> {
    if level >= 6 {
        level_6::check_certificates(folder, edge.address("https")?)?;
    }
    let edge = edge.address("http")?;
    if level >= 8 {
        level_8::check_traffic(edge)?;
    }
    for (key, status) in KEYS {
        let response = http::get_with(edge, "/orders", &[("X-Gravitee-Api-Key", key)])?;
        ensure!(
            response.status == status,
            "{key}: {} {}",
            response.status,
            response.text()
        );
        if status == 200 {
            ensure!(response.text() == RESPONSE, "{}", response.text());
            ensure!(response.header("x-stamp") == Some("eu-1"));
        }
    }
    ensure!(
        http::get(edge, "/orders")?.status == 401,
        "the closed plan is served"
    );
    ensure!(
        http::get(edge, "/stopped")?.status == 404,
        "the stopped API is served"
    );
    Ok(())
}
