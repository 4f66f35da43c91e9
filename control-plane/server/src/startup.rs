//! How a node comes up and goes down: every part and its wiring, in order.

use std::{
    net::SocketAddr,
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use anyhow::Context as _;
use axum::Router;
use tidegate_consensus::{Consensus, Member, Options, Timing};
use tidegate_control_admin::AdminParts;
use tidegate_control_auth::{
    Authenticator, EdgeAccess, GateLayer, Gated,
    join::JoinEndpoint,
    keys::{ClusterFile, ClusterFileError, KeyHolder, PropertyKeys, SealedKeys, SigningKeys},
    tls::{self, AuthorityFiles, Place, Port, Tls},
};
use tidegate_control_distribution::{
    edges::{Attendance, EdgeDirectory},
    feeds,
    sync::{self, SyncParts},
    views::Views,
};
use tidegate_control_peers::{Facts, Peers};
use tidegate_control_quota::{QuotaParts, Quotas};
use tidegate_state::{StateReader, query};
use tidegate_telemetry::{service_manager, tasks::Tasks};
use tokio::{
    net::TcpListener,
    task::{JoinError, JoinHandle},
};
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tower::Layer as _;

use crate::{
    bootstrap,
    config::{self, Config},
    health, join_client, metrics,
    node::{self, NodeFile},
    peer_service,
    ports::{self, Addresses, Ports},
};

/// Time leadership, calls in progress and background tasks each get to end.
const DRAIN_TIME: Duration = Duration::from_secs(5);
/// Longest time that a stop takes, with some to spare.
const STOP_MAX: Duration = Duration::from_secs(60);
/// Time connections get to close once the streams of edges were given theirs.
const CLOSE_TIME: Duration = Duration::from_secs(1);

/// Runs a node until it is told to stop.
pub(crate) async fn run(mut config: Config) -> anyhow::Result<()> {
    let mut stop = Box::pin(ports::stop_signal().context("cannot listen for signals")?);
    std::fs::create_dir_all(&config.data_dir)
        .with_context(|| format!("cannot make {}", config.data_dir.display()))?;
    tokio::select! {
        () = &mut stop => return Ok(()),
        entered = join_client::enter(&mut config) => entered?,
    }
    let ports = Ports::bind(&config).await?;
    let cluster_id = cluster_id(&config)?;
    let file = NodeFile::open(&config.data_dir, config.placement.node_id)?;
    file.check_start(config.data_dir.join("log").exists())?;
    let trust = trust(&config, &cluster_id, &ports.addresses).await?;
    let mut options = options(&config, &cluster_id, &ports.addresses, &trust.tls);
    options.incarnation = file.incarnation();
    // It may wait for room on the disk.
    let consensus = tokio::select! {
        () = &mut stop => return Ok(()),
        opened = Consensus::open(options) => opened.context("cannot open consensus")?,
    };
    let tasks = Tasks::new();
    let raft_stop = CancellationToken::new();
    let left = consensus.clone();
    let stop = async move {
        tokio::select! {
            () = stop => {}
            dismissal = left.dismissed() => {
                tracing::error!(alarm = "NODE_DISMISSED", %dismissal, "this node stops");
            }
        }
    };
    let node = Node {
        config,
        file: file.clone(),
        cluster_id,
        addresses: ports.addresses,
        trust,
        consensus: consensus.clone(),
        tasks: tasks.clone(),
    };
    let mut raft = None;
    let outcome = node.serve(ports, stop, &raft_stop, &mut raft).await;
    // However serving ended: consensus that is dropped while it runs looks dead to its supervisor.
    tasks.stop(DRAIN_TIME).await;
    consensus.shutdown().await;
    raft_stop.cancel();
    if let Some(raft) = raft.filter(|raft| !raft.is_finished()) {
        let _ = tokio::time::timeout(DRAIN_TIME, raft).await;
    }
    tracing::info!("stopped");
    match consensus.dismissal() {
        Some(dismissal) => Err(file.dismissed(dismissal).into()),
        None => outcome,
    }
}

type Serving = JoinHandle<Result<(), tonic::transport::Error>>;

/// What makes this node believable, and others to it.
pub(crate) struct Trust {
    pub(crate) cluster: Arc<ClusterFile>,
    keys: Arc<dyn KeyHolder>,
    pub(crate) tls: Tls,
}

impl Trust {
    /// Checks that the private keys in a state are sealed under the cluster key of this node.
    pub(crate) fn check(&self, state: &dyn StateReader) -> anyhow::Result<()> {
        let authorities = query::authorities(state)?;
        let newest = authorities.last().context("the state has no authority")?;
        let opened = self.keys.authority(&newest.key);
        opened.context("the cluster key does not fit the data (--cluster-key)")?;
        Ok(())
    }
}

/// What is true right now and in no log: each node knows its part, and asks its peers for theirs.
struct Present {
    edges: Arc<EdgeDirectory>,
    quotas: Arc<Quotas>,
    peers: Arc<Peers>,
}

/// A node whose storage is open.
struct Node {
    config: Config,
    file: NodeFile,
    cluster_id: String,
    addresses: Addresses,
    trust: Trust,
    consensus: Consensus,
    tasks: Tasks,
}

impl Node {
    /// Serves both ports until `stop`, then drains the one of operators and edges. The one between nodes, left in
    /// `raft_port`, is needed until consensus has ended.
    async fn serve(
        &self,
        ports: Ports,
        stop: impl Future<Output = ()>,
        raft_stop: &CancellationToken,
        raft_port: &mut Option<Serving>,
    ) -> anyhow::Result<()> {
        // Streams of operators end at once when the node leaves; those of edges get time to move.
        let calls = Tasks::new();
        let drain = CancellationToken::new();
        let node_id = self.config.placement.node_id;
        let tls = &self.trust.tls;
        tls.follow(&self.consensus, &self.tasks)?;
        let facts = Arc::new(self.facts());
        let peers = Arc::new(Peers::new(Arc::clone(&facts), tls.clone()));
        let present = Present {
            edges: EdgeDirectory::start(node_id, Arc::clone(&peers), &self.tasks),
            quotas: Quotas::start(Arc::clone(&facts), Arc::clone(&peers), &self.tasks),
            peers,
        };
        let quotas = Arc::clone(&present.quotas);
        let peer_service = peer_service::service(&facts, &present.edges, &quotas);
        let raft = ports::server()
            .add_service(self.consensus.raft_service())
            .add_service(peer_service)
            .serve_with_incoming_shutdown(
                tls::incoming(ports.raft, Port::Nodes, tls.clone()),
                raft_stop.clone().cancelled_owned(),
            );
        let raft = raft_port.insert(tokio::spawn(raft));
        tokio::pin!(stop);
        let mut grpc = tokio::select! {
            () = &mut stop => return Ok(()),
            grpc = self.serve_clients((ports.grpc, ports.rest), present, &calls, &drain) => grpc?,
        };
        self.tasks.spawn("node record", node::keep_record(facts));
        self.consensus.schedule_checks(&self.tasks);
        let outcome = tokio::select! {
            () = &mut stop => Ok(()),
            ended = &mut grpc => return port_ended(ended, "gRPC"),
            ended = raft => port_ended(ended, "Raft"),
        };
        tracing::info!("draining");
        service_manager::stopping(STOP_MAX);
        drain.cancel();
        node::hand_over(&self.consensus, DRAIN_TIME).await;
        calls.stop(DRAIN_TIME).await;
        let _ = tokio::time::timeout(sync::Settings::default().drain + CLOSE_TIME, grpc).await;
        quotas.hand_over_all().await;
        outcome
    }

    fn facts(&self) -> Facts {
        let placement = &self.config.placement;
        Facts {
            node_id: placement.node_id,
            cluster_id: self.cluster_id.clone(),
            incarnation: self.file.incarnation(),
            region: placement.region.clone(),
            data_dir: self.config.data_dir.clone(),
            disk_reserve_bytes: reserve_bytes(&self.config),
            tls: self.trust.tls.clone(),
            grpc_port: self.addresses.grpc.port(),
            consensus: self.consensus.clone(),
            quota_life: AtomicU64::new(0),
        }
    }

    /// Joins the cluster, then serves operators and edges in the background, by gRPC and REST.
    async fn serve_clients(
        &self,
        listener: TcpListener,
        rest: TcpListener,
        present: Present,
        calls: &Tasks,
        drain: &CancellationToken,
    ) -> anyhow::Result<Serving> {
        let consensus = &self.consensus;
        self.join().await?;
        self.file.joined()?;
        feeds::start(consensus.clone(), self.config.reach.clone(), &self.tasks)
            .context("cannot prepare calls to providers of entries")?;
        let authenticator = Authenticator::new(Arc::new(consensus.state()));
        let metrics = metrics::router(metrics::Sources {
            authenticator: authenticator.clone(),
            consensus: consensus.clone(),
            edges: Arc::clone(&present.edges),
            quotas: Arc::clone(&present.quotas),
        });
        let services = self.services(present, calls, drain).await?;
        // One for each port: load balancers ask the REST port for this node's health, however busy the other is.
        let gate = || GateLayer::new(authenticator.clone());
        let rest = self.serve_rest(rest, gate().layer(services.clone()), metrics, drain)?;
        let grpc = ports::server()
            .layer(gate())
            .add_routes(services)
            .serve_with_incoming_shutdown(
                tls::incoming(listener, Port::Clients, self.trust.tls.clone()),
                drain.clone().cancelled_owned(),
            );
        let grpc = tokio::spawn(async move {
            let served = grpc.await;
            if served.is_ok() {
                // Both drain at once; requests in progress are answered.
                let _ = rest.await;
            }
            served
        });
        ports::announce(&self.config, &self.addresses)?;
        Ok(grpc)
    }

    /// Creates the cluster if this node is to, and waits until it is part of it.
    async fn join(&self) -> anyhow::Result<()> {
        let (placement, consensus) = (&self.config.placement, &self.consensus);
        if placement.bootstrap {
            let members = members(&self.config, &self.addresses);
            let (cluster, keys) = (&*self.trust.cluster, &*self.trust.keys);
            let (id, files) = (&self.cluster_id, &self.config.keys);
            bootstrap::create(consensus, id, members, files, cluster, keys).await?;
        }
        bootstrap::await_cluster(consensus).await?;
        Ok(())
    }

    /// Everything the gRPC port serves.
    async fn services(
        &self,
        present: Present,
        calls: &Tasks,
        drain: &CancellationToken,
    ) -> anyhow::Result<Routes> {
        let Self {
            config,
            consensus,
            trust,
            tasks,
            ..
        } = self;
        let Present {
            edges,
            quotas,
            peers,
        } = present;
        let Trust { cluster, keys, tls } = trust;
        let signing = Arc::new(SigningKeys::new(consensus.state(), Arc::clone(keys)));
        let authenticator = Authenticator::new(Arc::new(consensus.state()));
        let property_keys = PropertyKeys::new(Arc::clone(&cluster.key));
        let views = Views::start(consensus.clone(), Arc::clone(&signing), tasks);
        let attendance = Attendance::start(consensus, &edges, tls.life(), tasks);
        let join = JoinEndpoint {
            consensus: consensus.clone(),
            authenticator: authenticator.clone(),
            tls: tls.clone(),
            cluster: Arc::clone(cluster),
            property_keys: property_keys.clone(),
        };
        let access = EdgeAccess::follow(consensus, authenticator, tls.clone(), tasks);
        let (health_service, alone) = health::service(consensus, tasks, drain).await;
        let parts = SyncParts {
            consensus: consensus.clone(),
            views,
            edges: Arc::clone(&edges),
            access: access.clone(),
            property_keys: property_keys.clone(),
            settings: sync::Settings::default(),
            streams_max: config.edges_max,
            alone,
            drain: drain.clone(),
        };
        let quota_parts = QuotaParts {
            quotas: Arc::clone(&quotas),
            access,
            drain: drain.clone(),
        };
        let admin = AdminParts {
            consensus: consensus.clone(),
            edges,
            quotas,
            peers,
            tls: tls.clone(),
            cluster: Arc::clone(cluster),
            keys: Arc::clone(keys),
            signing,
            property_keys,
            join,
            attendance,
            restricted_domains: config.restricted_domains.clone(),
        };
        Ok(tidegate_control_admin::routes(admin, calls)
            .add_service(sync::service(parts, tasks))
            .add_service(tidegate_control_quota::service(quota_parts, tasks))
            .add_service(health_service)
            .add_service(reflection().build_v1()?)
            .add_service(reflection().build_v1alpha()?))
    }

    /// Serves the REST API, whose requests become calls of `services`, and metrics and health beside it.
    fn serve_rest(
        &self,
        listener: TcpListener,
        services: Gated<Routes>,
        metrics: Router,
        drain: &CancellationToken,
    ) -> anyhow::Result<JoinHandle<Option<()>>> {
        let admin = tidegate_rest::AdminApi::new(services);
        let router = tidegate_rest::router(&admin, self.config.rest.origins.as_ref())?;
        let router = router.merge(metrics).merge(health::router(admin));
        let serving = tidegate_rest::serve(
            listener,
            self.trust.tls.without_clients(),
            router,
            drain.clone(),
        );
        Ok(self.tasks.spawn("rest", serving))
    }
}

/// A port that stops serving on its own has failed.
fn port_ended(
    ended: Result<Result<(), tonic::transport::Error>, JoinError>,
    port: &str,
) -> anyhow::Result<()> {
    ended
        .map_err(anyhow::Error::from)
        .and_then(|served| Ok(served?))
        .with_context(|| format!("the {port} port failed"))
}

/// The name of the cluster, made up for a lone node without one.
pub(crate) fn cluster_id(config: &Config) -> anyhow::Result<String> {
    match &config.placement.cluster_id {
        Some(id) => Ok(id.clone()),
        None => Ok(bootstrap::cluster_id(&config.data_dir)?),
    }
}

/// What makes this node believable, from its files.
pub(crate) async fn trust(
    config: &Config,
    cluster_id: &str,
    addresses: &Addresses,
) -> anyhow::Result<Trust> {
    let cluster = Arc::new(cluster_file(config, cluster_id).await?);
    let keys: Arc<dyn KeyHolder> = Arc::new(SealedKeys::new(&*cluster.key)?);
    let place = place(config, cluster_id, addresses)?;
    let files = AuthorityFiles {
        cluster_key: config.keys.cluster_key.clone(),
        ca: config.certificates.ca_file.clone(),
    };
    let tls = Tls::new(Arc::clone(&keys), place, Arc::clone(&cluster), files)?;
    Ok(Trust { cluster, keys, tls })
}

/// The secrets of the cluster: those of this node, or new ones for a new cluster.
async fn cluster_file(config: &Config, cluster_id: &str) -> anyhow::Result<ClusterFile> {
    let (path, placement) = (&config.keys.cluster_key, &config.placement);
    if let Some(file) = ClusterFile::read(path)? {
        return Ok(file);
    }
    if config.data_dir.join("state").exists() {
        // Another key would open nothing of what this node keeps.
        return Err(ClusterFileError::MissingForData(path.display().to_string()).into());
    }
    if placement.bootstrap {
        let made = bootstrap::cluster_file(cluster_id)?;
        made.write(path)?;
        return Ok(made);
    }
    if placement.peers.is_empty() {
        return Err(bootstrap::BootstrapError::NoCluster.into());
    }
    Ok(ClusterFile::wait_for(path).await?)
}

/// What the certificates of this node say.
fn place(config: &Config, cluster_id: &str, addresses: &Addresses) -> anyhow::Result<Place> {
    let certificates = &config.certificates;
    let mut hosts = certificates.hosts.clone();
    let own = config.placement.node_id;
    let own = config.placement.peers.iter().find(|peer| peer.id == own);
    let advertised = own.map(|peer| &peer.host);
    let advertised = advertised.or(config.placement.advertise.as_ref());
    hosts.extend(advertised.map(|host| host.trim_matches(['[', ']']).to_owned()));
    Ok(Place {
        cluster: cluster_id.to_owned(),
        node_id: config.placement.node_id,
        hosts: Place::hosts(&hosts, &[addresses.grpc, addresses.raft, addresses.rest]),
        life: certificates.life.try_into()?,
    })
}

/// Settings of consensus; the caller says who the node is.
pub(crate) fn options(
    config: &Config,
    cluster_id: &str,
    addresses: &Addresses,
    tls: &Tls,
) -> Options {
    let me = member(config, addresses);
    Options {
        node_id: config.placement.node_id,
        cluster_id: cluster_id.to_owned(),
        data_dir: config.data_dir.clone(),
        raft_address: me.raft_address,
        grpc_address: me.grpc_address,
        tls: tls.client(),
        timing: match config.placement.timing {
            config::Timing::Lan => Timing::lan(),
            config::Timing::Wan => Timing::wan(),
            config::Timing::Dev => Timing::dev(),
        },
        peers: members(config, addresses),
        reserve_bytes: reserve_bytes(config),
        incarnation: [0; 16],
    }
}

fn reserve_bytes(config: &Config) -> u64 {
    config.disk_reserve_mib.saturating_mul(1 << 20)
}

/// This node as others reach it: as the settings say, else where it listens.
pub(crate) fn member(config: &Config, addresses: &Addresses) -> Member {
    let placement = &config.placement;
    match placement
        .peers
        .iter()
        .find(|peer| peer.id == placement.node_id)
    {
        Some(peer) => Member {
            id: peer.id,
            raft_address: peer.raft_address(),
            grpc_address: peer.grpc_address(),
        },
        None => {
            let reached = |listens: SocketAddr| match &placement.advertise {
                Some(host) => format!("{host}:{}", listens.port()),
                None => listens.to_string(),
            };
            Member {
                id: placement.node_id,
                raft_address: reached(addresses.raft),
                grpc_address: reached(addresses.grpc),
            }
        }
    }
}

fn members(config: &Config, addresses: &Addresses) -> Vec<Member> {
    let placement = &config.placement;
    if placement.peers.is_empty() {
        return vec![member(config, addresses)];
    }
    placement
        .peers
        .iter()
        .map(|peer| Member {
            id: peer.id,
            raft_address: peer.raft_address(),
            grpc_address: peer.grpc_address(),
        })
        .collect()
}

fn reflection() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(tidegate_proto::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        // With them clients can read what errors say in detail.
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
}
