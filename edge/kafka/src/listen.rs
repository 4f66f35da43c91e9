//! The Kafka side of an edge: one thread accepts and looks at clusters, others serve connections, each on its own.

use std::{
    collections::HashMap,
    io,
    net::SocketAddr,
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread::JoinHandle,
    time::Duration,
};

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use tidegate_edge_core::{access_log::AccessLog, compile::NodeFacts, outbound::ServiceSettings};
use tidegate_edge_transport::{
    io::{listen, long_lived},
    tls::ClientVerifier,
    trusted_proxies::TrustedProxies,
    upstream::UpstreamPools,
};
use tidegate_kafka_codec::Text;
use tokio::{
    net::TcpListener,
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
    task::LocalSet,
};
use tokio_util::{
    sync::CancellationToken,
    task::{AbortOnDropHandle, TaskTracker},
};

use crate::{
    authentication::Worker,
    cluster::{BrokerDiscovery, Cluster, DiscoveryRequest, keep_looking},
    conduit::CONDUITS_MAX,
    live::KafkaLive,
    metrics::{KafkaMetrics, Refused},
    ports::{Opened, Place, PlainPorts, Ports},
    room::Room,
    routes::Front,
    seats::Seats,
    session::{Rooms, Server, serve},
    sessions::KafkaSessions,
    throttle::Throttles,
};

/// Pause after a failed accept: the usual cause is a lack of file descriptors, which takes time to pass.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// How often ports that could not be opened are tried again.
const FOLLOW_EVERY: Duration = Duration::from_secs(1);
/// Connections that wait for a thread.
const ARRIVALS_MAX: usize = 256;
/// Ports that wait to be listened on.
const OPENED_MAX: usize = 1024;

/// What clients may cost.
#[derive(Debug, Clone)]
pub struct KafkaLimits {
    /// Time for a client to say where it wants to go and who it is.
    pub authentication_timeout: Duration,
    /// Time after which a client has to authenticate again, beside what its token says.
    pub session_lifetime: Option<Duration>,
    /// Longest request, in bytes.
    pub request_bytes_max: usize,
    /// Bytes that requests of more than 1 MiB may take together, half of them those of one API; further ones wait.
    pub long_requests_bytes_max: usize,
    /// The same for answers, until clients have taken them.
    pub long_answers_bytes_max: usize,
    /// Time for a client to send a request that has begun, or to take an answer. It gets more if it goes on, at most four times
    /// as much.
    pub frame_time: Duration,
    /// Time for a cluster to answer, beyond what a request itself grants.
    pub answer_timeout: Duration,
    /// Time without a request or an answer after which a connection ends.
    pub idle_timeout: Duration,
    /// Connections open at a time, half of them those of one API.
    pub connections_max: usize,
    /// Time for which a connection goes on under the rules it began with when others are deployed.
    pub keep_time: Duration,
    /// Time for what is in flight when a connection has to end.
    pub grace: Duration,
    /// Time connections have to end at a stop.
    pub drain_timeout: Duration,
}

impl Default for KafkaLimits {
    fn default() -> Self {
        Self {
            authentication_timeout: Duration::from_secs(10),
            session_lifetime: None,
            // What brokers take unless told otherwise.
            request_bytes_max: 100 * 1024 * 1024,
            long_requests_bytes_max: 1024 * 1024 * 1024,
            long_answers_bytes_max: 1024 * 1024 * 1024,
            frame_time: Duration::from_secs(30),
            answer_timeout: Duration::from_secs(35),
            // Longer than most clients, which close after nine minutes, and shorter than brokers, whose close would look like a
            // failure.
            idle_timeout: Duration::from_secs(570),
            connections_max: 32 * 1024,
            keep_time: Duration::ZERO,
            grace: Duration::from_secs(10),
            drain_timeout: Duration::from_secs(30),
        }
    }
}

/// The port of all clients with TLS.
#[derive(Debug)]
pub struct KafkaListen {
    /// Where to listen; port 0 takes a free one.
    pub address: SocketAddr,
    /// The edge's certificates. A stored configuration counts from the next handshake on.
    pub tls: Arc<ArcSwap<ServerConfig>>,
    /// The verifier in that configuration, if it accepts pinned certificates.
    pub client_verifier: Option<Arc<ArcSwap<ClientVerifier>>>,
}

/// What the Kafka side of an edge is made of.
#[derive(Debug)]
pub struct KafkaParts {
    /// Where clients with TLS connect, if anywhere.
    pub listen: Option<KafkaListen>,
    /// How clients reach APIs; the same that configurations are compiled with.
    pub front: Front,
    /// Load balancers that begin every connection with a header of the PROXY protocol.
    pub balancers: Option<TrustedProxies>,
    /// The host that clients without TLS are told; without one the address they came to.
    pub plain_host: Option<String>,
    /// The active configuration.
    pub live: Arc<KafkaLive>,
    /// Where to count.
    pub metrics: KafkaMetrics,
    /// Where to show connections.
    pub sessions: KafkaSessions,
    /// Where to write about connections.
    pub access_log: Option<AccessLog>,
    /// The edge.
    pub node: NodeFacts,
    /// What policies may use.
    pub settings: ServiceSettings,
    /// Limits.
    pub limits: KafkaLimits,
    /// Threads that serve connections.
    pub threads: usize,
}

/// Why the Kafka side cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The address cannot be bound.
    #[error("cannot listen on {address}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// What the system says.
        #[source]
        source: io::Error,
    },
    /// The threads cannot be made.
    #[error("cannot start Kafka threads")]
    Threads(#[source] io::Error),
}

/// The running Kafka side of an edge.
#[derive(Debug)]
pub struct KafkaEdge {
    address: Option<SocketAddr>,
    plain: PlainPorts,
    stop: CancellationToken,
    threads: Vec<JoinHandle<bool>>,
}

/// How a connection came in.
#[derive(Debug, Clone)]
pub(crate) enum Entrance {
    /// At the port with TLS.
    Tls,
    /// At a port of its own.
    Plain(Place),
}

/// A connection on its way to the thread that serves it.
#[derive(Debug)]
pub(crate) struct Arrived {
    pub(crate) stream: std::net::TcpStream,
    pub(crate) remote: SocketAddr,
    pub(crate) entrance: Entrance,
    /// Held as long as the connection is there.
    _place: (OwnedSemaphorePermit, Load),
}

/// Counts the connections of a thread.
#[derive(Debug)]
struct Load(Arc<AtomicUsize>);

impl Drop for Load {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Gives connections to threads.
#[derive(Clone, Debug)]
struct Hands {
    threads: Vec<(mpsc::Sender<Arrived>, Arc<AtomicUsize>)>,
    slots: Arc<Semaphore>,
    metrics: KafkaMetrics,
}

impl KafkaEdge {
    /// Binds and serves on threads of its own.
    ///
    /// # Errors
    /// The address cannot be bound or the threads cannot be made.
    pub fn start(parts: KafkaParts) -> Result<Self, StartError> {
        let stop = CancellationToken::new();
        let listener = parts.listen.as_ref().map(|wanted| {
            let bound =
                listen(wanted.address).and_then(|listener| Ok((listener.local_addr()?, listener)));
            bound.map_err(|source| StartError::Listen {
                address: wanted.address,
                source,
            })
        });
        let listener = listener.transpose()?;
        let address = listener.as_ref().map(|(address, _)| *address);
        let rooms = Arc::new(Rooms {
            requests: Room::new(parts.limits.long_requests_bytes_max),
            answers: Room::new(parts.limits.long_answers_bytes_max),
            conduits: Semaphore::new(CONDUITS_MAX),
            seats: Seats::new(parts.limits.connections_max),
            throttles: Throttles::default(),
        });
        let (ports, requests) = plain_ports(&parts);
        let plain = PlainPorts {
            ports: ports.clone(),
            live: Arc::clone(&parts.live),
        };
        let parts = Arc::new(parts);
        let slots = parts.limits.connections_max.min(Semaphore::MAX_PERMITS);
        let mut hands = Hands {
            threads: Vec::new(),
            slots: Arc::new(Semaphore::new(slots)),
            metrics: parts.metrics.clone(),
        };
        let mut threads = Vec::new();
        for number in 1..=parts.threads.max(1) {
            let (sender, arrivals) = mpsc::channel(ARRIVALS_MAX);
            hands.threads.push((sender, Arc::default()));
            let (parts, ports, stop) = (Arc::clone(&parts), ports.clone(), stop.clone());
            let rooms = Arc::clone(&rooms);
            let working = move || work(&parts, address, ports, stop, rooms, arrivals);
            threads.push(thread(&format!("kafka-{number}"), working)?);
        }
        let (listener, stopped) = (listener.map(|(_, listener)| listener), stop.clone());
        let directing = move || direct(&parts, listener, ports, requests, &hands, &stopped);
        threads.push(thread("kafka", directing)?);
        Ok(Self {
            address,
            plain,
            stop,
            threads,
        })
    }

    /// Where clients with TLS connect.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    /// Where clients without TLS connect.
    #[must_use]
    pub fn plain(&self) -> &PlainPorts {
        &self.plain
    }

    /// Stops taking connections at once; open ones end after what is in flight.
    pub fn stop(&self) {
        self.stop.cancel();
    }

    /// Stops taking connections and waits until the open ones have ended, at most for the drain timeout; false if some had
    /// not. Blocks.
    #[must_use]
    pub fn drain(self) -> bool {
        self.stop();
        let ended = self.threads.into_iter().map(JoinHandle::join);
        ended.fold(true, |all, ended| all & ended.unwrap_or(false))
    }
}

/// What other threads need the accepting thread to do for plain-text ports.
struct PortRequests {
    opened: mpsc::Receiver<Opened>,
    discoveries: mpsc::Receiver<DiscoveryRequest>,
}

fn plain_ports(parts: &KafkaParts) -> (Option<Arc<Ports>>, PortRequests) {
    let (sender, opened) = mpsc::channel(OPENED_MAX);
    let (discovery, discoveries) = BrokerDiscovery::new();
    let plain = parts.front.plain;
    let ports = plain.map(|address| Arc::new(Ports::new(address, sender)));
    if let Some(ports) = &ports {
        parts
            .live
            .plain
            .get_or_init(|| (Arc::clone(ports), discovery));
    }
    (
        ports,
        PortRequests {
            opened,
            discoveries,
        },
    )
}

fn thread(
    name: &str,
    work: impl FnOnce() -> io::Result<bool> + Send + 'static,
) -> Result<JoinHandle<bool>, StartError> {
    let run = move || match work() {
        Ok(in_time) => in_time,
        Err(error) => {
            tracing::error!(%error, "thread for Kafka clients cannot run");
            false
        }
    };
    let builder = std::thread::Builder::new().name(name.to_owned());
    builder.spawn(run).map_err(StartError::Threads)
}

/// Serves connections on this thread until no more can come and all have ended; false if they had no time for that.
fn work(
    parts: &KafkaParts,
    address: Option<SocketAddr>,
    ports: Option<Arc<Ports>>,
    stop: CancellationToken,
    rooms: Arc<Rooms>,
    mut arrivals: mpsc::Receiver<Arrived>,
) -> io::Result<bool> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    LocalSet::new().block_on(&runtime, async {
        let services = parts.settings.services(&UpstreamPools::new(parts.threads));
        let (listen, front) = (parts.listen.as_ref(), &parts.front);
        let server = Rc::new(Server {
            worker: Worker {
                services,
                node: parts.node.for_policies(),
                session_lifetime: parts.limits.session_lifetime,
            },
            balancers: parts.balancers.clone(),
            tls: listen.map(|listen| Arc::clone(&listen.tls)),
            client_verifier: listen.and_then(|listen| listen.client_verifier.clone()),
            port: address.map_or(0, |address| address.port()),
            naming: Arc::new(front.naming.clone()),
            ports,
            plain_host: parts
                .plain_host
                .as_deref()
                .map(|host| Text::from_string(host.to_owned())),
            live: Arc::clone(&parts.live),
            metrics: parts.metrics.clone(),
            sessions: parts.sessions.clone(),
            access_log: parts.access_log.clone(),
            edge_id: parts.node.id.as_str().into(),
            limits: parts.limits.clone(),
            stop,
            rooms,
        });
        let connections = TaskTracker::new();
        while let Some(arrived) = arrivals.recv().await {
            connections.spawn_local(serve(Rc::clone(&server), arrived));
        }
        connections.close();
        let ended = tokio::time::timeout(parts.limits.drain_timeout, connections.wait());
        Ok(ended.await.is_ok())
    })
}

/// Accepts connections, keeps ports open for all APIs and looks at their clusters, until it is told to stop.
fn direct(
    parts: &KafkaParts,
    listener: Option<std::net::TcpListener>,
    ports: Option<Arc<Ports>>,
    mut requests: PortRequests,
    hands: &Hands,
    stop: &CancellationToken,
) -> io::Result<bool> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let directing = async {
        let services = parts.settings.services(&UpstreamPools::new(parts.threads));
        if let Some(listener) = listener {
            let listener = TcpListener::from_std(listener)?;
            let never = CancellationToken::new();
            tokio::task::spawn_local(accept_all(listener, Entrance::Tls, hands.clone(), never));
        }
        let mut changes = parts.live.changes();
        let mut clusters = HashMap::<usize, AbortOnDropHandle<()>>::new();
        loop {
            let routes = parts.live.load_full();
            if let Some(ports) = &ports {
                ports.follow(&routes);
            }
            let number = |cluster: &Arc<Cluster>| Arc::as_ptr(cluster).addr();
            let mut wanted = HashMap::new();
            for api in routes.apis() {
                wanted.insert(number(&api.cluster), api);
            }
            clusters.retain(|number, _| wanted.contains_key(number));
            for (number, api) in wanted {
                clusters.entry(number).or_insert_with(|| {
                    let cluster = Arc::clone(&api.cluster);
                    let looking = keep_looking(cluster, api.id.clone(), services.clone());
                    AbortOnDropHandle::new(tokio::task::spawn_local(looking))
                });
            }
            tokio::select! {
                _ = changes.changed() => {}
                () = tokio::time::sleep(FOLLOW_EVERY), if ports.is_some() => {}
                Some(Opened { listener, place, closed }) = requests.opened.recv() => {
                    let listener = TcpListener::from_std(listener)?;
                    let accepting = accept_all(listener, Entrance::Plain(place), hands.clone(), closed);
                    tokio::task::spawn_local(accepting);
                }
                Some(discovery) = requests.discoveries.recv() => {
                    tokio::task::spawn_local(discovery.run(services.clone()));
                }
                () = stop.cancelled() => return Ok(true),
            }
        }
    };
    LocalSet::new().block_on(&runtime, directing)
}

async fn accept_all(
    listener: TcpListener,
    entrance: Entrance,
    hands: Hands,
    closed: CancellationToken,
) {
    let accepting = async {
        loop {
            match listener.accept().await {
                Ok((stream, remote)) => hands.give(stream, remote, &entrance).await,
                Err(error) => {
                    tracing::warn!(%error, "accept failed");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    };
    closed.run_until_cancelled(accepting).await;
}

impl Hands {
    /// Gives a connection to the thread with the fewest.
    async fn give(&self, stream: tokio::net::TcpStream, remote: SocketAddr, entrance: &Entrance) {
        let Ok(slot) = Arc::clone(&self.slots).try_acquire_owned() else {
            return self.metrics.refused(Refused::TooMany);
        };
        let least = self.threads.iter();
        let least = least.min_by_key(|(_, load)| load.load(Ordering::Relaxed));
        let Some((thread, load)) = least else { return };
        load.fetch_add(1, Ordering::Relaxed);
        let load = Load(Arc::clone(load));
        // A client that is gone already needs no thread.
        let Ok(stream) = long_lived(&stream).and_then(|()| stream.into_std()) else {
            return;
        };
        let arrived = Arrived {
            stream,
            remote,
            entrance: entrance.clone(),
            _place: (slot, load),
        };
        // Nobody takes it any more only at a stop.
        let _ = thread.send(arrived).await;
    }
}
