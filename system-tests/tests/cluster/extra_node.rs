//! Control-plane nodes that a test starts itself, beside those of `tidegate dev`.

use std::{
    ffi::OsStr,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{CommandOutput, System, free_port};

use crate::definitions::TIDEGATE;

pub(crate) fn control() -> PathBuf {
    Path::new(&*TIDEGATE).with_file_name("tidegate-control")
}

/// A node in addition to those that `tidegate dev` runs.
pub(crate) struct ExtraNode {
    pub child: Child,
    pub data_dir: PathBuf,
    grpc: String,
    pub raft: String,
}

impl ExtraNode {
    /// Returns the settings shared by all nodes of the system, plus a node ID.
    pub(crate) fn settings(system: &System, id: u64) -> anyhow::Result<Vec<String>> {
        let plan: Value =
            serde_json::from_str(&fs::read_to_string(system.data_dir().join("dev.json"))?)?;
        let cluster = plan["cluster_id"]
            .as_str()
            .context("the cluster has an id")?;
        let pki = |name: &str| {
            system
                .data_dir()
                .join("pki")
                .join(name)
                .display()
                .to_string()
        };
        let pairs = [
            ("--node-id", id.to_string()),
            ("--cluster-id", cluster.to_owned()),
            ("--cluster-key", pki("cluster.key")),
        ];
        Ok(pairs
            .into_iter()
            .flat_map(|(flag, value)| [flag.to_owned(), value])
            .collect())
    }

    /// Starts a fully configured node that has not joined.
    pub(crate) fn start_as(system: &System, id: u64, ports: (u16, u16)) -> anyhow::Result<Self> {
        let data_dir = system.data_dir().join(format!("extra-{id}"));
        Self::spawn(data_dir, ports.0, ports.1, &Self::settings(system, id)?)
    }

    /// Starts a node that joins with a bundle; it is named after its region.
    pub(crate) fn join(system: &System, region: &str, bundle: &str) -> anyhow::Result<Self> {
        let data_dir = system.data_dir().join(region);
        let settings = ["--join", bundle, "--region", region];
        Self::spawn(data_dir, free_port()?, free_port()?, &settings)
    }

    pub(crate) fn spawn(
        data_dir: PathBuf,
        grpc: u16,
        raft: u16,
        settings: &[impl AsRef<OsStr>],
    ) -> anyhow::Result<Self> {
        let (grpc, raft) = (format!("127.0.0.1:{grpc}"), format!("127.0.0.1:{raft}"));
        let child = Command::new(control())
            .args(["--grpc", &grpc, "--raft", &raft, "--data-dir"])
            .arg(&data_dir)
            .args(settings)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(fs::File::create(data_dir.with_extension("stderr"))?)
            .spawn()?;
        Ok(Self {
            child,
            data_dir,
            grpc,
            raft,
        })
    }

    /// Restarts a node that has joined, without its bundle.
    pub(crate) fn restart(&mut self) -> anyhow::Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        let port =
            |address: &str| -> anyhow::Result<u16> { Ok(address.parse::<SocketAddr>()?.port()) };
        let (grpc, raft) = (port(&self.grpc)?, port(&self.raft)?);
        let region = self.data_dir.file_name().context("a place has a name")?;
        let settings = [OsStr::new("--region"), region];
        *self = Self::spawn(self.data_dir.clone(), grpc, raft, &settings)?;
        Ok(())
    }

    /// Returns the node ID that the cluster assigned.
    pub(crate) fn id(&self) -> anyhow::Result<String> {
        let node: Value = serde_json::from_slice(&fs::read(self.data_dir.join("node.json"))?)?;
        Ok(node["id"].to_string())
    }

    pub(crate) fn output_text(&self) -> anyhow::Result<String> {
        Ok(fs::read_to_string(self.data_dir.with_extension("stderr"))?)
    }

    /// Runs a command against this node.
    pub(crate) fn run(&self, system: &System, arguments: &[&str]) -> anyhow::Result<CommandOutput> {
        let output = Command::new(&*TIDEGATE)
            .args(["--server", &self.grpc, "--ca"])
            .arg(system.data_dir().join("pki/ca.pem"))
            .arg("--token-file")
            .arg(system.data_dir().join("admin-token"))
            .args(arguments)
            .stdin(Stdio::null())
            .output()?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Ok(CommandOutput {
            code: output.status.code().unwrap_or(-1),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        })
    }

    pub(crate) fn ok(&self, system: &System, arguments: &[&str]) -> anyhow::Result<String> {
        let ran = self.run(system, arguments)?;
        ensure!(
            ran.code == 0,
            "{arguments:?} exited with {}: {}",
            ran.code,
            ran.stderr
        );
        Ok(ran.stdout)
    }

    pub(crate) fn json(&self, system: &System, arguments: &[&str]) -> anyhow::Result<Value> {
        let mut all = arguments.to_vec();
        all.extend(["-o", "json"]);
        Ok(serde_json::from_str(&self.ok(system, &all)?)?)
    }
}

impl Drop for ExtraNode {
    fn drop(&mut self) {
        // Either call may fail if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Creates node 7 of backups.
pub(crate) fn restore(
    system: &System,
    backups: &[&str],
    root_key: &str,
    ports: (u16, u16),
) -> anyhow::Result<Output> {
    let restored = Command::new(&*TIDEGATE)
        .args(["cluster", "restore"])
        .args(backups)
        .args(["--root-key", root_key, "--data-dir"])
        .arg(system.data_dir().join("extra-7"))
        .args(["--grpc", &format!("127.0.0.1:{}", ports.0)])
        .args(["--raft", &format!("127.0.0.1:{}", ports.1)])
        .args(ExtraNode::settings(system, 7)?)
        // Left over in the settings of a node that joined a cluster.
        .env("TIDEGATE_JOIN", "used-up.join")
        .output()?;
    Ok(restored)
}
