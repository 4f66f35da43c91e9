//! The thread that runs health checks and discovery for the active configurations.

use std::{
    any::Any,
    cell::Cell,
    collections::HashMap,
    io,
    rc::Rc,
    sync::Arc,
    thread::JoinHandle,
    time::{Duration, Instant},
};

use ahash::RandomState;
use tidegate_edge_transport::{runtime::BLOCKING_THREADS_MAX, upstream::UpstreamPools};
use tokio::task::AbortHandle;
use tokio_util::sync::CancellationToken;

use super::watched::Watched;
use crate::{
    clock::now_ms,
    discovery::{self, DiscoveredGroup, Followed},
    health::{CheckedEndpoint, CheckedHealth},
};

/// How often the active configuration is looked at.
const FOLLOW_EVERY: Duration = Duration::from_millis(250);

/// Longest sleep until a check: the clock may be set meanwhile.
const SLEEP_MAX: Duration = Duration::from_secs(60);

/// Longest time of one check, however patient clients of the endpoint are: one that is silent has to be found out.
const CHECK_MAX: Duration = Duration::from_secs(60);

/// The thread that watches endpoints. Dropping it ends the work.
#[derive(Debug)]
pub struct Watch {
    stop: CancellationToken,
    thread: Option<JoinHandle<()>>,
}

impl Watch {
    /// Starts to watch the endpoints of the active configuration of each of `watched`.
    ///
    /// # Errors
    /// Fails if the thread or its runtime cannot be made.
    pub fn start(watched: Vec<Arc<dyn Watched>>) -> io::Result<Self> {
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let thread = std::thread::Builder::new()
            .name("endpoint-watch".to_owned())
            .spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread()
                    .enable_all()
                    .max_blocking_threads(BLOCKING_THREADS_MAX)
                    .build_local(tokio::runtime::LocalOptions::default());
                match runtime {
                    Ok(runtime) => {
                        runtime.block_on(stopped.run_until_cancelled(follow(&watched)));
                    }
                    Err(error) => tracing::error!(%error, "endpoints are not watched"),
                }
            })?;
        Ok(Self {
            stop,
            thread: Some(thread),
        })
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the watch of endpoints panicked");
        }
    }
}

/// A running task. Holding what it is about keeps the address of that from being used for another one.
#[derive(Debug)]
struct Running<T: ?Sized> {
    _about: Arc<T>,
    task: AbortHandle,
}

impl<T: ?Sized> Drop for Running<T> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

type RunningTasks<T> = HashMap<usize, Running<T>, RandomState>;

/// Everything that runs for the active configuration.
#[derive(Default)]
struct Tasks {
    checks: RunningTasks<CheckedHealth>,
    discoveries: RunningTasks<dyn Followed>,
}

/// The tasks of one data plane, and the configuration that they were started for.
#[derive(Default)]
struct WatchState {
    config: Option<Arc<dyn Any + Send + Sync>>,
    tasks: Tasks,
}

impl WatchState {
    fn is_for(&self, config: Option<&Arc<dyn Any + Send + Sync>>) -> bool {
        let address = |config: &Arc<dyn Any + Send + Sync>| Arc::as_ptr(config).cast::<()>();
        self.config.as_ref().map(address) == config.map(address)
    }
}

/// What tasks share.
struct Shared {
    /// Apart from those of requests, which may be busy.
    pools: UpstreamPools,
    /// Set when discovered endpoints came or went, whose checks then begin or end.
    changed: Rc<Cell<bool>>,
}

async fn follow(watched: &[Arc<dyn Watched>]) {
    let shared = Shared {
        pools: UpstreamPools::apart(),
        changed: Rc::default(),
    };
    let mut states: Vec<WatchState> = watched.iter().map(|_| WatchState::default()).collect();
    let mut interval = tokio::time::interval(FOLLOW_EVERY);
    interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        interval.tick().await;
        let is_changed = shared.changed.take();
        for (side, state) in watched.iter().zip(&mut states) {
            let active = side.active_config();
            if is_changed || !state.is_for(active.as_ref()) {
                state.config = active;
                reconcile(&**side, &mut state.tasks, &shared);
            }
        }
    }
}

/// Starts the tasks that are new and ends those whose endpoint or group is gone.
fn reconcile(side: &dyn Watched, running: &mut Tasks, shared: &Shared) {
    let mut before = std::mem::take(running);
    for found in side.discovered() {
        let about = Arc::clone(&found.discovery);
        keep(
            &mut before.discoveries,
            &mut running.discoveries,
            &about,
            || {
                let (pools, changed) = (shared.pools.clone(), Rc::clone(&shared.changed));
                let DiscoveredGroup {
                    api,
                    group,
                    discovery,
                } = found;
                let task = discovery::run(discovery, api, group, pools, changed);
                tokio::task::spawn_local(task).abort_handle()
            },
        );
    }
    for endpoint in side.checked() {
        let about = Arc::clone(&endpoint.health);
        keep(&mut before.checks, &mut running.checks, &about, || {
            let task = watch_health(endpoint, shared.pools.clone());
            tokio::task::spawn_local(task).abort_handle()
        });
    }
}

/// Takes the task about something over, or starts one.
fn keep<T: ?Sized>(
    before: &mut RunningTasks<T>,
    running: &mut RunningTasks<T>,
    about: &Arc<T>,
    start: impl FnOnce() -> AbortHandle,
) {
    let key = Arc::as_ptr(about).cast::<()>() as usize;
    let kept = before.remove(&key).unwrap_or_else(|| Running {
        _about: Arc::clone(about),
        task: start(),
    });
    running.insert(key, kept);
}

/// Checks one endpoint whenever it is due. A check that takes longer than the time to the next one delays it.
async fn watch_health(checked: CheckedEndpoint, pools: UpstreamPools) {
    let CheckedEndpoint {
        api,
        group,
        endpoint,
        health,
    } = checked;
    while let Some(due_ms) = health.rule.schedule.next_after(now_ms()) {
        sleep_until(due_ms).await;
        let begun = Instant::now();
        let result = match tokio::time::timeout(CHECK_MAX, health.check.ask(&pools)).await {
            Ok(answered) => answered.map_err(|error| described(&*error)),
            Err(_elapsed) => Err("no answer in time".to_owned()),
        };
        let (before, after) = health.record(result.clone(), now_ms());
        let duration_ms = u64::try_from(begun.elapsed().as_millis()).unwrap_or(u64::MAX);
        let cause = result.err().unwrap_or_default();
        if before == after {
            tracing::debug!(api, group, endpoint, duration_ms, cause, "endpoint checked");
        } else {
            let (before, after) = (before.as_str(), after.as_str());
            tracing::warn!(
                api,
                group,
                endpoint,
                before,
                after,
                duration_ms,
                cause,
                "health of an endpoint changed"
            );
        }
    }
    tracing::warn!(api, endpoint, "the schedule of a health check is over");
}

async fn sleep_until(due_ms: u64) {
    loop {
        let left = Duration::from_millis(due_ms.saturating_sub(now_ms()));
        if left.is_zero() {
            return;
        }
        tokio::time::sleep(left.min(SLEEP_MAX)).await;
    }
}

fn described(error: &dyn std::error::Error) -> String {
    match error.source() {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    }
}
