//! Process statistics from proc(5).

use std::{fs, time::Duration};

use anyhow::Context as _;
use nix::{time::clock_getcpuclockid, unistd::Pid};

/// User and system time of a process so far, in microseconds.
pub(crate) fn cpu_us(pid: u32) -> anyhow::Result<f64> {
    let clock = clock_getcpuclockid(Pid::from_raw(i32::try_from(pid)?))?;
    Ok(Duration::from(clock.now()?).as_secs_f64() * 1e6)
}

/// Like [`cpu_us`], with the running children of the process, such as those in which an edge runs scripts.
pub(crate) fn cpu_with_children_us(pid: u32) -> anyhow::Result<f64> {
    let children = tidegate_testkit::children(pid)?;
    children.into_iter().chain([pid]).map(cpu_us).sum()
}

/// Resident memory of a process, in MiB.
pub(crate) fn resident_mib(pid: u32) -> anyhow::Result<f64> {
    Ok(status_field(pid, "VmRSS:")? / 1024.0)
}

/// The part of [`resident_mib`] that no file backs, and that the kernel therefore cannot drop.
pub(crate) fn anonymous_mib(pid: u32) -> anyhow::Result<f64> {
    Ok(status_field(pid, "RssAnon:")? / 1024.0)
}

/// The most resident memory that a process has had, in MiB.
pub(crate) fn peak_resident_mib(pid: u32) -> anyhow::Result<f64> {
    Ok(status_field(pid, "VmHWM:")? / 1024.0)
}

/// Makes [`peak_resident_mib`] start again from the current resident memory.
pub(crate) fn reset_peak_resident(pid: u32) -> anyhow::Result<()> {
    Ok(fs::write(format!("/proc/{pid}/clear_refs"), "5")?)
}

/// Number of threads of a process.
pub(crate) fn threads(pid: u32) -> anyhow::Result<f64> {
    status_field(pid, "Threads:")
}

fn status_field(pid: u32, name: &str) -> anyhow::Result<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(name));
    let number = line.and_then(|line| line.split_whitespace().next());
    Ok(number
        .with_context(|| format!("status has {name}"))?
        .parse()?)
}
