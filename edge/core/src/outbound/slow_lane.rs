//! The slow lane of a worker: a second thread with its own services, for asynchronous steps that
//! also evaluate slow expressions. It starts with the first such step and exits with the worker.

use std::{cell::OnceCell, fmt, io, rc::Rc, thread};

use tidegate_edge_transport::runtime::runtime;
use tidegate_policy::{LaneTask, Overloaded, SlowLane};
use tokio::sync::mpsc;

use super::ServiceSettings;

/// The slow lane of one worker.
pub struct WorkerLane {
    settings: ServiceSettings,
    workers: usize,
    /// Each task holds a permit of its API, which bounds the queue.
    tasks: OnceCell<Option<mpsc::UnboundedSender<LaneTask>>>,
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

            tasks: OnceCell::new(),
        }
    }
}

impl SlowLane for WorkerLane {
    fn run(&self, task: LaneTask) -> Result<(), Overloaded> {
        let tasks = self.tasks.get_or_init(|| {
            let started = start(self.settings.clone(), self.workers);
            started
                .inspect_err(|error| tracing::error!(%error, "cannot start the slow lane"))
                .ok()
        });
        let tasks = tasks.as_ref().ok_or(Overloaded)?;
        tasks.send(task).map_err(|_ended| Overloaded)
    }
}

fn start(settings: ServiceSettings, workers: usize) -> io::Result<mpsc::UnboundedSender<LaneTask>> {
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
    mut tasks: mpsc::UnboundedReceiver<LaneTask>,
) {
    let services = Rc::new(settings.services(&settings.pools(workers)));
    while let Some(task) = tasks.recv().await {
        let services = Rc::clone(&services);
        tokio::task::spawn_local(async move { task(services).await });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn runs_tasks_concurrently() {
        const TASKS: usize = 100;
        let lane = WorkerLane::new(ServiceSettings::default(), 1);
        let (started, begins) = channel();
        for _ in 0..TASKS {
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
        for started in begins.iter().take(TASKS) {
            assert_eq!(started, (Some("slow-lane".to_owned()), false));
        }
        drop((lane, started));
        // All tasks are cancelled with the worker.
        assert!(begins.recv().is_err());
    }
}
