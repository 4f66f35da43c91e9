//! A whole system, started the way a user starts one: `tidegate dev`.

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::Mutex,
};

use anyhow::{Context as _, bail, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::Value;
use tempfile::TempDir;

use crate::{TEST_TIMEOUT, wait_for};

/// How much of its log is shown for a process that has exited.
const LOG_LINES: usize = 40;

/// A running `tidegate dev`; stopped when dropped.
#[derive(Debug)]
pub struct System {
    program: PathBuf,
    data_dir: PathBuf,
    endpoints: Value,
    dev: Child,
    /// Processes restarted by a test, which `tidegate dev` does not manage.
    restarted: Mutex<Vec<Child>>,
    temporary: Option<TempDir>,
}

/// Result of a command.
#[derive(Debug, Clone)]
pub struct CommandOutput {
    /// Exit code.
    pub code: i32,
    /// Standard output.
    pub stdout: String,
    /// Standard error.
    pub stderr: String,
}

impl CommandOutput {
    /// Parses standard output as JSON.
    ///
    /// # Errors
    /// Fails if it is not JSON, showing both outputs.
    pub fn json(&self) -> anyhow::Result<Value> {
        serde_json::from_str(&self.stdout)
            .with_context(|| format!("not JSON: {:?}, stderr: {:?}", self.stdout, self.stderr))
    }
}

impl System {
    /// Starts a system in a directory of its own and waits until all of it is ready.
    ///
    /// `program` is the `tidegate` binary; the other programs are in the same directory.
    ///
    /// # Errors
    /// Fails if it does not become ready.
    pub fn start(program: &str, arguments: &[&str]) -> anyhow::Result<Self> {
        Self::start_with(program, arguments, &[])
    }

    /// As [`System::start`], with environment variables for all its processes.
    ///
    /// # Errors
    /// Fails if it does not become ready.
    pub fn start_with(
        program: &str,
        arguments: &[&str],
        environment: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        let temporary = tempfile::tempdir()?;
        let data_dir = temporary.path().join("dev");
        let mut system = Self::launch(program, &data_dir, arguments, environment)?;
        system.temporary = Some(temporary);
        Ok(system)
    }

    /// As [`System::start`], in a directory that outlives the system.
    ///
    /// # Errors
    /// Fails if it does not become ready.
    pub fn start_in(program: &str, data_dir: &Path, arguments: &[&str]) -> anyhow::Result<Self> {
        Self::launch(program, data_dir, arguments, &[])
    }

    fn launch(
        program: &str,
        data_dir: &Path,
        arguments: &[&str],
        environment: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        fs::create_dir_all(data_dir)?;
        let log = fs::File::create(data_dir.join("dev.log"))?;
        let mut dev = Command::new(program)
            .args(["dev", "--parent-bound", "--free-ports", "--data-dir"])
            .arg(data_dir)
            .args(arguments)
            .envs(environment.iter().copied())
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .with_context(|| format!("cannot start {program}"))?;
        let file = data_dir.join("endpoints.json");
        let endpoints = wait_for("the system to be ready", TEST_TIMEOUT, || {
            if let Some(status) = dev.try_wait()? {
                return Ok(Some(Err(status)));
            }
            let Ok(text) = fs::read_to_string(&file) else {
                return Ok(None);
            };
            Ok(Some(Ok(serde_json::from_str::<Value>(&text)?)))
        })?;
        match endpoints {
            Ok(endpoints) => {
                let system = Self {
                    program: PathBuf::from(program),
                    data_dir: data_dir.to_owned(),
                    endpoints,
                    dev,
                    restarted: Mutex::default(),
                    temporary: None,
                };
                Ok(system)
            }
            Err(status) => bail!(
                "tidegate dev exited with {status}: {}",
                fs::read_to_string(data_dir.join("dev.log"))?
            ),
        }
    }

    /// Runs a command against the system.
    ///
    /// # Errors
    /// Fails if it cannot be started.
    pub fn run(&self, arguments: &[&str]) -> anyhow::Result<CommandOutput> {
        let output = self.command(arguments).stdin(Stdio::null()).output()?;
        Ok(CommandOutput {
            code: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        })
    }

    /// Builds a command against the system, for tests that need the process handle.
    #[must_use]
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .arg("--endpoints")
            .arg(self.endpoints_file())
            .args(arguments);
        command
    }

    /// Runs a command that must succeed and returns its standard output.
    ///
    /// # Errors
    /// Fails if the command does.
    pub fn ok(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let ran = self.run(arguments)?;
        ensure!(
            ran.code == 0,
            "{arguments:?} exited with {}: {}",
            ran.code,
            ran.stderr
        );
        Ok(ran.stdout)
    }

    /// Runs a command that must succeed with `-o json`.
    ///
    /// # Errors
    /// Fails if the command does or prints no JSON.
    pub fn json(&self, arguments: &[&str]) -> anyhow::Result<Value> {
        let mut all = arguments.to_vec();
        all.extend(["-o", "json"]);
        let text = self.ok(&all)?;
        serde_json::from_str(&text).with_context(|| format!("{arguments:?} printed {text:?}"))
    }

    /// Runs a command that must fail with exit code 1, and returns its standard error.
    ///
    /// # Errors
    /// Fails on any other exit code.
    pub fn fails(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let ran = self.run(arguments)?;
        ensure!(
            ran.code == 1,
            "{arguments:?} exited with {}: {}",
            ran.code,
            ran.stderr
        );
        Ok(ran.stderr)
    }

    /// Writes a file into the system's directory and returns its path.
    ///
    /// # Errors
    /// Fails if it cannot be written.
    pub fn write(&self, name: &str, content: &str) -> anyhow::Result<String> {
        let path = self.data_dir.join(name);
        fs::write(&path, content)?;
        Ok(path.display().to_string())
    }

    /// Writes a definition, applies and deploys it, and waits for the edges.
    ///
    /// # Errors
    /// Fails if any of it does.
    pub fn deploy(&self, name: &str, definition: &str) -> anyhow::Result<()> {
        let file = self.write(name, definition)?;
        // Some systems have no edge.
        self.ok(&["apply", "-f", &file, "--deploy", "--min-edges", "0"])?;
        Ok(())
    }

    /// Where the system keeps its files.
    #[must_use]
    pub fn data_dir(&self) -> &Path {
        &self.data_dir
    }

    /// Returns the path of `endpoints.json`.
    #[must_use]
    pub fn endpoints_file(&self) -> PathBuf {
        self.data_dir.join("endpoints.json")
    }

    /// An address out of `endpoints.json`, such as `("edges", 0, "http")`.
    ///
    /// # Errors
    /// Fails if there is none.
    pub fn address(&self, group: &str, index: usize, name: &str) -> anyhow::Result<SocketAddr> {
        let text = self.endpoints[group][index][name]
            .as_str()
            .with_context(|| format!("no {group}[{index}].{name} in {}", self.endpoints))?;
        Ok(text.parse()?)
    }

    /// The address of the sample upstream, which responds with the request as JSON.
    ///
    /// # Errors
    /// Fails if the system runs without the sample.
    pub fn upstream(&self) -> anyhow::Result<SocketAddr> {
        Ok(self.endpoints["upstream"]
            .as_str()
            .context("no sample upstream")?
            .parse()?)
    }

    /// The HTTP address of an edge, counted from 0.
    ///
    /// # Errors
    /// Fails if there is no such edge.
    pub fn edge(&self, index: usize) -> anyhow::Result<SocketAddr> {
        self.address("edges", index, "http")
    }

    /// Sends a signal to a process such as "control-1" or "edge-2". For SIGKILL and SIGTERM, waits
    /// until it exits.
    ///
    /// # Errors
    /// Fails if it is not running.
    pub fn signal(&self, name: &str, signal: Signal) -> anyhow::Result<Stopped> {
        let (pid, arguments) = self.find(name)?;
        kill(pid, signal)?;
        if matches!(signal, Signal::SIGKILL | Signal::SIGTERM) {
            // Its command line disappears earlier, while other threads still hold its ports.
            let process = PathBuf::from(format!("/proc/{pid}"));
            wait_for(&format!("{name} to exit"), TEST_TIMEOUT, || {
                self.reap();
                Ok((!process.exists()).then_some(()))
            })?;
        }
        Ok(Stopped {
            name: name.to_owned(),
            arguments,
        })
    }

    /// The process ID of a process of the system.
    ///
    /// # Errors
    /// Fails if it does not run.
    pub fn pid(&self, name: &str) -> anyhow::Result<u32> {
        Ok(u32::try_from(self.find(name)?.0.as_raw())?)
    }

    /// Kills a process with SIGKILL.
    ///
    /// # Errors
    /// Fails if it is not running.
    pub fn kill(&self, name: &str) -> anyhow::Result<Stopped> {
        self.signal(name, Signal::SIGKILL)
    }

    /// Starts a stopped process again, with the command line it had.
    ///
    /// # Errors
    /// Fails if it cannot be started.
    pub fn restart(&self, stopped: &Stopped) -> anyhow::Result<()> {
        self.start_process(&stopped.name, &stopped.arguments)
    }

    /// Starts another edge with the join bundle in a file, and returns its addresses.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn add_edge(
        &self,
        name: &str,
        bundle: &str,
        settings: &[&str],
    ) -> anyhow::Result<EdgeAddresses> {
        let program = self.program.with_file_name("tidegate-edge");
        self.add_edge_of(&program, name, bundle, settings)
    }

    /// Like [`Self::add_edge`], with another build of the edge.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn add_edge_of(
        &self,
        program: &Path,
        name: &str,
        bundle: &str,
        settings: &[&str],
    ) -> anyhow::Result<EdgeAddresses> {
        let data_dir = self.data_dir.canonicalize()?.join(name);
        let (program, directory) = (program.display(), data_dir.display());
        let arguments = [
            &format!("{program}"),
            "--data-dir",
            &format!("{directory}"),
            "--edge-id",
            name,
            "--join",
            bundle,
            "--http",
            "127.0.0.1:0",
            "--technical",
            "127.0.0.1:0",
        ];
        let arguments = arguments.iter().chain(settings);
        let arguments: Vec<String> = arguments.map(|word| (*word).to_owned()).collect();
        self.start_process(name, &arguments)?;
        wait_for(&format!("{name} to listen"), TEST_TIMEOUT, || {
            EdgeAddresses::read(&data_dir.join("endpoints.json")).map(Some)
        })
    }

    fn start_process(&self, name: &str, arguments: &[String]) -> anyhow::Result<()> {
        let (program, arguments) = arguments.split_first().context("a command line")?;
        let log = fs::File::options()
            .append(true)
            .create(true)
            .open(self.data_dir.join("logs").join(format!("{name}.log")))?;
        let child = Command::new(program)
            // The parent is now the test thread, which may finish before the process should exit.
            .args(
                arguments
                    .iter()
                    .filter(|argument| *argument != "--parent-bound"),
            )
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()?;
        self.restarted
            .lock()
            .map_err(|_poisoned| anyhow::anyhow!("poisoned"))?
            .push(child);
        Ok(())
    }

    /// Stops the system as Ctrl-C does.
    ///
    /// # Errors
    /// Fails if it does not exit cleanly in time.
    pub fn stop(mut self) -> anyhow::Result<()> {
        let pid = Pid::from_raw(i32::try_from(self.dev.id())?);
        kill(pid, Signal::SIGINT)?;
        let status = wait_for("tidegate dev to exit", TEST_TIMEOUT, || {
            Ok(self.dev.try_wait()?)
        })?;
        ensure!(status.success(), "tidegate dev exited with {status}");
        Ok(())
    }

    /// Finds a process of this system by its data directory.
    fn find(&self, name: &str) -> anyhow::Result<(Pid, Vec<String>)> {
        let process_dir = self
            .data_dir
            .canonicalize()?
            .join(name)
            .display()
            .to_string();
        for entry in fs::read_dir("/proc")?.flatten() {
            let Some(pid) = entry
                .file_name()
                .to_str()
                .and_then(|name| name.parse().ok())
            else {
                continue;
            };
            let Ok(line) = fs::read_to_string(entry.path().join("cmdline")) else {
                continue;
            };
            let words: Vec<String> = line
                .split('\0')
                .filter(|word| !word.is_empty())
                .map(str::to_owned)
                .collect();
            if words.contains(&process_dir) {
                return Ok((Pid::from_raw(pid), words));
            }
        }
        let log = fs::read_to_string(self.data_dir.join(format!("logs/{name}.log")))?;
        let lines: Vec<&str> = log.lines().collect();
        let last = lines[lines.len().saturating_sub(LOG_LINES)..].join("\n");
        bail!("{name} is not running; its log ends with:\n{last}")
    }

    fn reap(&self) {
        if let Ok(mut restarted) = self.restarted.lock() {
            restarted.retain_mut(|child| matches!(child.try_wait(), Ok(None)));
        }
    }
}

impl Drop for System {
    fn drop(&mut self) {
        if let Ok(mut restarted) = self.restarted.lock() {
            for child in restarted.iter_mut() {
                // Both fail only if the process has already exited.
                let _ = child.kill();
                let _ = child.wait();
            }
        }
        if matches!(self.dev.try_wait(), Ok(None)) {
            if let Ok(pid) = i32::try_from(self.dev.id()) {
                let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
            }
            let ended = wait_for("tidegate dev to exit", TEST_TIMEOUT, || {
                Ok(self.dev.try_wait()?)
            });
            if ended.is_err() {
                let _ = self.dev.kill();
                let _ = self.dev.wait();
            }
        }
    }
}

/// Where an edge listens.
#[derive(Debug, Clone)]
pub struct EdgeAddresses(Value);

impl EdgeAddresses {
    /// Reads the `endpoints.json` of an edge.
    ///
    /// # Errors
    /// Fails if the edge has not written it yet.
    pub fn read(file: &Path) -> anyhow::Result<Self> {
        Ok(Self(serde_json::from_str(&fs::read_to_string(file)?)?))
    }

    /// The address of one of its listeners, such as `http` or `tcp/NAME`.
    ///
    /// # Errors
    /// Fails if there is none.
    pub fn of(&self, listener: &str) -> anyhow::Result<SocketAddr> {
        let text = self
            .0
            .pointer(&format!("/{listener}"))
            .and_then(Value::as_str);
        let text = text.with_context(|| format!("no {listener} in {}", self.0))?;
        Ok(text.parse()?)
    }
}

/// A process that was stopped and can be started again.
#[derive(Debug, Clone)]
pub struct Stopped {
    name: String,
    arguments: Vec<String>,
}

impl Stopped {
    /// The command line it had, program first.
    #[must_use]
    pub fn arguments(&self) -> &[String] {
        &self.arguments
    }

    /// Adds an argument. A restarted process does not get its former environment variables.
    #[must_use]
    pub fn with_argument(mut self, argument: String) -> Self {
        self.arguments.push(argument);
        self
    }

    /// Changes the value that follows a flag.
    #[must_use]
    pub fn with_value(mut self, flag: &str, value: &str) -> Self {
        if let Some(old) = self
            .arguments
            .iter_mut()
            .skip_while(|argument| *argument != flag)
            .nth(1)
        {
            value.clone_into(old);
        }
        self
    }
}
