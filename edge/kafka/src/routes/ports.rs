//! Ports for plaintext clients, which have no SNI: each API and each broker has its own port.
//!
//! On every edge, an API uses the port of its listener and broker n uses that port + n + 1. With
//! port 0, the system assigns free ports.

use std::{
    collections::{BTreeSet, HashMap},
    io,
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use ahash::RandomState;
use parking_lot::Mutex;
use tidegate_edge_transport::io::listen;
use tidegate_model::ApiId;
use tidegate_policy::budget::{Budgets, Permit, Resource};
use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::live::KafkaLive;
use crate::routes::KafkaApi;

/// Handle to the current plaintext addresses. Clones share the same state.
#[derive(Clone, Debug)]
pub struct PlainPorts {
    pub(crate) ports: Option<Arc<Ports>>,
    pub(crate) live: Arc<KafkaLive>,
}

impl PlainPorts {
    /// The APIs with their addresses; one whose port cannot be opened has none.
    #[must_use]
    pub fn addresses(&self) -> Vec<(ApiId, SocketAddr)> {
        let Some(ports) = &self.ports else {
            return Vec::new();
        };
        let routes = self.live.load();
        let addresses = routes.apis().filter_map(|api| {
            let port = ports.port(api, None)?;
            Some((api.id.clone(), SocketAddr::new(ports.address.ip(), port)))
        });
        addresses.collect()
    }
}

/// The API and broker that a port routes to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct PortTarget {
    pub(crate) api: ApiId,
    /// `None` for any broker.
    pub(crate) node: Option<i32>,
}

/// A newly bound port for the acceptor to listen on.
#[derive(Debug)]
pub(crate) struct OpenedPort {
    pub(crate) listener: TcpListener,
    pub(crate) target: PortTarget,
    pub(crate) closed: CancellationToken,
}

/// The ports of all APIs.
#[derive(Debug)]
pub(crate) struct Ports {
    address: SocketAddr,
    ports: Mutex<HashMap<PortTarget, PortState, RandomState>>,
    opened: mpsc::Sender<OpenedPort>,
    budgets: Budgets,
}

/// State of a port: open, or to be retried.
#[derive(Debug)]
struct PortState {
    /// The requested port number; 0 for any.
    requested: u16,
    open: Option<(u16, DropGuard, Permit)>,
}

impl Ports {
    /// Creates the set of ports at `address`; the receiver of `opened` accepts connections on them.
    pub(crate) fn new(
        address: SocketAddr,
        opened: mpsc::Sender<OpenedPort>,
        budgets: Budgets,
    ) -> Self {
        Self {
            address,
            ports: Mutex::default(),
            opened,
            budgets,
        }
    }

    /// Returns the port of an API or one of its brokers, opening it if necessary; `None` if that
    /// fails.
    pub(crate) fn port(&self, api: &KafkaApi, node: Option<i32>) -> Option<u16> {
        let target = PortTarget {
            api: api.id.clone(),
            node,
        };
        let requested = self.requested_port(api, node)?;
        let mut ports = self.ports.lock();
        if let Some(PortState {
            requested: current,
            open: Some((port, ..)),
        }) = ports.get(&target)
            && *current == requested
        {
            return Some(*port);
        }
        let opened = self.open(&target, requested);
        let had_failed = ports.get(&target).is_some_and(|state| state.open.is_none());
        if let Err(error) = &opened
            && !had_failed
        {
            let (address, api) = (
                SocketAddr::new(self.address.ip(), requested),
                api.id.as_str(),
            );
            tracing::warn!(%error, %address, tidegate.api.id = api, node, "cannot open a port for Kafka clients");
        }
        let open = opened.ok();
        let port = open.as_ref().map(|(port, ..)| *port);
        ports.insert(target, PortState { requested, open });
        port
    }

    /// Returns the port number that the definition implies; `None` if it is out of range.
    fn requested_port(&self, api: &KafkaApi, node: Option<i32>) -> Option<u16> {
        if self.address.port() == 0 {
            return Some(0);
        }
        port_number(api.port.unwrap_or(self.address.port()), node)
    }

    fn open(&self, target: &PortTarget, requested: u16) -> io::Result<(u16, DropGuard, Permit)> {
        // A cluster decides how many ports its API has, and each takes a file descriptor.
        let shares = self.budgets.of(target.api.as_str());
        let permit = shares
            .acquire(Resource::OpenFiles, 1)
            .map_err(io::Error::other)?;
        let listener = listen(SocketAddr::new(self.address.ip(), requested))?;
        let port = listener.local_addr()?.port();
        let closed = CancellationToken::new();
        let opened = OpenedPort {
            listener,
            target: target.clone(),
            closed: closed.clone(),
        };
        let full = |_error| io::Error::other("too many ports are opened at once");
        self.opened.try_send(opened).map_err(full)?;
        Ok((port, closed.drop_guard(), permit))
    }

    /// Opens the ports of all APIs and their known brokers, and closes those of removed APIs.
    pub(crate) fn reconcile(&self, live: &KafkaLive) {
        // Loaded under the lock: older routes would close a port that another thread has just opened for newer ones.
        let mut ports = self.ports.lock();
        let routes = live.load_full();
        let is_deployed = |target: &PortTarget| routes.api(target.api.as_str()).is_some();
        ports.retain(|target, _| is_deployed(target));
        drop(ports);
        let mut brokers = self.brokers();
        for api in routes.apis() {
            // Includes offline brokers: their ports must move when the API's port does.
            let mut nodes = brokers.remove(&api.id).unwrap_or_default();
            nodes.extend(api.cluster.nodes());
            for node in std::iter::once(None).chain(nodes.into_iter().map(Some)) {
                self.port(api, node);
            }
        }
    }

    /// Returns the IDs of the brokers that each API has or wants a port for.
    pub(crate) fn brokers(&self) -> HashMap<ApiId, BTreeSet<i32>> {
        let mut brokers = HashMap::<_, BTreeSet<_>>::new();
        for target in self.ports.lock().keys() {
            brokers
                .entry(target.api.clone())
                .or_default()
                .extend(target.node);
        }
        brokers
    }
}

/// Returns the port of broker `node`, or the bootstrap port for `None`, of the API at port `first`;
/// `None` if it is out of range.
pub(crate) fn port_number(first: u16, node: Option<i32>) -> Option<u16> {
    match node {
        None => Some(first),
        Some(node) => first.checked_add(u16::try_from(node).ok()?)?.checked_add(1),
    }
}
