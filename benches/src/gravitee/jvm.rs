//! Starts the gateway of `tools/gravitee`, and warms up its JVM.

use std::{
    fs,
    net::SocketAddr,
    path::Path,
    process::{Child, Command},
    time::{Duration, Instant},
};

use anyhow::{Context as _, bail, ensure};
use serde_json::json;
use tempfile::TempDir;
use tidegate_testkit::{TEST_TIMEOUT, eventually};

use super::{
    load::{Load, REQUESTS},
    workload::{NAME, Workload},
};
use crate::{process, rounds::Benchmark as _};

/// It is free, because the run has its own network namespace.
const PORT: u16 = 9010;

const JVM_OPTIONS: [&str; 6] = [
    // As in Gravitee's own start script.
    "-Xms256m",
    "-Xmx256m",
    "-XX:+DisableExplicitGC",
    "-Djava.net.preferIPv4Stack=true",
    // One event loop, as the edge has one worker.
    "-Dhttp.instances=1",
    // The CPU time of a thread cannot be read after it has exited.
    "-XX:-UseDynamicNumberOfCompilerThreads",
];

/// Runs in one window of the warm-up.
const WINDOW_RUNS: u32 = 3;
const WINDOWS_MAX: u32 = 50;
/// The most that a steady JVM spends on compiling, and saves from one window to the next.
pub(super) const STEADY_PERCENT: f64 = 2.0;

/// A running gateway; killed when dropped.
pub(super) struct Gravitee {
    pub load: Load,
    child: Child,
    folder: TempDir,
}

impl Gravitee {
    /// Starts it, and also returns the time until its first successful response.
    pub(super) fn start(
        installation: &Path,
        workload: Workload,
        upstream: SocketAddr,
    ) -> anyhow::Result<(Self, Duration)> {
        let folder = tempfile::tempdir()?;
        let root = folder.path();
        fs::create_dir(root.join("apis"))?;
        fs::write(
            root.join(format!("apis/{NAME}.json")),
            workload.definition(upstream),
        )?;
        let subscription = |key: &str| json!({"api": NAME, "plan": NAME, "app": NAME, "clientId": NAME, "apiKey": key, "metadata": {}});
        let subscriptions = Vec::from_iter(workload.key().map(subscription));
        let index = json!({"apis": [NAME], "subscriptions": subscriptions});
        fs::write(root.join("index.json"), index.to_string())?;
        let log = root.join("output.log");
        let output = fs::File::create(&log)?;

        let start = Instant::now();
        let child = Command::new("sh")
            .arg(installation.join("start.sh"))
            .arg(PORT.to_string())
            .args(JVM_OPTIONS)
            .current_dir(root)
            .stdout(output.try_clone()?)
            .stderr(output)
            .spawn()?;
        let load = Load {
            name: "Gravitee",
            address: SocketAddr::from(([127, 0, 0, 1], PORT)),
            pid: child.id(),
            workload,
        };
        let mut gateway = Self {
            load,
            child,
            folder,
        };
        eventually("Gravitee to start", TEST_TIMEOUT, || {
            Ok(gateway.folder.path().join("ready").exists() || gateway.child.try_wait()?.is_some())
        })?;
        ensure!(
            gateway.load.is_served(),
            "Gravitee does not serve the API: {}",
            fs::read_to_string(log)?
        );
        Ok((gateway, start.elapsed()))
    }

    /// Sends requests until their cost is steady, and returns their number.
    pub(super) fn warm_up(&self) -> anyhow::Result<u32> {
        let (pid, mut previous_us) = (self.load.pid, f64::INFINITY);
        for windows in 1..=WINDOWS_MAX {
            let (total_before, compiler_before) = (process::cpu_us(pid)?, compiler_us(pid)?);
            for _ in 0..WINDOW_RUNS {
                self.load.measure()?;
            }
            let total_us = process::cpu_us(pid)? - total_before;
            if is_steady(previous_us, total_us, compiler_us(pid)? - compiler_before) {
                return Ok(windows * WINDOW_RUNS * REQUESTS);
            }
            previous_us = total_us;
        }
        bail!(
            "Gravitee's cost is not steady after {} requests",
            WINDOWS_MAX * WINDOW_RUNS * REQUESTS
        )
    }
}

impl Drop for Gravitee {
    fn drop(&mut self) {
        // Both fail only if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A level cost is not enough, because it is also level while the compiler works through its queue.
fn is_steady(previous_us: f64, total_us: f64, compiler_us: f64) -> bool {
    (previous_us - total_us).max(compiler_us) <= total_us * STEADY_PERCENT / 100.0
}

/// Returns the CPU time of the JIT compiler's threads so far.
fn compiler_us(pid: u32) -> anyhow::Result<f64> {
    let mut total_ns = 0.0;
    for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
        let thread = thread?.path();
        if fs::read_to_string(thread.join("comm")).is_ok_and(|name| name.contains("Compiler")) {
            let statistics = fs::read_to_string(thread.join("schedstat"))?;
            let (running_ns, _) = statistics.split_once(' ').context("an empty schedstat")?;
            total_ns += running_ns.parse::<f64>()?;
        }
    }
    ensure!(total_ns > 0.0, "found no CPU time of a JIT compiler");
    Ok(total_ns / 1000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jvm_is_steady_once_it_neither_compiles_nor_gets_faster() {
        assert!(!is_steady(f64::INFINITY, 100.0, 0.0));
        assert!(!is_steady(110.0, 100.0, 0.0));
        assert!(!is_steady(100.0, 100.0, 40.0));
        assert!(is_steady(101.0, 100.0, 1.0));
    }
}
