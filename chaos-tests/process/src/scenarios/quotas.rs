//! Shared rate limits while the owners of their counters are killed, paused and partitioned.

use std::{
    fs,
    net::SocketAddr,
    slice,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use tidegate_testkit::{eventually, http, wait_for};

use super::Scenario;
use crate::{
    cluster::{ClusterSpec, DEFAULT_CLUSTER},
    network::LinkFault,
    world::World,
};

const TIMEOUT: Duration = Duration::from_secs(60);

/// The requests that must pass after each fault.
const PROGRESS: u64 = 20;

/// No window admits more than its limit, whichever node owns the counter and however stale the
/// edges' view of that is.
pub(super) const SHARED_LIMITS: Scenario = Scenario {
    name: "shared-limits",
    description: "eight edges keep two limits, while owners of counters are killed, paused and cut off",
    spec: ClusterSpec {
        edges: 8,
        ..DEFAULT_CLUSTER
    },
    is_short: false,
    run: |world| {
        let limits = [
            Limit::new("Daily", "quota", 6000, "DAYS", 800),
            Limit::new("Rated", "rate-limit", 50, "SECONDS", 40),
        ];
        limits[0].passes_max.store(0, Ordering::SeqCst);
        for limit in &limits {
            limit.deploy(world)?;
        }
        let begun = Instant::now();
        let edges = world.cluster.edges.iter();
        let edges: Vec<_> = edges.map(|edge| edge.target.address).collect();
        let is_over = &AtomicBool::new(false);
        thread::scope(|scope| {
            let clients = limits.iter().flat_map(|limit| {
                let edges = edges.iter();
                edges.map(move |edge| scope.spawn(move || limit.send_requests(*edge, is_over)))
            });
            let clients: Vec<_> = clients.collect();
            let told = break_owners(world, &limits).and_then(|()| limits[0].exhaust());
            is_over.store(true, Ordering::SeqCst);
            for client in clients {
                client.join().ok().context("a client panicked")??;
            }
            told
        })?;
        let [daily, rated] = &limits;
        // A window opens when the previous one expires.
        let windows = begun.elapsed().as_secs() + 1;
        for (limit, windows) in [(daily, 1), (rated, windows)] {
            let (passed, most) = (limit.passed(), windows * limit.limit);
            world
                .timeline
                .note(format_args!("{limit:?}, at most {most}"));
            ensure!(passed <= most, "{passed} passed of {most}: {limit:?}");
        }
        Ok(())
    },
};

fn break_owners(world: &mut World, limits: &[Limit; 2]) -> anyhow::Result<()> {
    let await_progress = |world: &World| {
        world.workload.await_writes(10)?;
        limits.iter().try_for_each(Limit::await_passes)
    };
    await_progress(world)?;
    for limit in limits {
        let owner = limit.owner(world)?;
        world.cluster.kill(&[owner])?;
        await_progress(world)?;
        world.cluster.restart(&[owner])?;

        let owner = limit.owner(world)?;
        world
            .timeline
            .fault(format_args!("owner {owner} is paused"));
        world.cluster.node(owner)?.signal(Signal::SIGSTOP)?;
        await_progress(world)?;
        world.cluster.node(owner)?.signal(Signal::SIGCONT)?;
        await_progress(world)?;

        // It keeps serving half of the edges until it can no longer confirm its ownership.
        let owner = limit.owner(world)?;
        let others = world.cluster.others(owner);
        let (here, mut there) = (world.cluster.hosts(&[owner]), world.cluster.hosts(&others));
        let edges = world.cluster.edges.iter();
        let edges: Vec<_> = edges.map(|edge| edge.process.host.clone()).collect();
        there.extend_from_slice(&edges[..4]);
        world
            .timeline
            .fault(format_args!("only half of the edges reach owner {owner}"));
        world
            .cluster
            .network
            .partition(&here, &there, LinkFault::Cut)?;
        await_progress(world)?;
        world.cluster.network.heal()?;
        await_progress(world)?;
    }
    let edge = world.cluster.edges[7].process.host.clone();
    world
        .timeline
        .fault(format_args!("{} reaches no owner", edge.name));
    let nodes = world.cluster.hosts(&[1, 2, 3]);
    let network = &mut world.cluster.network;
    network.partition(slice::from_ref(&edge), &nodes, LinkFault::Cut)?;
    await_progress(world)?;
    world.cluster.network.heal()?;
    await_progress(world)
}

/// An API with one limit, and the outcomes of its requests.
#[derive(Debug)]
struct Limit {
    name: &'static str,
    policy: &'static str,
    limit: u64,
    unit: &'static str,
    passed: AtomicU64,
    rejected: AtomicU64,
    /// Rejected because no owner was reachable.
    undecided: AtomicU64,
    /// Delay between the requests of a client. There is one client per edge.
    pause_ms: AtomicU64,
    /// The clients wait once this many have passed. Otherwise a slow run would use up a daily quota before its last fault.
    passes_max: AtomicU64,
}

impl Limit {
    fn new(
        name: &'static str,
        policy: &'static str,
        limit: u64,
        unit: &'static str,
        pause_ms: u64,
    ) -> Self {
        Self {
            name,
            policy,
            limit,
            unit,
            passed: AtomicU64::new(0),
            rejected: AtomicU64::new(0),
            undecided: AtomicU64::new(0),
            pause_ms: AtomicU64::new(pause_ms),
            passes_max: AtomicU64::new(u64::MAX),
        }
    }

    fn deploy(&self, world: &World) -> anyhow::Result<()> {
        let file = world.cluster.run_path(&format!("{}.yaml", self.name));
        fs::write(&file, self.definition(world.cluster.upstream.address()))?;
        let apply = ["apply", "-f", &file, "--deploy", "--wait"];
        world.cluster.ok(&apply).map(drop)
    }

    fn definition(&self, upstream: SocketAddr) -> String {
        let Self {
            name,
            policy,
            limit,
            unit,
            ..
        } = self;
        let field = policy.trim_end_matches("-limit");
        format!(
            "apiVersion: tidegate/v1
kind: Api
metadata:
  name: {name}
spec:
  type: proxy
  apiVersion: '1.0'
  listeners:
    - type: http
      paths:
        - path: /{name}
      entrypoints:
        - type: http-proxy
  endpointGroups:
    - name: default
      type: http-proxy
      endpoints:
        - name: first
          type: http-proxy
          configuration:
            target: http://{upstream}
  flows:
    - name: limit
      request:
        - policy: {policy}
          configuration:
            onUnreachable: closed
            {field}: {{limit: {limit}, periodTime: 1, periodTimeUnit: {unit}}}
  plans:
    - id: {name}-free
      name: Free
      security:
        type: key-less
      status: published
"
        )
    }

    /// Sends requests through an edge until `is_done` is set.
    fn send_requests(&self, edge: SocketAddr, is_done: &AtomicBool) -> anyhow::Result<()> {
        let path = format!("/{}", self.name);
        while !is_done.load(Ordering::SeqCst) {
            if self.passed() < self.passes_max.load(Ordering::SeqCst) {
                let count = match http::get(edge, &path)?.status {
                    200 => &self.passed,
                    429 => &self.rejected,
                    500 => &self.undecided,
                    status => anyhow::bail!("{edge} responded with {status}"),
                };
                count.fetch_add(1, Ordering::SeqCst);
            }
            thread::sleep(Duration::from_millis(self.pause_ms.load(Ordering::SeqCst)));
        }
        Ok(())
    }

    fn passed(&self) -> u64 {
        self.passed.load(Ordering::SeqCst)
    }

    /// Waits until some more requests have passed.
    fn await_passes(&self) -> anyhow::Result<()> {
        let target = self.passed() + PROGRESS;
        // The rest is for the next fault.
        self.passes_max
            .fetch_max(target + 4 * PROGRESS, Ordering::SeqCst);
        let what = format!("more requests to pass: {self:?}");
        eventually(&what, TIMEOUT, || Ok(self.passed() >= target))
    }

    /// Sends at full speed until the limit is reached. A good part of it must remain after all
    /// ownership changes.
    fn exhaust(&self) -> anyhow::Result<()> {
        self.passes_max.store(u64::MAX, Ordering::SeqCst);
        self.pause_ms.store(0, Ordering::SeqCst);
        let rejected = self.rejected.load(Ordering::SeqCst);
        let reached = eventually("the limit to be reached", 3 * TIMEOUT, || {
            Ok(self.rejected.load(Ordering::SeqCst) >= rejected + 50)
        });
        reached.with_context(|| format!("{self:?}"))?;
        // Each change of its owner costs about half a minute of traffic.
        ensure!(self.passed() >= self.limit / 4, "too few passed: {self:?}");
        Ok(())
    }

    /// The node that owns the counter.
    fn owner(&self, world: &World) -> anyhow::Result<u64> {
        wait_for("the counter to be listed", TIMEOUT, || {
            let listed = world.cluster.json(&["quota", "list"])?;
            let mut counters = listed.as_array().into_iter().flatten();
            let counter = counters.find(|counter| counter["limit"] == self.limit);
            Ok(counter.and_then(|counter| counter["ownerNode"].as_u64()))
        })
    }
}
