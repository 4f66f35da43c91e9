//! The slow lane of a worker: a second thread with its own services, for asynchronous steps that
//! also evaluate slow expressions. It starts with the first such step and exits with the worker.

use std::{cell::OnceCell, fmt, io, rc::Rc, sync::Arc, thread};

use tidegate_edge_transport::{runtime::runtime, upstream::UpstreamPools};
use tidegate_policy::{LaneTask, Overloaded, SlowLane};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::ServiceSettings;

/// Maximum concurrent steps. Nearly all of them wait for another system, as requests do on the
/// worker.
const TASKS_MAX: usize = 1024;

/// A task that counts against [`TASKS_MAX`] until the permit is dropped.
type Permitted = (LaneTask, OwnedSemaphorePermit);

/// The slow lane of one worker.
pub struct WorkerLane {
    settings: ServiceSettings,
    workers: usize,
    permits: Arc<Semaphore>,
    tasks: OnceCell<Option<mpsc::UnboundedSender<Permitted>>>,
}

impl fmt::Debug for WorkerLane {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkerLane").finish_non_exhaustive()
    }
}

impl WorkerLane {
    /// Creates the lane of one of `workers` workers.
    pub fn new(settings: ServiceSettings, workers: usize) -> Self {
        Self {
            settings,
            workers,
            permits: Arc::new(Semaphore::new(TASKS_MAX)),
            tasks: OnceCell::new(),
        }
    }
}

impl SlowLane for WorkerLane {
    fn run(&self, task: LaneTask) -> Result<(), Overloaded> {
        let permit = Arc::clone(&self.permits).try_acquire_owned();
        let permit = permit.map_err(|_full| Overloaded)?;
        let tasks = self.tasks.get_or_init(|| {
            let started = start(self.settings.clone(), self.workers);
            started
                .inspect_err(|error| tracing::error!(%error, "cannot start the slow lane"))
                .ok()
        });
        let tasks = tasks.as_ref().ok_or(Overloaded)?;
        tasks.send((task, permit)).map_err(|_ended| Overloaded)
    }
}

fn start(
    settings: ServiceSettings,
    workers: usize,
) -> io::Result<mpsc::UnboundedSender<Permitted>> {
    let (sender, tasks) = mpsc::unbounded_channel();
    thread::Builder::new()
        .name("slow-lane".to_owned())
        .spawn(move || match runtime() {
            Ok(runtime) => runtime.block_on(serve(&settings, workers, tasks)),
            Err(error) => tracing::error!(%error, "cannot create the slow lane's runtime"),
        })?;
    Ok(sender)
}

/// Runs tasks concurrently until the worker exits.
async fn serve(
    settings: &ServiceSettings,
    workers: usize,
    mut tasks: mpsc::UnboundedReceiver<Permitted>,
) {
    let services = Rc::new(settings.services(&UpstreamPools::new(workers)));
    while let Some((task, permit)) = tasks.recv().await {
        let services = Rc::clone(&services);
        tokio::task::spawn_local(async move {
            task(services).await;
            drop(permit);
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn runs_tasks_concurrently_up_to_limit() {
        let lane = WorkerLane::new(ServiceSettings::default(), 1);
        let (started, begins) = channel();
        for _ in 0..TASKS_MAX {
            let started = started.clone();
            let task: LaneTask = Box::new(move |services| {
                Box::pin(async move {
                    // A lane has no lane of its own.
                    let name = thread::current().name().map(str::to_owned);
                    started.send((name, services.slow_lane.is_some())).unwrap();
                    std::future::pending().await
                })
            });
            lane.run(task).unwrap();
        }
        for started in begins.iter().take(TASKS_MAX) {
            assert_eq!(started, (Some("slow-lane".to_owned()), false));
        }
        let one_more: LaneTask = Box::new(|_services| Box::pin(std::future::ready(())));
        assert_eq!(lane.run(one_more), Err(Overloaded));
        drop((lane, started));
        // All tasks are cancelled with the worker.
        assert!(begins.recv().is_err());
    }
}
