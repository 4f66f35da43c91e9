//! Runs the tasks of all simulated processes on one thread, in an order determined by the seed.
//!
//! The next task is picked from the set of ready tasks, regardless of wake order. So neither
//! tokio's randomness nor anything else external affects a run, and each seed explores different
//! interleavings.

use std::{
    any::Any,
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    fmt,
    future::Future,
    panic::{AssertUnwindSafe, catch_unwind},
    pin::Pin,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, Wake, Waker},
};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tidegate_telemetry::simulation::{self, Process};
use tokio::sync::oneshot;

use crate::rng::SimRng;

/// The scheduler of one simulation. Clones share it.
#[derive(Clone)]
pub struct Scheduler {
    shared: Arc<Shared>,
}

struct Shared {
    rng: SimRng,
    ready: Arc<Ready>,
    tasks: Mutex<Tasks>,
    exits: Mutex<Vec<Exit>>,
}

#[derive(Default)]
struct Tasks {
    next_id: u64,
    by_id: BTreeMap<u64, Task>,
}

struct Task {
    host: Arc<Host>,
    future: BoxFuture<'static, ()>,
    waker: Waker,
}

/// IDs of the ready tasks, and the scheduler's waker.
#[derive(Default)]
struct Ready {
    ids: Mutex<BTreeSet<u64>>,
    sleeping: Mutex<Option<Waker>>,
}

impl Ready {
    fn wake(&self) {
        let sleeping = self.sleeping.lock().take();
        if let Some(waker) = sleeping {
            waker.wake();
        }
    }
}

struct TaskWaker {
    id: u64,
    ready: Arc<Ready>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.ready.ids.lock().insert(self.id);
        self.ready.wake();
    }
}

/// A simulated process that exited on its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exit {
    /// Its name.
    pub host: String,
    /// Its exit reason or panic message.
    pub reason: String,
    /// True when it panicked, which nothing in the product may do.
    pub panicked: bool,
}

/// One incarnation of a simulated process.
pub struct Host {
    name: String,
    this: Weak<Host>,
    scheduler: Weak<Shared>,
    rng: SimRng,
    dead: AtomicBool,
    frozen: AtomicBool,
    exit_reason: Mutex<Option<String>>,
}

impl fmt::Debug for Host {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.name)
    }
}

thread_local! {
    static RUNNING: RefCell<Option<Arc<Host>>> = const { RefCell::new(None) };
}

/// Hook that the product calls instead of exiting the process.
fn exit_current(reason: &str) {
    if let Some(host) = RUNNING.with_borrow(Clone::clone) {
        *host.exit_reason.lock() = Some(reason.to_owned());
    }
}

impl Process for Host {
    fn spawn(&self, future: BoxFuture<'static, ()>) {
        let (Some(host), Some(shared)) = (self.this.upgrade(), self.scheduler.upgrade()) else {
            return;
        };
        if self.is_dead() {
            return;
        }
        let mut tasks = shared.tasks.lock();
        let id = tasks.next_id;
        tasks.next_id += 1;
        let ready = Arc::clone(&shared.ready);
        let waker = Waker::from(Arc::new(TaskWaker { id, ready }));
        waker.wake_by_ref();
        let task = Task {
            host,
            future,
            waker,
        };
        tasks.by_id.insert(id, task);
    }

    fn random(&self) -> u64 {
        self.rng.next()
    }
}

impl Host {
    /// Starts a task of this process.
    pub fn run(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.spawn(Box::pin(future));
    }

    /// Runs `future` as a task of this process. Returns `None` if the process exits first.
    pub async fn call<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> Option<T> {
        let (sender, output) = oneshot::channel();
        self.run(async move {
            // The caller may have given up.
            let _ = sender.send(future.await);
        });
        output.await.ok()
    }

    /// Returns true once the process has exited.
    #[must_use]
    pub fn is_dead(&self) -> bool {
        self.dead.load(Ordering::Relaxed)
    }

    /// Pauses the process, like SIGSTOP, or resumes it.
    pub fn freeze(&self, frozen: bool) {
        self.frozen.store(frozen, Ordering::Relaxed);
        if let Some(shared) = self.scheduler.upgrade() {
            shared.ready.wake();
        }
    }

    /// True while the process is stopped.
    #[must_use]
    pub fn is_frozen(&self) -> bool {
        self.frozen.load(Ordering::Relaxed)
    }

    /// Kills the process by dropping its tasks.
    pub fn kill(&self) {
        self.dead.store(true, Ordering::Relaxed);
        let Some(shared) = self.scheduler.upgrade() else {
            return;
        };
        let of_host = |task: &mut Task| std::ptr::eq(&*task.host, self);
        let killed: Vec<_> = {
            let mut tasks = shared.tasks.lock();
            tasks
                .by_id
                .extract_if(.., |_, task| of_host(task))
                .collect()
        };
        // Dropping wakes others, and may try to start tasks.
        drop(killed);
    }
}

impl fmt::Debug for Scheduler {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Scheduler").finish_non_exhaustive()
    }
}

impl Scheduler {
    /// Creates a scheduler without processes.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        tidegate_storage::set_abort_hook(exit_current);
        Self {
            shared: Arc::new(Shared {
                rng: SimRng::new(seed),
                ready: Arc::default(),
                tasks: Mutex::default(),
                exits: Mutex::default(),
            }),
        }
    }

    /// Creates a process without tasks.
    #[must_use]
    pub fn host(&self, name: &str) -> Arc<Host> {
        Arc::new_cyclic(|this| Host {
            name: name.to_owned(),
            this: Weak::clone(this),
            scheduler: Arc::downgrade(&self.shared),
            rng: self.shared.rng.fork(),
            dead: AtomicBool::new(false),
            frozen: AtomicBool::new(false),
            exit_reason: Mutex::new(None),
        })
    }

    /// Returns the processes that exited on their own since the last call.
    #[must_use]
    pub fn take_exits(&self) -> Vec<Exit> {
        std::mem::take(&mut *self.shared.exits.lock())
    }

    /// Drops every task, so that nothing of this simulation is left.
    pub fn clear(&self) {
        let tasks = std::mem::take(&mut self.shared.tasks.lock().by_id);
        drop(tasks);
    }

    /// Runs tasks while it is polled. Must be the runtime's only future.
    pub async fn drive<T: Send + 'static>(
        &self,
        main: impl Future<Output = T> + Send + 'static,
    ) -> Option<T> {
        let host = self.host("scenario");
        let (sender, mut output) = oneshot::channel();
        host.run(async move {
            let _ = sender.send(main.await);
        });
        std::future::poll_fn(|context| {
            loop {
                if let Poll::Ready(output) = Pin::new(&mut output).poll(context) {
                    return Poll::Ready(output.ok());
                }
                let Some(id) = self.next_ready() else {
                    *self.shared.ready.sleeping.lock() = Some(context.waker().clone());
                    return Poll::Pending;
                };
                self.run(id);
            }
        })
        .await
    }

    /// Picks a ready task at random.
    fn next_ready(&self) -> Option<u64> {
        let tasks = self.shared.tasks.lock();
        let mut ready = self.shared.ready.ids.lock();
        ready.retain(|id| tasks.by_id.contains_key(id));
        let can_run: Vec<u64> = ready
            .iter()
            .copied()
            .filter(|id| !tasks.by_id[id].host.is_frozen())
            .collect();
        let id = *self.shared.rng.pick(&can_run)?;
        ready.remove(&id);
        Some(id)
    }

    fn run(&self, id: u64) {
        let Some(mut task) = self.shared.tasks.lock().by_id.remove(&id) else {
            return;
        };
        let host = Arc::clone(&task.host);
        let process: Arc<dyn Process> = Arc::<Host>::clone(&host);
        let before = RUNNING.replace(Some(Arc::clone(&host)));
        let polled = catch_unwind(AssertUnwindSafe(|| {
            simulation::within(&process, || {
                let mut context = Context::from_waker(&task.waker);
                task.future.as_mut().poll(&mut context)
            })
        }));
        RUNNING.set(before);
        let exit_reason = host.exit_reason.lock().take();
        match (exit_reason, polled) {
            (Some(reason), _) => self.exit(&host, reason, false),
            (None, Err(panic)) => self.exit(&host, message(&*panic), true),
            (None, Ok(Poll::Pending)) if !host.is_dead() => {
                self.shared.tasks.lock().by_id.insert(id, task);
            }
            (None, Ok(_)) => {}
        }
    }

    fn exit(&self, host: &Host, reason: String, panicked: bool) {
        host.kill();
        self.shared.exits.lock().push(Exit {
            host: host.name.clone(),
            reason,
            panicked,
        });
    }
}

fn message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
    text.unwrap_or("a panic without a message").to_owned()
}
