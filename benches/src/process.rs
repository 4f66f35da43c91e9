//! Process statistics from proc(5).

use std::{fs, process::Command};

use anyhow::{Context as _, bail};

/// User and system time of a process so far, in microseconds.
pub(crate) fn cpu_us(pid: u32) -> anyhow::Result<f64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    // The name may contain spaces, so fields are counted after its closing parenthesis.
    let fields = stat.rsplit_once(") ").context("stat has a name")?.1;
    let fields: Vec<&str> = fields.split(' ').collect();
    let (Some(user), Some(system)) = (fields.get(11), fields.get(12)) else {
        bail!("stat is short: {stat}")
    };
    let ticks = user.parse::<f64>()? + system.parse::<f64>()?;
    Ok(ticks * 1_000_000.0 / ticks_per_second()?)
}

fn ticks_per_second() -> anyhow::Result<f64> {
    let output = Command::new("getconf").arg("CLK_TCK").output()?;
    String::from_utf8(output.stdout)?
        .trim()
        .parse()
        .context("CLK_TCK is a number")
}

/// Resident memory of a process, in MiB.
pub(crate) fn resident_mib(pid: u32) -> anyhow::Result<f64> {
    Ok(status_field(pid, "VmRSS:")? / 1024.0)
}

/// The most resident memory that a process has had, in MiB.
pub(crate) fn peak_resident_mib(pid: u32) -> anyhow::Result<f64> {
    Ok(status_field(pid, "VmHWM:")? / 1024.0)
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
