//! Long phases of a benchmark, with progress reports and a time limit.

use std::{
    fmt::Write as _,
    io::{self, Write as _},
    pin::pin,
    time::Duration,
};

use anyhow::ensure;
use futures::{Stream, StreamExt as _};
use tokio::time::{Instant, timeout_at};

use crate::process;

/// Time between two progress reports.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// Settings shared by all phases.
#[derive(Debug)]
pub(crate) struct Phases {
    /// Timeout per phase.
    pub(crate) limit: Duration,
    /// Processes whose CPU time is reported, with their names.
    pub(crate) processes: Vec<(&'static str, u32)>,
}

/// Duration and cost of a phase.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PhaseStats {
    pub(crate) seconds: f64,
    pub(crate) per_second: f64,
    /// CPU time of the first process per item, in microseconds.
    pub(crate) cpu_us: f64,
}

impl Phases {
    /// Waits until `total` items are done; `done` yields how many are finished at a time.
    pub(crate) async fn run(
        &self,
        name: &str,
        total: usize,
        done: impl Stream<Item = anyhow::Result<usize>>,
    ) -> anyhow::Result<PhaseStats> {
        let (started, busy) = (Instant::now(), self.busy_us()?);
        let mut done = pin!(done);
        let (mut count, mut next_report) = (0, started + REPORT_INTERVAL);
        loop {
            match timeout_at(next_report, done.next()).await {
                Ok(Some(more)) => count += more?,
                Ok(None) => break,
                Err(_elapsed) => {
                    next_report += REPORT_INTERVAL;
                    let progress = self.progress(name, count, total, started.elapsed(), &busy)?;
                    writeln!(io::stderr().lock(), "{progress}")?;
                    ensure!(started.elapsed() < self.limit, "given up: {progress}");
                }
            }
        }
        let elapsed = started.elapsed();
        let progress = self.progress(name, count, total, elapsed, &busy)?;
        writeln!(io::stderr().lock(), "{progress}")?;
        let (before, after) = (busy.first(), self.busy_us()?);
        let cpu_us = after
            .first()
            .zip(before)
            .map(|(after, before)| after - before);
        Ok(PhaseStats {
            seconds: elapsed.as_secs_f64(),
            per_second: count as f64 / elapsed.as_secs_f64(),
            cpu_us: cpu_us.unwrap_or_default() / count as f64,
        })
    }

    /// Describes the progress of a phase, with the number of cores that each process used.
    fn progress(
        &self,
        name: &str,
        count: usize,
        total: usize,
        elapsed: Duration,
        before: &[f64],
    ) -> anyhow::Result<String> {
        let seconds = elapsed.as_secs_f64();
        let mut progress = format!("{name}: {count} of {total} after {seconds:.0} s; processors:");
        let busy = self.busy_us()?;
        for ((name, _), (after, before)) in self.processes.iter().zip(busy.iter().zip(before)) {
            let processors = (after - before) / 1_000_000.0 / seconds;
            write!(progress, " {name} {processors:.1}")?;
        }
        Ok(progress)
    }

    /// CPU time of each process so far, in microseconds.
    fn busy_us(&self) -> anyhow::Result<Vec<f64>> {
        let pids = self.processes.iter().map(|(_, pid)| *pid);
        pids.map(process::cpu_us).collect()
    }
}

#[cfg(test)]
mod tests {
    use futures::stream;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn stalled_phase_reports_progress() {
        let phases = Phases {
            limit: Duration::from_secs(20),
            processes: vec![("test", std::process::id())],
        };
        let took = phases.run("fast", 5, stream::iter([Ok(2), Ok(3)])).await;
        assert!(took.is_ok(), "{took:?}");
        let slow = stream::iter([Ok(2)]).chain(stream::pending());
        let given_up = phases.run("slow", 5, slow).await.unwrap_err().to_string();
        assert!(
            given_up.starts_with("given up: slow: 2 of 5 after 20 s"),
            "{given_up}"
        );
    }
}
