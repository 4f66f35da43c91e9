//! Checks that the memory of a node and an edge levels off while one API is deployed again and again.

use std::{fmt::Write as _, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{http, promptly};
use tokio::runtime::Runtime;

use super::{cluster::Cluster, definition::api_with};
use crate::{page, process};

/// Deployments after which the client waits for the edge and samples memory. A node publishes
/// continuous changes only five times a second, so without waiting the edge would see few of them.
const SAMPLE_INTERVAL: usize = 10;
/// Columns of the table, each a share of the deployments.
const PERIODS: usize = 10;
/// Factor by which the peak of the second half may exceed that of the first. Write buffers fill and
/// empty at different rates, so peaks differ a little.
const GROWTH_MAX: f64 = 1.1;
/// Flows of the API, besides the one that responds.
const FLOWS: usize = 8;
/// Time for a deployment to be active on the edge.
const DEADLINE: Duration = Duration::from_secs(60);

/// Resident memory of one process over the run.
#[derive(Debug)]
struct Series {
    name: &'static str,
    pid: u32,
    start_mib: f64,
    samples_mib: Vec<f64>,
}

impl Series {
    fn start(name: &'static str, pid: u32) -> anyhow::Result<Self> {
        Ok(Self {
            name,
            pid,
            start_mib: process::resident_mib(pid)?,
            samples_mib: Vec::new(),
        })
    }

    /// Returns the peak of each of `count` consecutive periods.
    fn peaks(&self, count: usize) -> Vec<f64> {
        let length = self.samples_mib.len().div_ceil(count).max(1);
        let peak = |period: &[f64]| period.iter().copied().fold(0.0, f64::max);
        self.samples_mib.chunks(length).map(peak).collect()
    }

    /// Returns the peak of the second half, divided by that of the first.
    fn growth(&self) -> f64 {
        match self.peaks(2)[..] {
            [first, second] => second / first,
            _ => f64::INFINITY,
        }
    }
}

/// Deploys `count` versions of one API and prints the results. Fails unless memory levels off.
pub(crate) fn measure(runtime: &Runtime, count: usize) -> anyhow::Result<()> {
    let unit = SAMPLE_INTERVAL * PERIODS;
    ensure!(
        count > 0 && count.is_multiple_of(unit),
        "--deployments must be a positive multiple of {unit}"
    );
    let cluster = Cluster::start(1, &["--edges", "1", "--no-sample"])?;
    let (channel, edge) = (
        runtime.block_on(cluster.connect(1))?,
        cluster.system.edge(0)?,
    );
    let mut processes = [
        Series::start("node", cluster.system.pid("control-1")?)?,
        Series::start("edge", cluster.system.pid("edge-1")?)?,
    ];
    for version in 1..=count {
        let results = runtime.block_on(cluster.deploy(&channel, vec![definition(version)]))?;
        let deployment = results.first().and_then(|one| one.deployment.as_ref());
        deployment.with_context(|| format!("version {version} was not deployed: {results:?}"))?;
        if version.is_multiple_of(SAMPLE_INTERVAL) {
            promptly("the edge to run a deployment", DEADLINE, || {
                Ok(http::get(edge, "/bench/0")?.text() == version.to_string())
            })?;
            for series in &mut processes {
                series.samples_mib.push(process::resident_mib(series.pid)?);
            }
        }
    }
    page::print("Memory over many deployments", &section(&processes, count)?)?;
    for series in &processes {
        let (name, growth) = (series.name, series.growth());
        ensure!(
            growth <= GROWTH_MAX,
            "the memory of the {name} does not level off: its peak grew by a factor of {growth:.2}"
        );
    }
    Ok(())
}

/// Returns a keyless API that responds with its version, and has it in every flow.
fn definition(version: usize) -> Vec<u8> {
    let version = version.to_string();
    let flow = |policy: &str, configuration: Value| json!({"request": [{"name": policy, "policy": policy, "configuration": configuration}]});
    let headers = (0..FLOWS).map(|number| {
        let header = json!({"name": format!("X-Version-{number}"), "value": version});
        flow("transform-headers", json!({"addHeaders": [header]}))
    });
    let response = flow("mock", json!({"status": "200", "content": version}));
    let flows: Vec<_> = headers.chain([response]).collect();
    api_with(0, &version, &[], "key-less", &flows)
}

fn section(processes: &[Series], count: usize) -> anyhow::Result<String> {
    let mut page = format!(
        "`make bench SUBJECT=\"control deployments\"` on {}.\n\n\
         One node with the audit log on takes {count} different deployments of one API of {} bytes. After every \
         {SAMPLE_INTERVAL} the client waits until an edge serves the newest. Figures are MiB of resident memory: the peak since \
         the previous column. Growth is the peak of the second half over that of the first.\n\n\
         | Deployments | 0 |",
        page::run_info()?,
        definition(count).len(),
    );
    for period in 1..=PERIODS {
        write!(page, " {} |", period * count / PERIODS)?;
    }
    writeln!(page, " growth |\n|{}", " --- |".repeat(PERIODS + 3))?;
    for series in processes {
        write!(page, "| {} | {:.0} |", series.name, series.start_mib)?;
        for peak in series.peaks(PERIODS) {
            write!(page, " {peak:.0} |")?;
        }
        writeln!(page, " {:.2} |", series.growth())?;
    }
    Ok(page)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn growth(mib: impl Fn(u32) -> u32) -> f64 {
        let series = Series {
            name: "test",
            pid: 0,
            start_mib: 0.0,
            samples_mib: (0..1000).map(|sample| f64::from(mib(sample))).collect(),
        };
        series.growth()
    }

    #[test]
    fn buffers_that_empty_level_off_but_a_leak_under_them_does_not() {
        assert!(growth(|sample| 100 + sample % 70) <= GROWTH_MAX);
        assert!(growth(|sample| 100 + sample % 70 + sample / 20) > GROWTH_MAX);
    }
}
