//! What releases store from feature level 5 on still does its job. `stored.rs` compares what commands print about it.

use std::{fs, net::SocketAddr};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, callback::Callback, eventually, http};

use super::archive::{
    ANALYTICS_OUTPUTS, CREDENTIALS, IMAGE, NOTIFIER_SECRET, OUTPUTS, compare_outputs,
};
use crate::{
    cluster::extra_node::ExtraNode,
    message_apis::webhooks::fixture::is_signed,
    users::caller::{Caller, PASSWORD},
};

pub(super) fn check_analytics(system: &System) -> anyhow::Result<()> {
    let outputs = system.data_dir().join(ANALYTICS_OUTPUTS);
    compare_outputs(&outputs, |command| system.json(command))
}

/// A new node installs the released Raft snapshot.
pub(super) fn check_raft_snapshot(system: &System) -> anyhow::Result<()> {
    let bundle = system.ok(&["token", "create", "--kind", "node"])?;
    let node = ExtraNode::join(system, "new", &system.write("node.join", &bundle)?)?;
    eventually("the node to be added", TEST_TIMEOUT, || {
        system.ok(&["cluster", "add", &node.raft]).map(|_| true)
    })?;
    // The log no longer begins at its first entry, so only the snapshot lets the node catch up.
    eventually("the node to catch up", TEST_TIMEOUT, || {
        node.ok(system, &["get", "apis"]).map(|_| true)
    })?;
    ensure!(fs::read_dir(node.data_dir.join("snapshots"))?.count() > 0);
    let outputs = system.data_dir().join(OUTPUTS);
    compare_outputs(&outputs, |command| node.json(system, command))?;
    system.ok(&["cluster", "remove", &node.id()?]).map(drop)
}

/// `canary` is an edge in the first wave of the paused rollouts, and `other` one in their last wave.
pub(super) fn check(
    system: &System,
    callback: &Callback,
    canary: SocketAddr,
    other: SocketAddr,
) -> anyhow::Result<()> {
    check_users_files_and_audit_records(system)?;
    check_rollout(system, canary, other)?;
    check_signatures(system, callback)
}

fn check_users_files_and_audit_records(system: &System) -> anyhow::Result<()> {
    let mut ada = Caller::anonymous(system, "ada");
    assert!(ada.log_in("ada", PASSWORD)?.status.success());
    ada.token = Some(credential(system, "token")?);
    assert_eq!(ada.column("get apis", "name")?, ["Orders"]);

    let admin = Caller::admin(system)?;
    let hash = admin.column("media list", "hash")?.concat();
    let download = admin.command(&format!("media download {hash}"))?.output()?;
    assert_eq!(download.stdout, fs::read(system.data_dir().join(IMAGE))?);

    admin.ok("app create upgraded")?;
    let verified = admin.json("audit verify")?;
    assert!(verified["intact"] == true && verified["firstSequence"] == 1);
    Ok(())
}

fn check_rollout(system: &System, canary: SocketAddr, other: SocketAddr) -> anyhow::Result<()> {
    assert_eq!(http::get(canary, "/shop")?.text(), "new");
    assert_eq!(http::get(other, "/shop")?.text(), "old");
    system.ok(&["rollout", "resume", "Shop"])?;
    eventually("the last wave", TEST_TIMEOUT, || {
        Ok(http::get(other, "/shop")?.text() == "new")
    })?;
    system
        .ok(&["rollout", "status", "Shop", "--wait"])
        .map(drop)
}

/// The notifier and the webhook subscription sign with their released secrets.
fn check_signatures(system: &System, callback: &Callback) -> anyhow::Result<()> {
    system.ok(&["start", "Stopped"])?;
    let notification = &callback.wait_for("/notifier", 1)?[0];
    assert!(is_signed(notification, NOTIFIER_SECRET));
    let message = &callback.wait_for("/webhook", 1)?[0];
    assert!(is_signed(message, &credential(system, "signingSecret")?));
    Ok(())
}

fn credential(system: &System, name: &str) -> anyhow::Result<String> {
    let all: Value = serde_json::from_slice(&fs::read(system.data_dir().join(CREDENTIALS))?)?;
    Ok(all[name].as_str().context("a credential")?.to_owned())
}
