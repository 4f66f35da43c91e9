//! One run of one scenario: a cluster with clients and edges, the faults, and the final checks.

use std::{collections::BTreeSet, fmt, sync::atomic::Ordering, time::Duration};

use bytes::Bytes;
use tidegate_state::{
    ApiId, Reply,
    op::{PutCluster, PutEnvironment, PutKeyset, RegisterView},
    query,
};
use tokio::{
    runtime::Runtime,
    time::{Instant, sleep},
};

use crate::{
    check::model::ENVIRONMENT,
    client::{self, Outcome},
    faults,
    injected_bug::InjectedBug,
    network::Address,
    node::{NodeOptions, VIEW, member},
    scenarios::Scenario,
    trace::note,
    trust::TRUST_DOMAIN,
    world::World,
};

/// Number of concurrent clients.
const CLIENTS: usize = 3;
/// Number of edges.
const EDGES: usize = 3;
/// Simulated time allowed for a healed cluster to converge.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(90);

/// The result of one run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// Name of the scenario.
    pub scenario: &'static str,
    /// Seed of the run.
    pub seed: u64,
    /// Faults that were injected.
    pub faults: u64,
    /// Operations that clients started.
    pub operations: u64,
    /// Acknowledged writes that were lost.
    pub lost: u64,
    /// All invariant violations.
    pub violations: Vec<String>,
    /// Trace digest; equal only for identical runs.
    pub digest: String,
    /// The last events.
    pub tail: Vec<String>,
}

impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scenario, seed, .. } = self;
        writeln!(formatter, "{scenario} with seed {seed}:")?;
        for line in self.tail.iter().chain(&self.violations) {
            writeln!(formatter, "  {line}")?;
        }
        write!(
            formatter,
            "replay it with: make chaos SCENARIO={scenario} SEED={seed}"
        )
    }
}

/// Runs a scenario on a runtime of one thread whose clock is paused.
#[must_use]
pub fn run(
    runtime: &Runtime,
    scenario: &Scenario,
    seed: u64,
    bug: Option<InjectedBug>,
    echo: bool,
) -> Report {
    // Disables tokio's cooperative budget, so tasks are never forced to yield.
    runtime.block_on(tokio::task::unconstrained(async {
        let world = World::new(seed, bug, echo);
        let main = run_scenario(world.clone(), *scenario);
        if world.scheduler.drive(main).await.is_none() {
            let exits = world.scheduler.take_exits();
            world.violated(format!("the simulation itself exited: {exits:?}"));
        }
        let verdict = &world.verdict;
        let report = Report {
            scenario: scenario.name,
            seed,
            faults: verdict.faults.load(Ordering::Relaxed),
            operations: verdict.operations.load(Ordering::Relaxed),
            lost: verdict.lost.load(Ordering::Relaxed),
            violations: verdict.violations(),
            digest: world.trace.digest(),
            tail: world.trace.tail(),
        };
        world.shut_down();
        report
    }))
}

async fn run_scenario(world: World, scenario: Scenario) {
    for id in 1..=scenario.nodes {
        let options = NodeOptions {
            // Five percent off, in either direction.
            clock_permille: u32::try_from(world.rng.range(950..1051)).unwrap_or(1000),
            ..NodeOptions::default()
        };
        world.add_machine(id, options);
        world.start(id).await;
    }
    if !set_up(&world).await {
        return;
    }
    let supervisor = world.scheduler.host("caretaker");
    supervisor.run(supervise(world.clone()));
    let clients = world.scheduler.host("clients");
    for _ in 0..CLIENTS {
        clients.run(client::run(world.clone()));
    }
    for _ in 0..EDGES {
        world.add_edge();
    }
    faults::wait(&world, 500..1_500).await;
    (scenario.run)(world.clone()).await;

    note!(world, "healing");
    heal(&world).await;
    // Stay under load at first: the cluster must serve, not just converge.
    sleep(Duration::from_secs(1)).await;
    clients.kill();
    let healed = settle(&world).await;
    if healed {
        serve(&world).await;
    }
    check(&world, healed);
}

/// Bootstraps the cluster and writes its initial records.
async fn set_up(world: &World) -> bool {
    let members = world.machines().into_iter().map(member).collect();
    let first = world.node(1).expect("node 1 runs");
    let consensus = first.consensus.clone();
    let formed = first
        .host
        .call(async move { consensus.bootstrap(members).await });
    if let Some(Err(error)) = formed.await {
        world.violated(format!("the cluster does not form: {error}"));
        return false;
    }
    let (version, keyset) = world.trust.newest();
    let ops = vec![
        PutCluster {
            cluster_id: TRUST_DOMAIN.to_owned(),
            trust_domain: TRUST_DOMAIN.to_owned(),
            epoch: 1,
        }
        .into(),
        PutKeyset {
            version,
            bytes: keyset.encode().into(),
        }
        .into(),
        PutEnvironment {
            id: ENVIRONMENT.into(),
            api_key_pepper: Bytes::from_static(&[7; 32]),
        }
        .into(),
        RegisterView {
            environment: ENVIRONMENT.into(),
            view_id: VIEW.to_owned(),
            ..RegisterView::default()
        }
        .into(),
    ];
    let txn = world.transaction("set-up", ops);
    for _ in 0..10 {
        if let Outcome::Replied(Reply::Done { .. }) =
            client::propose(world, &first, txn.clone()).await
        {
            return true;
        }
    }
    world.violated("the new cluster accepts no transaction".to_owned());
    false
}

/// Reaps exited processes and periodically compares states.
async fn supervise(world: World) {
    for round in 1..=u64::MAX {
        sleep(Duration::from_millis(100)).await;
        world.reap();
        if round % 10 == 0 {
            world.compare_states();
        }
    }
}

async fn heal(world: &World) {
    faults::heal(world);
    for id in world.machines() {
        let disk = world.disk(id);
        disk.fail(None);
        disk.set_free_bytes(u64::MAX);
        world.byzantine.set(id, false);
        if let Some(node) = world.node(id) {
            node.host.freeze(false);
        }
        world.start(id).await;
    }
}

/// Waits until all nodes and edges agree; false if they do not in time.
async fn settle(world: &World) -> bool {
    let deadline = Instant::now() + CONVERGENCE_TIMEOUT;
    loop {
        let Some(missing) = unsettled(world) else {
            note!(world, "settled");
            return true;
        };
        if Instant::now() >= deadline {
            world.violated(format!(
                "not converged after {CONVERGENCE_TIMEOUT:?}: {missing}"
            ));
            return false;
        }
        sleep(Duration::from_millis(200)).await;
        for id in world.machines() {
            // A node may have exited because of a fault that was still in flight.
            world.start(id).await;
        }
    }
}

/// Describes what has not converged yet, if anything.
fn unsettled(world: &World) -> Option<String> {
    let nodes = world.nodes();
    if nodes.len() != world.machines().len() {
        return Some("a node is missing".to_owned());
    }
    let statuses: Vec<_> = nodes.iter().map(|node| node.consensus.status()).collect();
    let leaders: BTreeSet<_> = statuses.iter().map(|status| status.leader_id).collect();
    if leaders.len() != 1 || leaders.contains(&None) {
        return Some(format!("leaders {leaders:?}"));
    }
    let applied: BTreeSet<_> = statuses.iter().map(|status| status.applied).collect();
    let last: BTreeSet<_> = statuses.iter().map(|status| status.last_log).collect();
    if applied.len() != 1 || applied != last {
        return Some(format!("logs end at {last:?}, applied is {applied:?}"));
    }
    world.update_model();
    let root = world.model.root_at(u64::MAX);
    let published = nodes.iter().map(|node| node.views.newest());
    let published: BTreeSet<_> = published
        .map(|view| view.map(|view| (view.position.revision, view.position.root)))
        .collect();
    let Some(Some((revision, newest))) = published.first().copied() else {
        return Some("nothing is published".to_owned());
    };
    if published.len() != 1 || newest != root {
        let revisions: Vec<_> = published.iter().flatten().map(|(at, _)| at).collect();
        return Some(format!(
            "the newest content is not published: {revisions:?}"
        ));
    }
    let behind = world.edges().into_iter().find(|edge| {
        let active = edge.active();
        active.is_none_or(|active| (active.revision, active.root) != (revision, root))
    });
    behind.map(|edge| format!("edge {} runs {:?}", edge.address, edge.active()))
}

/// Checks that every node of the healed cluster accepts writes and serves reads.
async fn serve(world: &World) {
    for node in world.nodes() {
        if !client::create(world, &node).await {
            world.violated(format!("healed node {} accepts no write", node.id));
        }
        for register in 0..client::REGISTERS {
            let register = format!("register-{register}");
            if client::read(world, &node, &register).await.is_none() {
                world.violated(format!("healed node {} serves no read", node.id));
            }
            if !client::decide(world, &node, &register).await {
                world.violated(format!("healed node {} decides on no write", node.id));
            }
        }
    }
}

/// Runs the final checks.
fn check(world: &World, healed: bool) {
    for register in world.history.check() {
        world.violated(format!("{register} is not linearizable"));
    }
    if !healed {
        return;
    }
    world.compare_states();
    for (id, revision) in world.replies.all_created() {
        let missing: Vec<Address> = world
            .nodes()
            .into_iter()
            .filter(|node| {
                let found = query::api(
                    &node.consensus.state(),
                    &ENVIRONMENT.into(),
                    &ApiId::unchecked(&id),
                );
                let found = found.expect("in-memory reads cannot fail");
                // The last write may not have reached every node yet.
                found.is_none() && node.consensus.status().applied >= revision
            })
            .map(|node| node.id)
            .collect();
        if !missing.is_empty() {
            world.verdict.lost.fetch_add(1, Ordering::Relaxed);
            world.violated(format!(
                "{id} was acknowledged at revision {revision} and is missing on {missing:?}"
            ));
        }
    }
}
