//! One worker's part of the dynamic ports: a task for each, which accepts its connections and drains them at its end.

use std::{collections::BTreeMap, net, rc::Rc, sync::Arc, time::Duration};

use tokio::{
    net::TcpListener,
    task::spawn_local,
    time::{Instant, sleep},
};
use tokio_util::sync::CancellationToken;

use super::{
    Handler,
    accept::{Worker, accept, serve_plain, serve_tls},
    dynamic_ports::{ActivePort, DynamicPort, DynamicPorts},
};
use crate::timers;

/// How often a closed port checks its connections. Each check wakes those of all other ports too.
const DRAIN_POLL: Duration = Duration::from_secs(1);

/// Backoff after a lack of file descriptors.
const REGISTER_PAUSE: Duration = Duration::from_secs(1);

/// The dynamic ports, and the index of a worker's sockets in them.
#[derive(Clone)]
pub(crate) struct WorkerPorts {
    pub(crate) ports: Arc<DynamicPorts>,
    pub(crate) index: usize,
}

impl WorkerPorts {
    /// Serves the active ports until `drain` is cancelled.
    pub(super) async fn serve<H: Handler>(self, worker: Rc<Worker<H>>, drain: CancellationToken) {
        let mut changes = self.ports.active.subscribe();
        changes.mark_changed();
        let mut running = BTreeMap::<u16, CancellationToken>::new();
        while let Some(Ok(())) = drain.run_until_cancelled(changes.changed()).await {
            let ports = changes.borrow_and_update();
            running.retain(|_, closed| !closed.is_cancelled());
            for (number, active) in ports.iter() {
                running.entry(*number).or_insert_with(|| {
                    let verifier = active
                        .port
                        .tls
                        .as_ref()
                        .and_then(|tls| tls.verifier.clone());
                    spawn_local(
                        self.clone()
                            .serve_port(worker.for_port(verifier), active.clone()),
                    );
                    active.closed.clone()
                });
            }
        }
        self.ports.stop();
    }

    async fn serve_port<H: Handler>(self, worker: Rc<Worker<H>>, active: ActivePort) {
        let aborted = CancellationToken::new();
        tokio::select! {
            // A waiting connection is left to the successor of a closed port.
            biased;
            () = active.closed.cancelled() => {}
            () = self.accept_all(&worker, &active, &aborted) => {}
        }
        // Frees the port before the wait.
        drop(active);
        worker.draining.set(true);
        let deadline = Instant::now() + worker.limits.drain_timeout;
        // Each connection holds the worker.
        while Rc::strong_count(&worker) > 1 && Instant::now() < deadline {
            timers::wake_all();
            sleep(DRAIN_POLL).await;
        }
        aborted.cancel();
    }

    async fn accept_all<H: Handler>(
        &self,
        worker: &Rc<Worker<H>>,
        active: &ActivePort,
        aborted: &CancellationToken,
    ) {
        let Some(socket) = active.port.sockets.listeners.get(self.index) else {
            return;
        };
        let listener = register(socket).await;
        loop {
            let (stream, remote) = accept(&listener).await;
            let Some(DynamicPort { gateway, tls, .. }) = self.newest(active) else {
                return;
            };
            let (config, aborted) = (tls.map(|tls| Arc::clone(&tls.config)), aborted.clone());
            worker
                .spawn(async move |worker, slot| {
                    let gateway = Some(gateway);
                    if let Some(config) = config {
                        let serving =
                            Box::pin(serve_tls(worker, stream, remote, config, slot, gateway));
                        aborted.run_until_cancelled(serving).await;
                    } else {
                        let serving = Box::pin(serve_plain(worker, stream, remote, slot, gateway));
                        aborted.run_until_cancelled(serving).await;
                    }
                })
                .await;
        }
    }

    /// Returns a port with its newest certificates, unless it is closed.
    fn newest(&self, active: &ActivePort) -> Option<DynamicPort> {
        let ports = self.ports.active.borrow();
        let newest = ports.get(&active.port.sockets.number)?;
        (!active.closed.is_cancelled()).then(|| newest.port.clone())
    }
}

/// Adds a duplicate of the socket to this runtime. The original outlasts it if the port passes to another Gateway.
async fn register(socket: &net::TcpListener) -> TcpListener {
    loop {
        match socket.try_clone().and_then(TcpListener::from_std) {
            Ok(listener) => return listener,
            Err(error) => tracing::warn!(%error, "cannot accept on the port of a gateway"),
        }
        sleep(REGISTER_PAUSE).await;
    }
}
