//! Measures the cost of a webhook delivery, and the memory of many active subscriptions.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde_json::json;
use tidegate_testkit::{
    System,
    callback::{Callback, Reply},
    http,
    kafka::Listener,
    promptly,
};

use super::{
    gateways::{Gateway, message_api, start_system},
    run::start_kafka,
};
use crate::{
    page, process,
    rounds::{Benchmark, Comparison, Measurement, median},
};

const ROUNDS: usize = 5;
const BACKLOG: u32 = 50_000;
const SUBSCRIPTIONS: usize = 1000;
/// How long all of them deliver before the memory is read.
const ACTIVE_TIME: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_secs(300);

pub(crate) fn run() -> anyhow::Result<()> {
    let (_, files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, files_max, files_max)?;
    let kafka = start_kafka(BACKLOG)?;
    let servers = kafka.bootstrap(Listener::Plaintext);
    let comparison = {
        let (edge, bridge) = (
            Sender::Edge(start_edge(&servers)?),
            Sender::Bridge(Gateway::bridge(&servers)?),
        );
        // The warm-up of the JVM's compiler.
        Comparison::run(&edge, &bridge, 1)?;
        Comparison::run(&edge, &bridge, ROUNDS)?
    };
    let (ours, peer) = comparison.medians(|measured| 1e6 / measured.cpu_us);
    let ratios = comparison.ratios(|measured| measured.cpu_us);
    let (mib, per_second) = many_subscriptions(&start_edge(&servers)?)?;
    let page = format!(
        "`make bench SUBJECT=webhooks` on {}. One broker, one partition, a backlog of {BACKLOG} messages of 1 KiB,\n\
         QoS `at-least-once`, signed, plain HTTP, {ROUNDS} rounds after a warm-up. The peer is `benches/vertx/Bridge.java`.\n\n\
         | | Tidegate | Vert.x | ratio of CPU time (range) |\n| --- | --- | --- | --- |\n\
         | Deliveries per CPU second, one subscription | {ours:.0} | {peer:.0} | {:.2} ({:.2}–{:.2}) |\n\n\
         With {SUBSCRIPTIONS} subscriptions that all work through that backlog, a fresh edge with one worker has at most {mib:.0} MiB of\n\
         resident memory, and makes {per_second:.0} deliveries per CPU second.\n",
        page::run_info()?,
        median(&ratios),
        ratios[0],
        ratios[ROUNDS - 1],
    );
    page::publish("Webhooks", &page)
}

fn start_edge(servers: &str) -> anyhow::Result<System> {
    let listener = json!({"type": "subscription", "entrypoints": [{"type": "webhook", "qos": "at-least-once"}]});
    let plan = json!({"name": "Push", "mode": "push", "status": "published"});
    let broker = json!({"bootstrapServers": servers});
    let api = message_api("feed", "kafka", &broker, &listener, &plan);
    let system = start_system()?;
    system.deploy("api.json", &api.to_string())?;
    system.ok(&["app", "create", "reader"])?;
    Ok(system)
}

fn subscribe(system: &System, url: &str) -> anyhow::Result<String> {
    let created = system.json(&[
        "subscription",
        "create",
        "--api",
        "feed",
        "--plan",
        "Push",
        "--app",
        "reader",
        "--callback-url",
        url,
    ])?;
    created["id"].as_str().map(str::to_owned).context("an ID")
}

/// Starts a callback that counts the signed, whole messages for the paths `/0`, `/1` and so on.
fn counting(paths: usize) -> anyhow::Result<(Callback, Arc<[AtomicU32]>)> {
    let counts: Arc<[AtomicU32]> = (0..paths).map(|_| AtomicU32::new(0)).collect();
    let shared = Arc::clone(&counts);
    let callback = Callback::start(move |call| {
        let count = call.target[1..]
            .parse()
            .ok()
            .and_then(|index: usize| shared.get(index));
        let count = count.filter(|_| {
            call.body.len() == 1024 && call.header("webhook-signature").starts_with("v1,")
        });
        Reply::Status(
            count
                .map(|count| count.fetch_add(1, Relaxed))
                .map_or(400, |_| 200),
        )
    })?;
    Ok((callback.unrecorded(), counts))
}

enum Sender {
    Edge(System),
    Bridge(Gateway),
}

/// Delivers the whole backlog to a new subscription.
impl Benchmark for Sender {
    fn name(&self) -> &str {
        match self {
            Self::Edge(_) => "Tidegate",
            Self::Bridge(bridge) => bridge.name,
        }
    }

    fn measure(&self) -> anyhow::Result<Measurement> {
        let (callback, counts) = counting(1)?;
        let (url, pid) = (
            callback.url("/0"),
            match self {
                Self::Edge(system) => system.pid("edge-1")?,
                Self::Bridge(bridge) => bridge.pid,
            },
        );
        let (before, start) = (process::cpu_us(pid)?, Instant::now());
        let subscription = match self {
            Self::Edge(system) => Some((system, subscribe(system, &url)?)),
            Self::Bridge(bridge) => http::get(
                bridge.address,
                &format!("/feed?callback={url}&count={BACKLOG}"),
            )
            .map(|_| None)?,
        };
        promptly("the backlog", TIMEOUT, || {
            Ok(counts[0].load(Relaxed) >= BACKLOG)
        })?;
        let (cpu_us, seconds) = (
            process::cpu_us(pid)? - before,
            start.elapsed().as_secs_f64(),
        );
        if let Some((system, id)) = subscription {
            system.ok(&["subscription", "close", &id])?;
        }
        Ok(Measurement {
            cpu_us: cpu_us / f64::from(BACKLOG),
            per_second: f64::from(BACKLOG) / seconds,
            p50_ms: 0.0,
            p99_ms: 0.0,
        })
    }
}

/// Returns the edge's peak memory in MiB, and its deliveries per CPU second.
fn many_subscriptions(system: &System) -> anyhow::Result<(f64, f64)> {
    let ((callback, counts), pid) = (counting(SUBSCRIPTIONS)?, system.pid("edge-1")?);
    system.ok(&["stop", "feed"])?;
    for index in 0..SUBSCRIPTIONS {
        subscribe(system, &callback.url(&format!("/{index}")))?;
    }
    system.ok(&["start", "feed"])?;
    let read = || {
        counts
            .iter()
            .map(|count| count.load(Relaxed))
            .collect::<Vec<_>>()
    };
    promptly("all subscriptions to deliver", TIMEOUT, || {
        Ok(!read().contains(&0))
    })?;
    let (first, cpu_before) = (read(), process::cpu_us(pid)?);
    sleep(ACTIVE_TIME);
    let delivered: Vec<_> = read()
        .iter()
        .zip(first)
        .map(|(last, first)| last - first)
        .collect();
    ensure!(!delivered.contains(&0), "a subscription has stalled");
    let cpu_seconds = (process::cpu_us(pid)? - cpu_before) / 1e6;
    Ok((
        process::peak_resident_mib(pid)?,
        f64::from(delivered.iter().sum::<u32>()) / cpu_seconds,
    ))
}
