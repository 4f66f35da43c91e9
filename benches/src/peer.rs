//! A proxy that Tidegate is compared with. Its process is stopped on drop.

use std::{
    fs,
    net::{SocketAddr, TcpListener, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::Context as _;
use tempfile::TempDir;
use tidegate_testkit::{eventually, kafka::own_address};

/// Timeout for a peer to start listening.
const START_DEADLINE: Duration = Duration::from_secs(20);

/// Which process of a peer does the work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WorkerProcess {
    /// The spawned process.
    Itself,
    /// Its only child; the parent is a supervisor.
    Child,
}

/// A running peer.
#[derive(Debug)]
pub(crate) struct Peer {
    address: SocketAddr,
    work: WorkerProcess,
    child: Child,
    folder: TempDir,
}

impl Peer {
    /// Writes `configure(address, folder)` to a file `name`, starts `command(file)` and waits until it listens.
    pub(crate) fn start(
        name: &str,
        work: WorkerProcess,
        configure: impl FnOnce(SocketAddr, &str) -> String,
        command: impl FnOnce(&str) -> Command,
    ) -> anyhow::Result<Self> {
        let address = TcpListener::bind((own_address(), 0))?.local_addr()?;
        let folder = tempfile::tempdir()?;
        let root = folder.path().to_str().context("a path in UTF-8")?;
        let file = format!("{root}/{name}");
        fs::write(&file, configure(address, root))?;
        let errors = folder.path().join("stderr");
        let mut command = command(&file);
        let program = command.get_program().to_owned();
        let child = command
            .stdout(Stdio::null())
            .stderr(fs::File::create(&errors)?)
            .spawn()
            .with_context(|| format!("{} is missing: make setup", program.display()))?;
        let mut started = Self {
            address,
            work,
            child,
            folder,
        };
        eventually("the peer to listen", START_DEADLINE, || {
            if let Some(status) = started.child.try_wait()? {
                let errors = fs::read_to_string(&errors)?;
                anyhow::bail!("{} exited with {status}: {errors}", program.display());
            }
            // A supervisor listens before it has a worker.
            Ok(TcpStream::connect(address).is_ok() && started.pid().is_ok())
        })?;
        Ok(started)
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the folder of its files.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the PID of the worker process.
    pub(crate) fn pid(&self) -> anyhow::Result<u32> {
        let started = self.child.id();
        if self.work == WorkerProcess::Itself {
            return Ok(started);
        }
        let children = fs::read_to_string(format!("/proc/{started}/task/{started}/children"))?;
        let first = children.split_whitespace().next();
        first
            .context("peer has no worker process")?
            .parse()
            .context("a pid")
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        match (self.work, i32::try_from(self.child.id())) {
            // On SIGTERM a master process also stops its worker.
            (WorkerProcess::Child, Ok(pid)) => {
                let _ = nix::sys::signal::kill(
                    nix::unistd::Pid::from_raw(pid),
                    nix::sys::signal::Signal::SIGTERM,
                );
            }
            // Some peers take minutes to shut down gracefully.
            _ => {
                let _ = self.child.kill();
            }
        }
        let _ = self.child.wait();
    }
}

/// Returns the first number with two dots that a command prints.
pub(crate) fn version(command: &mut Command) -> anyhow::Result<String> {
    let output = command.output()?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    let mut words = text.split(|letter: char| !letter.is_ascii_digit() && letter != '.');
    Ok(words
        .find(|word| word.matches('.').count() == 2 && !word.starts_with('.'))
        .unwrap_or("of unknown version")
        .to_owned())
}
