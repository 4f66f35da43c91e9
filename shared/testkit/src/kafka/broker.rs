//! Formats and launches one broker process.

use std::{
    fs::{self, File},
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    path::PathBuf,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, bail, ensure};

use super::cluster::{Kafka, Listener, RESPONSE_TIMEOUT, STDIN_BOUND_WRAPPER, USERS};
use crate::{TEST_TIMEOUT, wait_for};

#[derive(Debug)]
pub(super) struct Broker {
    pub(super) id: u32,
    /// An address of its own, so that its ports are free whatever runs beside it.
    pub(super) address: Ipv4Addr,
    pub(super) process: Option<Child>,
}

impl Kafka {
    /// Creates the data directories, and users that are known from the first moment.
    pub(super) fn format(&self) -> anyhow::Result<()> {
        let address = self.brokers.first().context("a broker")?.address;
        // Sixteen bytes in base64, another one for each cluster.
        let cluster = format!("tidegate-test{:08x}A", u32::from(address));
        let scram = |mechanism| {
            USERS.map(|(user, password)| {
                format!("--add-scram={mechanism}=[name={user},password={password}]")
            })
        };
        let mut running = Vec::new();
        for broker in &self.brokers {
            let mut command = self.java();
            command
                .args(["kafka.tools.StorageTool", "format", "-t", &cluster, "-c"])
                .arg(self.file(broker.id, "properties"))
                .args(scram("SCRAM-SHA-256"))
                .args(scram("SCRAM-SHA-512"))
                .stdin(Stdio::null())
                .stdout(Stdio::piped())
                .stderr(Stdio::piped());
            running.push(command.spawn().context("cannot start java")?);
        }
        for process in running {
            let output = process.wait_with_output()?;
            ensure!(
                output.status.success(),
                "the data directory cannot be made: {}{}",
                String::from_utf8_lossy(&output.stdout),
                String::from_utf8_lossy(&output.stderr)
            );
        }
        Ok(())
    }

    pub(super) fn launch(&mut self, id: u32) -> anyhow::Result<()> {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.file(id, "log"))?;
        let java = self.java();
        let mut command = Command::new("sh");
        command
            .args(["-c", STDIN_BOUND_WRAPPER, "kafka"])
            .arg(java.get_program())
            .args(java.get_args())
            .args(["-Dlog4j2.level=WARN", "kafka.Kafka"])
            .arg(self.file(id, "properties"))
            .stdin(Stdio::piped())
            .stdout(log.try_clone()?)
            .stderr(log);
        let broker = self.broker(id)?;
        ensure!(broker.process.is_none(), "broker {id} runs already");
        broker.process = Some(command.spawn()?);
        Ok(())
    }

    pub(super) fn wait_until_ready(&mut self, id: u32) -> anyhow::Result<()> {
        let log = self.file(id, "log");
        let broker = self.broker(id)?;
        let address = SocketAddr::from((broker.address, Listener::Plaintext as u16));
        let process = broker.process.as_mut().context("the broker runs")?;
        let ended = wait_for("the broker to respond", TEST_TIMEOUT, || {
            if let Some(status) = process.try_wait()? {
                return Ok(Some(Some(status)));
            }
            probe(address)?;
            Ok(Some(None))
        })
        .with_context(|| fs::read_to_string(&log).unwrap_or_default())?;
        if let Some(status) = ended {
            bail!(
                "broker {id} exited with {status}: {}",
                fs::read_to_string(&log)?
            );
        }
        Ok(())
    }

    pub(super) fn java(&self) -> Command {
        let mut command = Command::new("java");
        // Codecs unpack their libraries there, and a broker that is killed does not remove them.
        let temporary = format!("-Djava.io.tmpdir={}", self.directory.display());
        command.arg(temporary).args(&self.jvm);
        command.args(["-cp", &self.jars]);
        command
    }

    pub(super) fn file(&self, id: u32, extension: &str) -> PathBuf {
        self.directory.join(format!("{id}.{extension}"))
    }

    pub(super) fn broker(&mut self, id: u32) -> anyhow::Result<&mut Broker> {
        self.brokers
            .iter_mut()
            .find(|broker| broker.id == id)
            .with_context(|| format!("no broker {id}"))
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process {
            // Fails only if the process has already exited.
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

/// Sends `ApiVersions`, to which a broker responds once it has joined its cluster.
fn probe(address: SocketAddr) -> anyhow::Result<()> {
    /// A frame of 10 bytes: API key 18, version 0, correlation ID 1, no client ID.
    const API_VERSIONS: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff];
    let mut stream = TcpStream::connect_timeout(&address, RESPONSE_TIMEOUT)?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    stream.write_all(&API_VERSIONS)?;
    let mut head = [0; 10];
    stream.read_exact(&mut head)?;
    ensure!(
        head.ends_with(&[0, 0, 0, 1, 0, 0]),
        "unexpected response {head:?}"
    );
    Ok(())
}
