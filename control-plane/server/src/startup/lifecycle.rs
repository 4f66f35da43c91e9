//! Opens a node, serves its ports until it is stopped, and shuts it down in order.

use std::{
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use anyhow::Context as _;
use tidegate_consensus::Consensus;
use tidegate_control_auth::{
    Authenticator, GateLayer,
    tls::{self, Port},
};
use tidegate_control_distribution::{dynamic_values, edges::EdgeDirectory, sync};
use tidegate_control_peers::{Facts, Peers};
use tidegate_control_quota::Quotas;
use tidegate_telemetry::{service_manager, tasks::Tasks};
use tokio::{
    net::TcpListener,
    task::{JoinError, JoinHandle},
};
use tokio_util::sync::CancellationToken;
use tower::Layer as _;

use super::{
    consensus::{members, options, reserve_bytes},
    credentials::{Trust, cluster_id, trust},
    services::Present,
};
use crate::{
    bootstrap,
    config::Config,
    join_client, metrics,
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

/// A node whose storage is open.
pub(super) struct Node {
    pub(super) config: Config,
    file: NodeFile,
    pub(super) cluster_id: String,
    addresses: Addresses,
    pub(super) trust: Trust,
    pub(super) consensus: Consensus,
    pub(super) tasks: Tasks,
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
            grpc = self.serve_clients(ports.grpc, ports.rest, present, &calls, &drain) => grpc?,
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
        dynamic_values::start(consensus.clone(), self.config.reach.clone(), &self.tasks)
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
    pub(super) async fn join(&self) -> anyhow::Result<()> {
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
