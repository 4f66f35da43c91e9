//! Serves one client connection: admission, broker connection, traffic and the log record.

use std::{
    rc::Rc,
    sync::{Arc, atomic::AtomicU64},
    time::{Duration, Instant},
};

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use tidegate_edge_core::access_log::{AccessLog, AccessRecord};
use tidegate_edge_transport::{tls::ClientVerifier, trusted_proxies::TrustedProxies};
use tidegate_kafka_codec::Text;
use tidegate_policy::KafkaConnection;
use tokio::{io::AsyncWriteExt as _, sync::Semaphore, time::timeout};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use super::{
    admission::Admitted,
    ending::Ending,
    hello::Guest,
    pump::{self, Pump},
};
use crate::{
    authentication::Worker,
    cluster::{Dial, Link, find_brokers},
    frames::Frames,
    listen::{Arrived, KafkaLimits},
    live::KafkaLive,
    metrics::{KafkaCells, KafkaMetrics, Refused},
    naming::Naming,
    ports::Ports,
    record::Connection,
    room::Room,
    routes::KafkaApi,
    seats::Seats,
    sessions::{KafkaSession, KafkaSessions},
    streams::{Sink, Source, split},
    throttle::Throttles,
};

/// Time to find a broker and to log in to it: clients wait no longer for an answer.
const REACH_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for the other side to take the end of a connection.
pub(super) const GOODBYE: Duration = Duration::from_secs(2);
/// Least and most time before a client is turned away that would come again at once.
const TURN_AWAY_MS: std::ops::Range<u64> = 100..1000;

/// What the connections of one thread share.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) worker: Worker,
    /// Load balancers that send headers of the PROXY protocol.
    pub(crate) balancers: Option<TrustedProxies>,
    pub(crate) tls: Option<Arc<ArcSwap<ServerConfig>>>,
    pub(crate) client_verifier: Option<Arc<ArcSwap<ClientVerifier>>>,
    /// The port of clients with TLS.
    pub(crate) port: u16,
    pub(crate) naming: Arc<Naming>,
    /// The ports of clients without TLS.
    pub(crate) ports: Option<Arc<Ports>>,
    /// The host that these are told; without one the address they came to.
    pub(crate) plain_host: Option<Text>,
    pub(crate) live: Arc<KafkaLive>,
    pub(crate) metrics: KafkaMetrics,
    pub(crate) sessions: KafkaSessions,
    pub(crate) access_log: Option<AccessLog>,
    pub(crate) edge_id: Arc<str>,
    pub(crate) limits: KafkaLimits,
    pub(crate) stop: CancellationToken,
    /// What connections of all threads may take.
    pub(crate) rooms: Arc<Rooms>,
}

/// Room for long frames and for connections, and the debt of quotas.
#[derive(Debug)]
pub(crate) struct Rooms {
    pub(crate) requests: Room,
    pub(crate) answers: Room,
    /// For answers that need no room here, because they pass as they come.
    pub(crate) conduits: Semaphore,
    pub(crate) seats: Seats,
    pub(crate) throttles: Throttles,
}

/// The client's end of a connection.
#[derive(Debug)]
pub(super) struct Near {
    pub(super) requests: Frames<Source>,
    pub(super) responses: Sink,
}

/// Serves a connection.
pub(crate) async fn serve(server: Rc<Server>, arrived: Arrived) {
    let begun = Instant::now();
    let greeting = server.greet(arrived.stream, arrived.remote, &arrived.entrance);
    let greeting = timeout(server.limits.authentication_timeout, greeting);
    let Some(greeted) = server.stop.run_until_cancelled(greeting).await else {
        return;
    };
    let guest = match greeted.unwrap_or(Err(Refused::Handshake)) {
        Ok(guest) => guest,
        Err(refused) => return server.metrics.refused(refused),
    };
    let (id, remote) = (guest.peer.id.clone(), guest.peer.remote);
    let api = Arc::clone(&guest.outside.api);
    let is_live = |id: &str| server.live.load().api(id).is_some();
    let cells = server.metrics.api(api.id.as_str(), is_live);
    let _open = cells.opened();
    let name = guest.name.clone();
    let mut session = None;
    let span = tracing::debug_span!(
        "kafka_session",
        messaging.system = "kafka",
        client.address = %remote.ip().to_canonical(),
        tidegate.connection.id = id.as_str(),
        tidegate.api.id = api.id.as_str(),
    );
    // Boxed: what is large would have room twice here, before and after it has its span.
    let hosting = Box::pin(server.host(guest, &cells, &mut session));
    let ending = hosting.instrument(span).await;
    cells.ended(ending);
    tracing::debug!(
        client = %remote,
        tidegate.api.id = api.id.as_str(),
        ending = ending.as_str(),
        "Kafka connection ended"
    );
    let connection = Connection {
        id: &id,
        api: &api,
        session: session.as_deref(),
        remote,
        edge_id: &server.edge_id,
    };
    server.log(&api, connection.ended(name, ending, begun.elapsed()));
}

impl Server {
    /// Writes about an API, unless its newest version wants no records.
    pub(super) fn log(&self, api: &KafkaApi, record: Box<AccessRecord>) {
        let routes = self.live.load();
        let newest = routes.api(api.id.as_str());
        if let Some(log) = &self.access_log
            && newest.map_or(api.is_recorded, |newest| newest.is_recorded)
            && log.record(record).is_err()
        {
            self.metrics.record_dropped();
        }
    }

    /// Lets a client in, and serves it. Leaves in `session` what is known of it.
    async fn host(
        &self,
        guest: Guest,
        cells: &Arc<KafkaCells>,
        session: &mut Option<Arc<KafkaSession>>,
    ) -> Ending {
        let Guest {
            io,
            peer,
            outside,
            node,
            ..
        } = guest;
        let api = Arc::clone(&outside.api);
        let (read, write) = split(io);
        let mut near = Near {
            requests: Frames::new(read, self.limits.request_bytes_max),
            responses: write,
        };
        let Some(_seat) = self.rooms.seats.take(&api.id) else {
            return self.turn_away(near, Ending::Crowded).await;
        };
        let remote = peer.remote;
        let mut broker = Dial::new(&api.cluster, node);
        // Boxed: a connection lives for long, and needs the room of this for its first moments alone.
        let admitting = Box::pin(self.admit(&mut near, peer, &outside, &mut broker));
        let admitted = match self.unless_stopped(admitting).await {
            Ok(admitted) => admitted,
            Err(ending) => return self.turn_away(near, ending).await,
        };
        let shown = Arc::new(session_of(&api, node, remote, &admitted));
        *session = Some(Arc::clone(&shown));
        let _shown = self.sessions.show(&shown);
        let _counted = self.metrics.admitted(&shown);
        let reaching = timeout(
            REACH_TIMEOUT,
            self.reach(&api, broker, &admitted.connection),
        );
        let reaching = async { reaching.await.unwrap_or(Err(Ending::Cluster)) };
        let (link, renewal) = match self.unless_stopped(reaching).await {
            Ok(reached) => reached,
            Err(ending) => return self.turn_away(near, ending).await,
        };
        let broker = link.address.clone();
        let pump = Pump::new(self, outside, node, cells, &shown, &admitted);
        let ending = pump.run(near, link, admitted, renewal).await;
        if ending == Ending::ClusterBroken {
            api.cluster.left(&broker);
        }
        ending
    }

    /// Does something before a client is served. There is nothing in flight then that a stop would have to wait for.
    async fn unless_stopped<T>(
        &self,
        work: impl Future<Output = Result<T, Ending>>,
    ) -> Result<T, Ending> {
        let done = self.stop.run_until_cancelled(work).await;
        done.unwrap_or(Err(Ending::Stopped))
    }

    /// Connects to the cluster as the client's definition says.
    async fn reach(
        &self,
        api: &KafkaApi,
        broker: Dial<'_>,
        connection: &Arc<KafkaConnection>,
    ) -> Result<(Link, pump::Renewal), Ending> {
        let (id, node) = (api.id.as_str(), broker.node);
        let mut link = broker.link().await.map_err(|error| {
            tracing::debug!(%error, node, tidegate.api.id = id, "no broker for a Kafka client");
            Ending::Cluster
        })?;
        let failed = |error: &dyn std::fmt::Display| {
            tracing::warn!(%error, tidegate.api.id = id, "the Kafka cluster does not let the edge in");
            Ending::Login
        };
        let login = api.cluster.login();
        let login = login.bind(&link.address.0, Some(connection));
        let login = login.map_err(|error| failed(&error))?;
        let lifetime = login.log_in(&mut link, &self.worker.services).await;
        let lifetime = lifetime.map_err(|error| failed(&error))?;
        if let Some(node) = node
            && !api.cluster.is_at(node, &link.address)
        {
            // Another broker has stood in. It says where this one is, and the client comes again.
            let found = find_brokers(&api.cluster, &mut link).await;
            if found.is_err() || !api.cluster.is_at(node, &link.address) {
                return Err(Ending::Cluster);
            }
        }
        Ok((link, pump::Renewal::new(login, lifetime)))
    }

    /// Ends a connection that comes to nothing. A client that could come again at once waits a little, or many of them would
    /// come in storms.
    async fn turn_away(&self, mut near: Near, ending: Ending) -> Ending {
        let comes_again = matches!(
            ending,
            Ending::Cluster | Ending::Login | Ending::Undecided | Ending::Policy | Ending::Crowded
        );
        if comes_again {
            let wait = Duration::from_millis(rand::random_range(TURN_AWAY_MS));
            self.stop
                .run_until_cancelled(tokio::time::sleep(wait))
                .await;
        }
        // The client may be gone already.
        let _ = timeout(GOODBYE, near.responses.shutdown()).await;
        ending
    }
}

fn session_of(
    api: &KafkaApi,
    node: Option<i32>,
    remote: std::net::SocketAddr,
    admitted: &Admitted,
) -> KafkaSession {
    let connection = &admitted.connection;
    let client = &connection.client;
    let text = |text: &tidegate_expression::Text| text.to_string();
    let software = client.software_name.as_ref().map(|name| {
        let version = client.software_version.as_ref().map(text);
        format!("{name} {}", version.unwrap_or_default())
    });
    KafkaSession {
        id: text(&connection.id),
        api: api.id.clone(),
        node,
        remote,
        principal: text(&admitted.client.principal),
        mechanism: admitted.client.mechanism.map(|mechanism| mechanism.name()),
        plan: connection.plan.as_ref().map(|plan| text(&plan.id)),
        application: connection
            .subscription
            .as_ref()
            .map(|subscription| text(&subscription.application)),
        key: admitted.client.key.as_ref().map(text),
        subscription: connection
            .subscription
            .as_ref()
            .map(|subscription| text(&subscription.id)),
        client_id: client.id.as_ref().map(text),
        software: software.map(|software| software.trim_end().to_owned()),
        since_ms: admitted.client.since_ms,
        sent: AtomicU64::default(),
        received: AtomicU64::default(),
    }
}
