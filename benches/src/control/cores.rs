//! Gives an edge a core of its own, with `taskset` and `chrt` of util-linux.

use std::{fs, process::Command};

use anyhow::{Context as _, ensure};

/// Keeps this process, and those that it starts, off one core until it is dropped.
pub(super) struct ReservedCore {
    core: String,
    allowed: String,
}

impl ReservedCore {
    pub(super) fn new() -> anyhow::Result<Self> {
        let status = fs::read_to_string("/proc/self/status")?;
        let allowed = status
            .lines()
            .find_map(|line| line.strip_prefix("Cpus_allowed_list:"));
        let allowed = allowed.context("status lists the cores")?.trim().to_owned();
        let mut cores = Vec::new();
        for range in allowed.split(',') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            cores.extend(
                (first.parse::<u32>()?..=last.parse::<u32>()?).map(|core| core.to_string()),
            );
        }
        let core = cores
            .pop()
            .filter(|_| !cores.is_empty())
            .context("this benchmark needs two cores")?;
        pin(std::process::id(), &cores.join(","))?;
        Ok(Self { core, allowed })
    }

    /// Moves a process to the reserved core.
    pub(super) fn assign(&self, pid: u32) -> anyhow::Result<()> {
        pin(pid, &self.core)
    }
}

impl Drop for ReservedCore {
    fn drop(&mut self) {
        // After a failure, the results of later benchmarks state the smaller number of cores.
        let _ = pin(std::process::id(), &self.allowed);
    }
}

/// Lets a process run only while its core is otherwise idle.
pub(super) fn run_when_idle(pid: u32) -> anyhow::Result<()> {
    set_for_threads("chrt", ["--idle", "0"], pid)
}

fn pin(pid: u32, cores: &str) -> anyhow::Result<()> {
    set_for_threads("taskset", ["--cpu-list", cores], pid)
}

fn set_for_threads(program: &str, setting: [&str; 2], pid: u32) -> anyhow::Result<()> {
    for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
        let thread = thread?;
        let output = Command::new(program)
            .arg("--pid")
            .args(setting)
            .arg(thread.file_name())
            .output();
        let output = output.with_context(|| format!("cannot run {program}"))?;
        // A thread may have exited meanwhile, on which `--all-tasks` would fail.
        ensure!(
            output.status.success() || !thread.path().exists(),
            "{program} failed: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    Ok(())
}
