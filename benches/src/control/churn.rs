//! The latency of requests while other APIs of the same edge are deployed.

use std::{
    cell::RefCell,
    fmt::Write as _,
    thread,
    time::{Duration, Instant},
};

use anyhow::{bail, ensure};
use futures::TryStreamExt as _;
use serde_json::json;
use tidegate_testkit::{TEST_TIMEOUT, promptly};
use tokio::{runtime::Runtime, time::MissedTickBehavior};
use tonic::transport::Channel;

use super::{
    cluster::Cluster,
    cores::{ReservedCore, run_when_idle},
    definition::api,
    populate,
};
use crate::{
    http::{Target, definition, h2load, metric_total, start_site},
    page, process,
    rounds::{Benchmark, Comparison, Measurement, median, percentile},
};

const APIS: usize = 10_000;
const DEPLOYMENTS_PER_SECOND: u32 = 10;
/// With fewer, the results would understate the effect of deployments.
const DEPLOYMENTS_PER_SECOND_MIN: f64 = 9.0;
const SECONDS: u32 = 4;
/// The loads to try, as shares of the edge's capacity. At half of it, the clients and the upstream fill their own core, so
/// that they measure their own queue and leave the node no time.
const LOADS_PERCENT: [u32; 2] = [25, 15];

/// Requests at a fixed rate, with or without deployments.
struct Run<'a> {
    cluster: &'a Cluster,
    runtime: &'a Runtime,
    rate: u32,
    /// Where deployments are sent, if there are any.
    node: Option<Channel>,
    /// The deployments per second of each run so far.
    deployment_rates: RefCell<Vec<f64>>,
}

impl Run<'_> {
    /// Sets the highest rate of requests at which the node keeps up, and returns it as a percentage of `capacity`.
    fn calibrate(&mut self, capacity: f64) -> anyhow::Result<u32> {
        for percent in LOADS_PERCENT {
            self.rate = format!("{:.0}", capacity * f64::from(percent) / 100.0).parse()?;
            for _ in 0..3 {
                self.measure()?;
            }
            if self.take_deployment_rate() >= DEPLOYMENTS_PER_SECOND_MIN {
                return Ok(percent);
            }
        }
        bail!("the node deploys too slowly: it needs a release build and an idle machine")
    }

    /// Returns the median of the runs since the last call.
    fn take_deployment_rate(&self) -> f64 {
        let mut rates = self.deployment_rates.take();
        rates.sort_by(f64::total_cmp);
        median(&rates)
    }

    fn active_revision(&self) -> anyhow::Result<u64> {
        let technical = self.cluster.system.address("edges", 0, "technical")?;
        metric_total(technical, "tidegate_edge_snapshot_revision")
    }

    /// Returns the number of deployments.
    async fn deploy_while(
        &self,
        node: &Channel,
        is_running: impl Fn() -> bool,
    ) -> anyhow::Result<u32> {
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / DEPLOYMENTS_PER_SECOND);
        // The node would merge a burst of late deployments into one update of the edge.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let (start, mut count) = (Instant::now(), 0_u32);
        ticks.reset();
        while is_running() {
            ticks.tick().await;
            let changed = api(
                rand::random_range(0..APIS),
                &rand::random::<u64>().to_string(),
                &[],
            );
            let results = self.cluster.deploy(node, vec![changed]).await?;
            count += u32::from(results.iter().any(|result| result.deployment.is_some()));
        }
        let rate = f64::from(count) / start.elapsed().as_secs_f64();
        self.deployment_rates.borrow_mut().push(rate);
        Ok(count)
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
        let revision = self.active_revision()?;
        let before = process::cpu_us(pid)?;
        let load = thread::spawn(move || h2load::at_fixed_rate(&url, rate, SECONDS));
        let deployed = self.node.as_ref().map(|node| {
            self.runtime
                .block_on(self.deploy_while(node, || !load.is_finished()))
        });
        let times_ms = load
            .join()
            .map_err(|_panic| anyhow::anyhow!("the load panicked"))??;
        let cpu_us = process::cpu_us(pid)? - before;
        let expected = revision + deployed.transpose()?.map_or(0, u64::from);
        promptly("the edge to activate the deployments", TEST_TIMEOUT, || {
            Ok(self.active_revision()? >= expected)
        })?;
        Ok(Measurement {
            cpu_us: cpu_us / times_ms.len() as f64,
            per_second: f64::from(rate),
            p50_ms: percentile(&times_ms, 50),
            p99_ms: percentile(&times_ms, 99),
        })
    }
}

/// Compares both in rounds and publishes the results.
pub(crate) fn measure(runtime: &Runtime, rounds: usize) -> anyhow::Result<()> {
    let machine = page::run_info()?;
    let core = ReservedCore::new()?;
    let variables = [("TIDEGATE_WORKERS", "1"), ("TIDEGATE_ACCESS_LOG", "off")];
    let (cluster, upstream) = (
        Cluster::start_with(1, &["--no-sample"], &variables)?,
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
    // Otherwise the clients would measure how long they wait for the node on their own core.
    run_when_idle(system.pid("control-1")?)?;
    let [mut with, mut without] = [Some(nodes[0].clone()), None].map(|node| Run {
        cluster: &cluster,
        runtime,
        rate: 0,
        node,
        deployment_rates: RefCell::default(),
    });
    let percent = with.calibrate(capacity)?;
    without.rate = with.rate;
    let compared = Comparison::run(&with, &without, rounds)?;
    let (rate, deployments) = (with.rate, with.take_deployment_rate());
    let section = format!(
        "`make bench SUBJECT=\"control churn\"` on {machine}. The edge is alone on one core. The clients, the upstream and \
         the node share the rest, where the node has the lowest priority.\n\n\
         An edge with one worker has {APIS} APIs. One of them gets {rate} requests a second, {percent} % of what the edge can serve here. \
         Meanwhile {deployments:.1} others are deployed each second, or none; medians of {rounds} rounds of A B B A, {SECONDS} s a run.\n\n{}",
        table(&compared)?
    );
    ensure!(
        deployments >= DEPLOYMENTS_PER_SECOND_MIN,
        "too few deployments, so these results are not saved:\n\n{section}"
    );
    page::publish("Requests during deployments", &section)
}

fn table(compared: &Comparison) -> anyhow::Result<String> {
    type Figure = fn(&Measurement) -> f64;
    let figures: [(&str, Figure); 3] = [
        ("p50 ms", |run| run.p50_ms),
        ("p99 ms", |run| run.p99_ms),
        ("CPU µs of the edge per request", |run| run.cpu_us),
    ];
    let mut table =
        "| | With deployments | Without | Ratio (range) |\n| --- | ---: | ---: | ---: |\n"
            .to_owned();
    for (name, figure) in figures {
        let ((with, without), ratios) = (compared.medians(figure), compared.ratios(figure));
        let (lowest, highest) = (percentile(&ratios, 0), percentile(&ratios, 100));
        writeln!(
            table,
            "| {name} | {with:.3} | {without:.3} | {:.2} ({lowest:.2}–{highest:.2}) |",
            median(&ratios)
        )?;
    }
    Ok(table)
}
