//! A running server for one test.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use tidegate_edge_transport::{
    bind::{ListenAddresses, Workers, start_workers},
    server::Limits,
};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

use super::handler::{Behaviour, TestHandler};

pub(crate) struct Rig {
    pub(crate) address: SocketAddr,
    rejected: Arc<AtomicUsize>,
    workers: Option<Workers>,
    drain: CancellationToken,
}

impl Rig {
    pub(crate) async fn start(behaviour: Behaviour) -> Rig {
        let limits = Limits {
            request_body_bytes_max: Some(1 << 20),
            ..Limits::default()
        };
        Rig::with_limits(behaviour, limits).await
    }

    pub(crate) async fn with_limits(behaviour: Behaviour, limits: Limits) -> Rig {
        let rejected = Arc::new(AtomicUsize::new(0));
        let drain = CancellationToken::new();
        let binds = ListenAddresses {
            http: Some("127.0.0.1:0".parse().unwrap()),
            ..ListenAddresses::default()
        };
        let make = {
            let rejected = Arc::clone(&rejected);
            move |_| TestHandler::new(behaviour, Arc::clone(&rejected))
        };
        let workers = start_workers(1, &binds, make, &limits, drain.clone()).unwrap();
        let address = workers.addresses().http.unwrap();
        Rig {
            address,
            rejected,
            workers: Some(workers),
            drain,
        }
    }

    pub(crate) async fn client(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    pub(crate) fn rejected(&self) -> usize {
        self.rejected.load(Ordering::Relaxed)
    }

    pub(crate) fn drain(mut self) -> bool {
        self.workers.take().unwrap().drain()
    }
}

impl Drop for Rig {
    fn drop(&mut self) {
        self.drain.cancel();
    }
}
