//! Starts, pauses and finishes the client workload.

use std::{
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context as _, anyhow};
use futures::future::join_all;
use tidegate_sim::check::history::History;
use tidegate_testkit::{eventually, wait_for};
use tokio::runtime::{Builder, Runtime};

use super::{
    deployments, durability, registers,
    shared::{BURST_CLIENTS, WorkloadState, Writes},
    traffic::{self, Target},
};
use crate::{access::Access, timeline::Timeline};

/// Number of register clients.
const CLIENTS: u64 = 4;

/// Time without an acknowledged write after which writes count as stalled.
const STALL_WINDOW: Duration = Duration::from_secs(5);
/// Time allowed to recover after the faults are cleared.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);

/// Totals over all clients.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Totals {
    /// Operator API calls that got a response.
    pub operations: u64,
    /// Requests through edges.
    pub requests: u64,
    /// Requests that failed.
    pub requests_failed: u64,
    /// Acknowledged writes that were lost.
    pub lost: u64,
    /// Longest time without an acknowledged write.
    pub longest_pause: Duration,
}

/// A running client workload.
#[derive(Debug)]
pub struct Workload {
    shared: Arc<WorkloadState>,
    runtime: Runtime,
    upstream: String,
    targets: Vec<Target>,
    writers: Vec<thread::JoinHandle<()>>,
    traffic: Vec<thread::JoinHandle<()>>,
}

impl Workload {
    /// Starts clients against the nodes in `access` and the edges in front of `upstream`.
    pub(crate) fn start(
        access: Access,
        timeline: Arc<Timeline>,
        targets: Vec<Target>,
        upstream: SocketAddr,
    ) -> anyhow::Result<Self> {
        let writes = Writes {
            count: 0,
            newest: Instant::now(),
            longest_pause: Duration::ZERO,
        };
        let shared = Arc::new(WorkloadState {
            access,
            timeline,
            history: History::default(),
            values: AtomicU64::new(0),
            durability: durability::Acknowledged::default(),
            deployments: deployments::Deployments::default(),
            is_writing: AtomicBool::new(true),
            is_done: AtomicBool::new(false),
            operations: AtomicU64::new(0),
            requests: AtomicU64::new(0),
            requests_failed: AtomicU64::new(0),
            writes: Mutex::new(writes),
        });
        let mut work = Self {
            shared,
            runtime: runtime()?,
            upstream: upstream.to_string(),
            targets,
            writers: Vec::new(),
            traffic: Vec::new(),
        };
        work.prepare().context("cannot prepare the workload")?;
        work.resume();
        let edges = u32::try_from(work.targets.len())?;
        for target in work.targets.clone() {
            let shared = Arc::clone(&work.shared);
            let thread = thread::spawn(move || traffic::run(&shared, &target, edges));
            work.traffic.push(thread);
        }
        Ok(work)
    }

    fn prepare(&self) -> anyhow::Result<()> {
        let mut client = self.shared.access.client();
        self.runtime.block_on(async {
            registers::create(&mut client).await?;
            let deployments = &self.shared.deployments;
            deployments.next(&mut client, &self.upstream).await
        })?;
        self.await_running(1, &self.targets)
    }

    /// Starts the control-plane clients, or resumes them after [`Workload::pause`].
    pub fn resume(&mut self) {
        self.shared.is_writing.store(true, Ordering::Relaxed);
        self.shared.writes().newest = Instant::now();
        for _ in 0..CLIENTS {
            self.spawn(async |shared| registers::run(shared).await);
        }
        self.spawn(async |shared| durability::run(shared).await);
        let upstream = self.upstream.clone();
        self.spawn(async move |shared| deployments::run(shared, &upstream).await);
    }

    /// Stops the control-plane clients and waits for their calls to finish. Edge traffic continues.
    ///
    /// # Errors
    /// Fails if one panicked.
    pub fn pause(&mut self) -> anyhow::Result<()> {
        self.shared.is_writing.store(false, Ordering::Relaxed);
        join(&mut self.writers)
    }

    fn spawn(&mut self, client: impl AsyncFnOnce(&WorkloadState) + Send + 'static) {
        let shared = Arc::clone(&self.shared);
        let thread = thread::spawn(move || match runtime() {
            Ok(runtime) => runtime.block_on(client(&shared)),
            Err(error) => shared.violated(format!("a client has no runtime: {error}")),
        });
        self.writers.push(thread);
    }

    /// Performs `count` writes with 64 concurrent clients and waits for them to finish.
    pub fn burst(&self, count: u64) {
        let clients =
            (0..BURST_CLIENTS).map(|_| durability::burst(&self.shared, count / BURST_CLIENTS));
        self.runtime.block_on(join_all(clients));
    }

    /// Waits until `count` more writes were acknowledged.
    ///
    /// # Errors
    /// Fails if they are not in time.
    pub fn await_writes(&self, count: u64) -> anyhow::Result<()> {
        let target = self.shared.written() + count;
        eventually("writes to resume", RECOVERY_TIMEOUT, || {
            Ok(self.shared.written() >= target)
        })
    }

    /// Waits until no write is acknowledged for five seconds while clients keep trying. Responses
    /// to earlier writes may still be in flight.
    ///
    /// # Errors
    /// Fails if writes continue.
    pub fn await_write_stall(&self) -> anyhow::Result<()> {
        eventually("writes to stall", RECOVERY_TIMEOUT, || {
            let before = self.shared.written();
            thread::sleep(STALL_WINDOW);
            Ok(self.shared.written() == before)
        })
    }

    /// Waits until all edges run something that was deployed after this call.
    ///
    /// # Errors
    /// Fails if they do not in time.
    pub fn await_deployment(&self) -> anyhow::Result<()> {
        self.await_deployment_at(&self.targets)
    }

    /// As [`Workload::await_deployment`], for some edges.
    ///
    /// # Errors
    /// Fails if they do not in time.
    pub fn await_deployment_at(&self, targets: &[Target]) -> anyhow::Result<()> {
        self.await_running(self.shared.deployments.proposed() + 1, targets)
    }

    fn await_running(&self, number: u64, targets: &[Target]) -> anyhow::Result<()> {
        for target in targets {
            let what = format!("{} to run deployment {number}", target.name);
            eventually(&what, RECOVERY_TIMEOUT, || {
                Ok(traffic::running(target.address)? >= Some(number))
            })?;
        }
        Ok(())
    }

    /// Stops the workload and checks the invariants on every node.
    pub(crate) fn finish(mut self) -> anyhow::Result<Totals> {
        self.await_writes(10)?;
        self.await_deployment()?;
        self.pause()?;
        self.shared.is_done.store(true, Ordering::Relaxed);
        join(&mut self.traffic)?;
        let mut lost = 0;
        for node in self.shared.access.nodes.all() {
            lost = lost.max(self.check_at(node)?);
        }
        for register in self.shared.history.check() {
            let what = format!("{register} is not linearizable");
            self.shared.violated(what);
        }
        let shared = &self.shared;
        Ok(Totals {
            operations: shared.operations.load(Ordering::Relaxed),
            requests: shared.requests.load(Ordering::Relaxed),
            requests_failed: shared.requests_failed.load(Ordering::Relaxed),
            lost,
            longest_pause: shared.writes().longest_pause,
        })
    }

    /// Reads everything from one node and returns the number of acknowledged writes that it lacks.
    fn check_at(&self, node: SocketAddr) -> anyhow::Result<u64> {
        let mut client = self.shared.access.client();
        let lost = wait_for(&format!("{node} to serve reads"), RECOVERY_TIMEOUT, || {
            let lost = self.runtime.block_on(async {
                registers::read_all_at(&self.shared, &mut client, node).await?;
                self.shared.durability.lost_at(&mut client, node).await
            });
            Ok(Some(lost?))
        })?;
        if let Some(first) = lost.first() {
            let count = lost.len();
            let what = format!("{node} has lost {count} acknowledged writes, such as {first}");
            self.shared.violated(what);
        }
        Ok(lost.len() as u64)
    }
}

impl Drop for Workload {
    fn drop(&mut self) {
        self.shared.is_writing.store(false, Ordering::Relaxed);
        self.shared.is_done.store(true, Ordering::Relaxed);
        // A client's panic has already been printed.
        let _ = join(&mut self.writers);
        let _ = join(&mut self.traffic);
    }
}

fn join(threads: &mut Vec<thread::JoinHandle<()>>) -> anyhow::Result<()> {
    for thread in threads.drain(..) {
        thread
            .join()
            .map_err(|_panic| anyhow!("a client panicked"))?;
    }
    Ok(())
}

fn runtime() -> std::io::Result<Runtime> {
    Builder::new_current_thread().enable_all().build()
}
