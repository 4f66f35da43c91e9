//! Measures load time, memory and restart time of a node and an edge with a large data set.

use std::{
    fmt::Write as _,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use tidegate_proto::admin::v1::{
    GetApplicationRequest, ListEdgesRequest, application_service_client::ApplicationServiceClient,
    edge_service_client::EdgeServiceClient,
};
use tidegate_testkit::{http, promptly};
use tokio::runtime::Runtime;

use super::{
    cluster::Cluster,
    definition::api,
    phase::{PhaseStats, Phases},
    populate::{self, SUBSCRIPTIONS_PER_APP, TAG, TAGGED_ONE_IN, application},
};
use crate::{page, process, rounds::median};

/// Number of client connections.
const CONNECTIONS: usize = 8;
/// Subscriptions that each application gets one by one after the import.
const SINGLE_SUBSCRIPTIONS: usize = 10;
/// Changes of an API after the import, one after the other.
const CHANGES: usize = 10;
/// Time for a process to start, or to catch up.
const DEADLINE: Duration = Duration::from_secs(120);

/// Rows of the result table: label and value.
type Rows = Vec<(&'static str, String)>;

/// Populates one node with one edge, restarts both and prints the results. Fails if a loading
/// phase exceeds `limit`.
pub(crate) fn measure(
    runtime: &Runtime,
    apis: usize,
    subscriptions: usize,
    limit: Duration,
) -> anyhow::Result<()> {
    ensure!(
        apis >= SUBSCRIPTIONS_PER_APP + SINGLE_SUBSCRIPTIONS,
        "at least {} APIs are needed",
        SUBSCRIPTIONS_PER_APP + SINGLE_SUBSCRIPTIONS
    );
    let arguments = ["--edges", "1", "--edge-tags", TAG, "--no-sample"];
    let cluster = Cluster::start(1, &arguments)?;
    let processes = vec![
        ("node", cluster.system.pid("control-1")?),
        ("edge", cluster.system.pid("edge-1")?),
        ("clients", std::process::id()),
    ];
    let phases = Phases { limit, processes };
    let empty = memory(&cluster, "edge-1")?;
    let mut rows = vec![("memory of the edge without any of them", empty)];
    rows.extend(runtime.block_on(fill(&cluster, &phases, apis, subscriptions))?);
    rows.extend(measure_populated(runtime, &cluster)?);
    rows.extend(restart_node(runtime, &cluster)?);
    rows.extend(restart_edge(&cluster)?);

    let mut body = format!(
        "`make bench SUBJECT=\"control holdings\"` on {}. All processes share the cores.\n\n\
         One node with {apis} APIs and {subscriptions} subscriptions with a key each; an edge whose tags give it {} %. \
         {CONNECTIONS} clients bring them, by calls of 100 APIs or {SUBSCRIPTIONS_PER_APP} subscriptions.\n\n\
         | What | Measured |\n| --- | --- |\n",
        page::run_info()?,
        100 / TAGGED_ONE_IN,
    );
    for (what, measured) in rows {
        writeln!(body, "| {what} | {measured} |")?;
    }
    page::print("Control-plane capacity", &body)
}

async fn fill(
    cluster: &Cluster,
    phases: &Phases,
    apis: usize,
    subscriptions: usize,
) -> anyhow::Result<Rows> {
    let mut connections = Vec::new();
    for _ in 0..CONNECTIONS {
        connections.push(cluster.connect(1).await?);
    }
    let done = populate::apis(cluster, &connections, apis);
    let made = phases.run("APIs", apis, done).await?;
    let holders = subscriptions.div_ceil(SUBSCRIPTIONS_PER_APP);
    let done = populate::applications(cluster, &connections, holders);
    phases.run("applications", holders, done).await?;
    let done = populate::subscriptions(cluster, &connections, apis, subscriptions);
    let together = phases.run("subscriptions", subscriptions, done).await?;
    let more = holders * SINGLE_SUBSCRIPTIONS;
    let done = populate::single_subscriptions(cluster, &connections, apis, holders, more);
    let single = phases.run("subscriptions, one by one", more, done).await?;
    Ok(vec![
        ("APIs applied and deployed", format_stats(made)),
        ("subscriptions made", format_stats(together)),
        (
            "more of them, each by a call of its own",
            format_stats(single),
        ),
    ])
}

fn format_stats(took: PhaseStats) -> String {
    let PhaseStats {
        seconds,
        per_second,
        cpu_us,
    } = took;
    format!(
        "{seconds:.0} s, {per_second:.0} per second, {cpu_us:.0} µs of the node's processors each"
    )
}

fn seconds(since: Instant) -> String {
    format!("{:.1} s", since.elapsed().as_secs_f64())
}

fn memory(cluster: &Cluster, process: &str) -> anyhow::Result<String> {
    let mib = process::resident_mib(cluster.system.pid(process)?)?;
    Ok(format!("{mib:.0} MiB"))
}

/// Measures the filled system.
fn measure_populated(runtime: &Runtime, cluster: &Cluster) -> anyhow::Result<Rows> {
    let changes = (1..=CHANGES).map(|version| change_ms(runtime, cluster, version));
    let mut changes_ms = changes.collect::<anyhow::Result<Vec<f64>>>()?;
    changes_ms.sort_by(f64::total_cmp);
    let change = format!("{:.0} ms", median(&changes_ms));
    Ok(vec![
        ("a change of an API, until it is active on the edge", change),
        ("memory of the node", memory(cluster, "control-1")?),
        ("memory of the edge", memory(cluster, "edge-1")?),
    ])
}

fn restart_node(runtime: &Runtime, cluster: &Cluster) -> anyhow::Result<Rows> {
    let started = Instant::now();
    let stopped = cluster.system.signal("control-1", Signal::SIGTERM)?;
    let stop = seconds(started);
    let started = Instant::now();
    cluster.system.restart(&stopped)?;
    promptly("the node to respond", DEADLINE, || {
        let request = GetApplicationRequest {
            application: application(0),
            ..GetApplicationRequest::default()
        };
        let channel = runtime.block_on(cluster.connect(1))?;
        let mut client = ApplicationServiceClient::new(channel);
        runtime.block_on(client.get_application(cluster.authorised(request)))?;
        Ok(true)
    })?;
    let start = seconds(started);
    change_ms(runtime, cluster, CHANGES + 1)?;
    Ok(vec![
        ("stop of the node", stop),
        ("start of the node, to the first linearizable read", start),
        (
            "the same, until a change is active on the edge",
            seconds(started),
        ),
        (
            "memory of the node after that",
            memory(cluster, "control-1")?,
        ),
    ])
}

/// Restarts the edge while the control plane is down.
fn restart_edge(cluster: &Cluster) -> anyhow::Result<Rows> {
    let stopped = cluster.system.signal("edge-1", Signal::SIGTERM)?;
    let technical = cluster.system.address("edges", 0, "technical")?;
    cluster.system.signal("control-1", Signal::SIGTERM)?;
    let started = Instant::now();
    cluster.system.restart(&stopped)?;
    promptly("the edge to be ready", DEADLINE, || {
        Ok(http::get(technical, "/health/ready")?.status == 200)
    })?;
    Ok(vec![
        (
            "edge ready from its cache, without a control plane",
            seconds(started),
        ),
        ("memory of the edge after that", memory(cluster, "edge-1")?),
    ])
}

/// Changes an API, and waits until the edge runs the change.
fn change_ms(runtime: &Runtime, cluster: &Cluster, version: usize) -> anyhow::Result<f64> {
    let channel = runtime.block_on(cluster.connect(1))?;
    let started = Instant::now();
    let changed = api(0, &format!("changed-{version}"), &[TAG]);
    let results = runtime.block_on(cluster.deploy(&channel, vec![changed]))?;
    let deployment = results.first().and_then(|one| one.deployment.as_ref());
    let revision = deployment.context("it was deployed")?.revision;
    let mut client = EdgeServiceClient::new(channel);
    promptly("the edge to run a change", DEADLINE, || {
        let request = cluster.authorised(ListEdgesRequest {});
        let listed = runtime.block_on(client.list_edges(request))?.into_inner();
        Ok(listed.edges.iter().any(|edge| edge.revision >= revision))
    })?;
    Ok(started.elapsed().as_secs_f64() * 1_000.0)
}
