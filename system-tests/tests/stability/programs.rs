//! The programs that run in the folder of an archive.

use std::{
    ffi::OsStr,
    fs::{self, File},
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tidegate_testkit::{EdgeAddresses, System, TEST_TIMEOUT, eventually, http, wait_for};

use super::archive::GATEWAY_HOST;

/// The edge that serves gateways and the Kafka API, which archives have from feature level 7 on.
pub(super) const EU_EDGE: &str = "edge-eu";
/// Its port for Kafka clients.
pub(super) const KAFKA_PORT: u16 = 9760;

/// A program that is killed when this is dropped.
pub(super) struct Process {
    child: Child,
    log: PathBuf,
}

impl Process {
    /// Starts `program` in `folder`. It logs to `NAME.log` there.
    pub(super) fn start(
        program: &Path,
        folder: &Path,
        name: &str,
        settings: &[impl AsRef<OsStr>],
    ) -> anyhow::Result<Self> {
        let log = folder.join(format!("{name}.log"));
        let child = Command::new(program)
            .current_dir(folder)
            .args(["--parent-bound", "--data-dir", name])
            .args(settings)
            .stdout(Stdio::null())
            .stderr(File::create(&log)?)
            .spawn()?;
        Ok(Self { child, log })
    }

    pub(super) fn log(&self) -> anyhow::Result<String> {
        Ok(fs::read_to_string(&self.log)?)
    }

    /// Lets it finish its writes, and waits until it exits.
    pub(super) fn stop(mut self) -> anyhow::Result<()> {
        kill(Pid::from_raw(self.child.id().try_into()?), Signal::SIGTERM)?;
        let status = wait_for("the program to exit", TEST_TIMEOUT, || {
            Ok(self.child.try_wait()?)
        })?;
        ensure!(status.success(), "{status}: {}", self.log()?);
        Ok(())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A running edge that is ready.
pub(super) struct Edge {
    pub process: Process,
    addresses: EdgeAddresses,
}

impl Edge {
    /// Starts the edge `name` of `region`, with the `tidegate-edge` beside the program `tidegate`. An edge of the region
    /// `eu` also has that tag and tenant, and any other gets everything.
    pub(super) fn start(
        tidegate: &str,
        folder: &Path,
        name: &str,
        region: &str,
        more_settings: &[&str],
    ) -> anyhow::Result<Self> {
        let mut settings = vec![format!("--edge-id={name}"), format!("--region={region}")];
        if region == "eu" {
            settings.extend([
                "--tags=eu".to_owned(),
                "--tenant=eu".to_owned(),
                format!("--http={GATEWAY_HOST}:0"),
                format!("--kafka-plain={GATEWAY_HOST}:{KAFKA_PORT}"),
            ]);
        } else {
            settings.extend(["--tags=*".to_owned(), "--http=127.0.0.1:0".to_owned()]);
        }
        let listeners = ["--https=127.0.0.1:0", "--technical=127.0.0.1:0"];
        settings.extend(
            listeners
                .iter()
                .chain(more_settings)
                .map(|&flag| flag.to_owned()),
        );
        let program = Path::new(tidegate).with_file_name("tidegate-edge");
        let process = Process::start(&program, folder, name, &settings)?;
        let addresses = wait_until_ready(&folder.join(name))
            .with_context(|| format!("{name}: {}", process.log().unwrap_or_default()))?;
        Ok(Self { process, addresses })
    }

    /// As [`Edge::start`], for an edge that knows nothing but what the node has read.
    pub(super) fn join(
        tidegate: &str,
        system: &System,
        name: &str,
        region: &str,
    ) -> anyhow::Result<Self> {
        let bundle = system.ok(&["token", "create", "--kind", "edge"])?;
        let bundle = system.write(&format!("{name}.join"), &bundle)?;
        // The bundle has the node's recorded address, but the node uses another if that port is taken.
        let node = system.address("control", 0, "grpc")?;
        let settings = [
            &format!("--join={bundle}"),
            &format!("--control=https://{node}"),
            "--webhook-allowed-networks=127.0.0.0/8",
        ];
        Self::start(tidegate, system.data_dir(), name, region, &settings)
    }

    pub(super) fn address(&self, listener: &str) -> anyhow::Result<SocketAddr> {
        self.addresses.of(listener)
    }
}

fn wait_until_ready(data_dir: &Path) -> anyhow::Result<EdgeAddresses> {
    let addresses = wait_for("the edge to listen", TEST_TIMEOUT, || {
        EdgeAddresses::read(&data_dir.join("endpoints.json")).map(Some)
    })?;
    eventually("the edge to be ready", TEST_TIMEOUT, || {
        Ok(http::get(addresses.of("technical")?, "/health/ready")?.status == 200)
    })?;
    Ok(addresses)
}
