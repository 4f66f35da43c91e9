//! The latency of requests while other APIs of the same edge are deployed.

use std::{fmt::Write as _, path::Path, thread, time::Duration};

use anyhow::ensure;
use futures::TryStreamExt as _;
use serde_json::json;
use tokio::runtime::Runtime;
use tonic::transport::Channel;

use super::{
    cluster::Cluster,
    cores::{ReservedCore, run_when_idle},
    definition::api,
    populate,
};
use crate::{
    http::{Target, definition, h2load, start_site},
    page, process,
    rounds::{Benchmark, Comparison, Measurement, median, percentile},
};

const APIS: usize = 10_000;
const DEPLOYMENTS_PER_SECOND: u32 = 10;
const SECONDS: u32 = 4;

/// Requests at a fixed rate, with or without deployments.
struct Run<'a> {
    cluster: &'a Cluster,
    runtime: &'a Runtime,
    rate: u32,
    /// Where deployments are sent, if there are any.
    node: Option<Channel>,
}

impl Run<'_> {
    async fn deploy_while(
        &self,
        node: &Channel,
        is_running: impl Fn() -> bool,
    ) -> anyhow::Result<()> {
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / DEPLOYMENTS_PER_SECOND);
        let mut count = 0;
        while is_running() {
            ticks.tick().await;
            let changed = api(
                rand::random_range(0..APIS),
                &rand::random::<u64>().to_string(),
                &[],
            );
            let results = self.cluster.deploy(node, vec![changed]).await?;
            count += results
                .iter()
                .filter(|result| result.deployment.is_some())
                .count();
        }
        ensure!(
            count >= usize::try_from(SECONDS * DEPLOYMENTS_PER_SECOND)?,
            "only {count} deployments in {SECONDS} s"
        );
        Ok(())
    }
}

impl Benchmark for Run<'_> {
    fn name(&self) -> &str {
        if self.node.is_some() {
            "with deployments"
        } else {
            "without"
        }
    }

    fn measure(&self) -> anyhow::Result<Measurement> {
        let (system, rate) = (&self.cluster.system, self.rate);
        let (url, pid) = (
            format!("http://{}/timed/", system.edge(0)?),
            system.pid("edge-1")?,
        );
        let before = process::cpu_us(pid)?;
        let load = thread::spawn(move || h2load::at_fixed_rate(&url, rate, SECONDS));
        let deployed = self.node.as_ref().map(|node| {
            self.runtime
                .block_on(self.deploy_while(node, || !load.is_finished()))
        });
        let times_ms = load
            .join()
            .map_err(|_panic| anyhow::anyhow!("the load panicked"))??;
        deployed.transpose()?;
        Ok(Measurement {
            cpu_us: (process::cpu_us(pid)? - before) / times_ms.len() as f64,
            per_second: f64::from(rate),
            p50_ms: percentile(&times_ms, 50),
            p99_ms: percentile(&times_ms, 99),
        })
    }
}

/// Compares both in rounds and publishes the results.
pub(crate) fn measure(runtime: &Runtime, programs: &Path, rounds: usize) -> anyhow::Result<()> {
    let machine = page::run_info()?;
    let core = ReservedCore::new()?;
    let variables = [("TIDEGATE_WORKERS", "1"), ("TIDEGATE_ACCESS_LOG", "off")];
    let (cluster, upstream) = (
        Cluster::start_from(programs, 1, &["--no-sample"], &variables)?,
        start_site(&[])?,
    );
    core.assign(cluster.system.pid("edge-1")?)?;
    let nodes = [runtime.block_on(cluster.connect(1))?];
    runtime.block_on(populate::apis(&cluster, &nodes, APIS).try_collect::<Vec<_>>())?;
    let step = json!({"policy": "transform-headers", "configuration": {"addHeaders": [{"name": "X-Bench", "value": "yes"}]}});
    let timed = definition(
        "timed",
        upstream.address(),
        &json!({"type": "key-less"}),
        &json!([{"request": [step]}]),
    );
    let system = &cluster.system;
    system.deploy("timed.json", &timed.to_string())?;

    let capacity = Target::new(
        "Tidegate",
        system.edge(0)?,
        "/timed/",
        system.pid("edge-1")?,
    )
    .measure()?
    .per_second;
    let rate = format!("{:.0}", capacity / 2.0).parse()?;
    // Otherwise the clients would measure how long they wait for the node on their own core.
    run_when_idle(system.pid("control-1")?)?;
    let [with, without] = [Some(nodes[0].clone()), None].map(|node| Run {
        cluster: &cluster,
        runtime,
        rate,
        node,
    });
    let compared = Comparison::run(&with, &without, rounds)?;
    let mut section = format!(
        "`make bench SUBJECT=\"control churn\"` on {machine}. The edge is alone on one core. The clients, the upstream and \
         the node share the rest, where the node has the lowest priority.\n\n\
         An edge with one worker has {APIS} APIs. One of them gets {rate} requests a second, half of what the edge can serve here. \
         Meanwhile {DEPLOYMENTS_PER_SECOND} others are deployed each second, or none; medians of {rounds} rounds of A B B A, {SECONDS} s a run.\n\n\
         | | With deployments | Without | Ratio (range) |\n| --- | ---: | ---: | ---: |\n"
    );
    type Figure = fn(&Measurement) -> f64;
    let figures: [(&str, Figure); 3] = [
        ("p50 ms", |run| run.p50_ms),
        ("p99 ms", |run| run.p99_ms),
        ("CPU µs of the edge per request", |run| run.cpu_us),
    ];
    for (name, figure) in figures {
        let ((with, without), ratios) = (compared.medians(figure), compared.ratios(figure));
        let (lowest, highest) = (percentile(&ratios, 0), percentile(&ratios, 100));
        writeln!(
            section,
            "| {name} | {with:.3} | {without:.3} | {:.2} ({lowest:.2}–{highest:.2}) |",
            median(&ratios)
        )?;
    }
    page::publish("Requests during deployments", &section)
}
