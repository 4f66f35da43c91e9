//! A process on its own host that can be killed, paused and restarted.

use std::{
    fs::{self, File},
    path::PathBuf,
    process::{Child, Command, ExitStatus, Stdio},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tidegate_testkit::wait_for;

use crate::{interposer::FaultControl, network::Host};

/// A process under test.
#[derive(Debug)]
pub struct Process {
    /// The host it runs on.
    pub host: Host,
    /// Its disk and clock faults.
    pub faults: FaultControl,
    /// Its data directory.
    pub data_dir: PathBuf,
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<String>,
    pub(crate) log: PathBuf,
    pub(crate) child: Option<Child>,
}

impl Process {
    /// Starts the process, appending to its log.
    ///
    /// # Errors
    /// Fails if it cannot be started.
    pub fn start(&mut self) -> anyhow::Result<()> {
        let log = File::options().create(true).append(true).open(&self.log)?;
        let namespace = format!("--net=/run/netns/{}", self.host.name);
        // nsenter execs the program, so the child PID is the program's.
        let child = Command::new("nsenter")
            .args([&namespace, "--"])
            .arg(&self.program)
            .args(&self.arguments)
            .envs(self.faults.environment())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .with_context(|| format!("cannot start {}", self.host.name))?;
        self.child = Some(child);
        Ok(())
    }

    /// Sends a signal.
    ///
    /// # Errors
    /// Fails if it does not run.
    pub fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        Ok(kill(self.pid()?, signal)?)
    }

    /// Sends SIGKILL. Succeeds if the process has already exited.
    ///
    /// # Errors
    /// Fails if a system call fails.
    pub fn kill(&mut self) -> anyhow::Result<()> {
        if let Some(mut child) = self.child.take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Simulates a power cut: kills the process and drops its unsynced data.
    ///
    /// # Errors
    /// Fails if a system call fails.
    pub fn cut_power(&mut self) -> anyhow::Result<()> {
        self.kill()?;
        self.faults.drop_unsynced(&self.data_dir)
    }

    /// Sends SIGTERM and waits for a clean exit.
    ///
    /// # Errors
    /// Fails on timeout or a non-zero exit status.
    pub fn stop(&mut self, deadline: Duration) -> anyhow::Result<()> {
        self.signal(Signal::SIGTERM)?;
        let status = self.wait_for_exit(deadline)?;
        ensure!(status.success(), "{} exited with {status}", self.host.name);
        Ok(())
    }

    /// Waits for the process to exit.
    ///
    /// # Errors
    /// Fails on timeout.
    pub fn wait_for_exit(&mut self, deadline: Duration) -> anyhow::Result<ExitStatus> {
        let name = &self.host.name;
        let child = self
            .child
            .as_mut()
            .with_context(|| format!("{name} is not running"))?;
        let status = wait_for(&format!("{name} to exit"), deadline, || {
            Ok(child.try_wait()?)
        })?;
        self.child = None;
        Ok(status)
    }

    /// Returns true while the process is running.
    pub fn is_running(&mut self) -> bool {
        let child = self.child.as_mut();
        child.is_some_and(|child| matches!(child.try_wait(), Ok(None)))
    }

    /// Returns the exit status if the process exited unexpectedly.
    ///
    /// # Errors
    /// Fails if the status cannot be read.
    pub fn unexpected_exit(&mut self) -> anyhow::Result<Option<ExitStatus>> {
        let status = self.child.as_mut().map(Child::try_wait).transpose()?;
        Ok(status.flatten())
    }

    /// Returns the process's log.
    ///
    /// # Errors
    /// Fails if its log cannot be read.
    pub fn log(&self) -> anyhow::Result<String> {
        Ok(fs::read_to_string(&self.log)?)
    }

    /// Lowers the memory limit so that the next allocation that needs more memory fails.
    ///
    /// # Errors
    /// Fails if it does not run.
    pub fn limit_memory(&self) -> anyhow::Result<()> {
        let pid = self.pid()?.to_string();
        crate::sandbox::system("prlimit", &["--pid", &pid, "--data=1"], "")
    }

    fn pid(&self) -> anyhow::Result<Pid> {
        let child = self.child.as_ref();
        let child = child.with_context(|| format!("{} is not running", self.host.name))?;
        Ok(Pid::from_raw(i32::try_from(child.id())?))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Fails only if the process is already gone.
        let _ = self.kill();
    }
}
