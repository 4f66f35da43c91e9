//! Ports for clients without TLS, who cannot say which API and which broker they mean: each has one of its own.
//!
//! An API has the port of its listener, broker n the one that lies n + 1 behind it, on every edge. Where the system chooses the
//! ports, any free ones are taken.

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
use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::{
    live::KafkaLive,
    routes::{KafkaApi, KafkaRoutes},
};

/// Where clients without TLS connect, now. Clones tell the same.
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

/// What connections to a port are for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Place {
    pub(crate) api: ApiId,
    /// `None` for any broker.
    pub(crate) node: Option<i32>,
}

/// A port that somebody has to listen on.
#[derive(Debug)]
pub(crate) struct Opened {
    pub(crate) listener: TcpListener,
    pub(crate) place: Place,
    pub(crate) closed: CancellationToken,
}

/// The ports of all APIs.
#[derive(Debug)]
pub(crate) struct Ports {
    address: SocketAddr,
    doors: Mutex<HashMap<Place, Door, RandomState>>,
    opened: mpsc::Sender<Opened>,
}

/// A port, open or to be tried again.
#[derive(Debug)]
struct Door {
    /// What it should be; 0 for any.
    wanted: u16,
    open: Option<(u16, DropGuard)>,
}

impl Ports {
    /// Opens ports at `address`; listening is up to who takes them from `opened`.
    pub(crate) fn new(address: SocketAddr, opened: mpsc::Sender<Opened>) -> Self {
        Self {
            address,
            doors: Mutex::default(),
            opened,
        }
    }

    /// The port of an API or one of its brokers, which is opened if need be; `None` if it cannot be.
    pub(crate) fn port(&self, api: &KafkaApi, node: Option<i32>) -> Option<u16> {
        let place = Place {
            api: api.id.clone(),
            node,
        };
        let wanted = self.wanted(api, node)?;
        let mut doors = self.doors.lock();
        if let Some(Door {
            wanted: known,
            open: Some((port, _)),
        }) = doors.get(&place)
            && *known == wanted
        {
            return Some(*port);
        }
        let opened = self.open(&place, wanted);
        let had_failed = doors.get(&place).is_some_and(|door| door.open.is_none());
        if let Err(error) = &opened
            && !had_failed
        {
            let (address, api) = (SocketAddr::new(self.address.ip(), wanted), api.id.as_str());
            tracing::warn!(%error, %address, tidegate.api.id = api, node, "port for Kafka clients not opened");
        }
        let open = opened.ok();
        let port = open.as_ref().map(|(port, _)| *port);
        doors.insert(place, Door { wanted, open });
        port
    }

    /// The port that follows from the definition; `None` if there is no such number.
    fn wanted(&self, api: &KafkaApi, node: Option<i32>) -> Option<u16> {
        if self.address.port() == 0 {
            return Some(0);
        }
        port_number(api.port.unwrap_or(self.address.port()), node)
    }

    fn open(&self, place: &Place, wanted: u16) -> io::Result<(u16, DropGuard)> {
        let listener = listen(SocketAddr::new(self.address.ip(), wanted))?;
        let port = listener.local_addr()?.port();
        let closed = CancellationToken::new();
        let opened = Opened {
            listener,
            place: place.clone(),
            closed: closed.clone(),
        };
        let full = |_error| io::Error::other("too many ports are opened at once");
        self.opened.try_send(opened).map_err(full)?;
        Ok((port, closed.drop_guard()))
    }

    /// Opens the ports of all APIs with the brokers that are known, and closes those of APIs that are gone.
    pub(crate) fn follow(&self, routes: &KafkaRoutes) {
        let is_there = |place: &Place| routes.api(place.api.as_str()).is_some();
        self.doors.lock().retain(|place, _| is_there(place));
        let mut brokers = self.brokers();
        for api in routes.apis() {
            // Also brokers that are away: their ports have to move when that of the API does.
            let mut nodes = brokers.remove(&api.id).unwrap_or_default();
            nodes.extend(api.cluster.nodes());
            for node in std::iter::once(None).chain(nodes.into_iter().map(Some)) {
                self.port(api, node);
            }
        }
    }

    /// Returns the ids of the brokers that each API has or wants a port for.
    pub(crate) fn brokers(&self) -> HashMap<ApiId, BTreeSet<i32>> {
        let mut brokers = HashMap::<_, BTreeSet<_>>::new();
        for place in self.doors.lock().keys() {
            brokers
                .entry(place.api.clone())
                .or_default()
                .extend(place.node);
        }
        brokers
    }
}

/// Returns the port of a broker, or of any for `None`, of the API at port `first`; `None` if there is no such number.
pub(crate) fn port_number(first: u16, node: Option<i32>) -> Option<u16> {
    match node {
        None => Some(first),
        Some(node) => first.checked_add(u16::try_from(node).ok()?)?.checked_add(1),
    }
}
