//! Opens a node, serves its ports until it is stopped, and shuts it down in order.

use std::{
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use anyhow::Context as _;
use tidegate_consensus::Consensus;
use tidegate_control_admin_subscriptions::webhooks::WebhookStatus;
use tidegate_control_analytics::Analytics;
use tidegate_control_credentials::{
    AuthLayer, Authenticator, RateLimit,
    keys::PropertyKeys,
    tls::{self, Port},
};
use tidegate_control_distribution::{dynamic_values, edges::EdgeDirectory, sync};
use tidegate_control_peers::{NodeContext, Peers};
use tidegate_control_quota::Quotas;
use tidegate_otlp::{Exporter, Service};
use tidegate_telemetry::{names, service_manager, tasks::Tasks};
use tokio::{
    net::TcpListener,
    task::{JoinError, JoinHandle},
};
use tokio_util::sync::CancellationToken;
use tower::Layer as _;

use super::{
    consensus::{member, members, options, reserve_bytes},
    credentials::{Trust, cluster_id, trust},
    data_migration, minimum_level,
    services::LiveState,
};
use crate::{
    bootstrap,
    config::Config,
    join_client, metrics,
    node::{self, NodeFile},
    peer_service,
    ports::{self, Addresses, Ports},
};

/// Timeout of each shutdown phase: leadership transfer, in-flight calls and background tasks.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// Upper bound on the shutdown time, with a margin.
const STOP_MAX: Duration = Duration::from_secs(60);
/// Time for connections to close after the edge streams have drained.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs a node until it receives a stop signal.
pub(crate) async fn run(mut config: Config) -> anyhow::Result<()> {
    let mut stop = Box::pin(ports::stop_signal().context("cannot listen for signals")?);
    std::fs::create_dir_all(&config.data_dir)
        .with_context(|| format!("cannot create {}", config.data_dir.display()))?;
    tokio::select! {
        () = &mut stop => return Ok(()),
        found = bootstrap::await_seed_or_bundle(&mut config) => found?,
    }
    tokio::select! {
        () = &mut stop => return Ok(()),
        entered = join_client::join_cluster(&mut config) => entered?,
    }
    let ports = Ports::bind(&config).await?;
    let cluster_id = cluster_id(&config)?;
    let file = NodeFile::open(&config.data_dir, config.membership.node_id)?;
    file.check_start(config.data_dir.join("log").exists())?;
    let trust = trust(&config, &cluster_id, &ports.addresses).await?;
    let exporter = exporter(&config)?;
    let mut options = options(&config, &cluster_id, &ports.addresses, &trust.tls);
    options.incarnation = file.incarnation();
    // Opening may wait for free disk space.
    let consensus = tokio::select! {
        () = &mut stop => return Ok(()),
        opened = Consensus::open(options) => opened.context("cannot open consensus")?,
    };
    let tasks = Tasks::new();
    let raft_stop = CancellationToken::new();
    let watched = consensus.clone();
    let stop = async move {
        tokio::select! {
            () = stop => {}
            dismissal = watched.evicted() => {
                tracing::error!(alarm = "NODE_DISMISSED", %dismissal, "node was evicted; stopping");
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
        exporter,
    };
    let mut raft = None;
    let outcome = node.serve(ports, stop, &raft_stop, &mut raft).await;
    // Always shut down explicitly: consensus that is dropped while running looks crashed to its
    // supervisor.
    tasks.stop(DRAIN_TIMEOUT).await;
    consensus.shutdown().await;
    raft_stop.cancel();
    if let Some(raft) = raft.filter(|raft| !raft.is_finished()) {
        let _ = tokio::time::timeout(DRAIN_TIMEOUT, raft).await;
    }
    tracing::info!("stopped");
    match consensus.eviction_reason() {
        Some(dismissal) => Err(file.mark_evicted(dismissal).into()),
        None => outcome,
    }
}

fn exporter(config: &Config) -> Result<Option<Exporter>, tidegate_otlp::StartError> {
    let service = Service {
        name: "tidegate-control",
        instance: &config.membership.node_id.to_string(),
        region: &config.membership.region,
    };
    let start = |settings| Exporter::start(settings, service, None);
    config.opentelemetry.as_ref().map(start).transpose()
}

type Serving = JoinHandle<Result<(), tonic::transport::Error>>;

/// A node whose storage is open.
pub(super) struct Node {
    pub(super) config: Config,
    file: NodeFile,
    pub(super) cluster_id: String,
    pub(super) addresses: Addresses,
    pub(super) trust: Trust,
    pub(super) consensus: Consensus,
    pub(super) tasks: Tasks,
    /// `None` without a collector.
    pub(super) exporter: Option<Exporter>,
}

impl Node {
    /// Serves both gRPC ports until `stop`, then drains the client port. The peer port is left in
    /// `raft_port`, because consensus needs it until it has shut down.
    async fn serve(
        &self,
        ports: Ports,
        stop: impl Future<Output = ()>,
        raft_stop: &CancellationToken,
        raft_port: &mut Option<Serving>,
    ) -> anyhow::Result<()> {
        // Operator streams close immediately at shutdown; edge streams get time to move to another
        // node.
        let calls = Tasks::new();
        let drain = CancellationToken::new();
        let tls = &self.trust.tls;
        let keyring = &self.trust.keyring;
        keyring.follow(self.consensus.state());
        if let Err(error) = keyring.store(&[]) {
            tracing::warn!(%error, "cannot copy the rotated keys to the data directory");
        }
        tls.follow(&self.consensus, &self.tasks)?;
        let node_context = Arc::new(self.node_context());
        let live = self.start_live_state(&node_context);
        let quotas = Arc::clone(&live.quotas);
        let peer_service = peer_service::service(&node_context, &live.edges, &quotas, keyring);
        let raft = ports::server()
            .add_service(self.consensus.raft_service())
            .add_service(peer_service)
            .add_optional_service(
                live.analytics
                    .clone()
                    .map(tidegate_control_analytics::peer_service),
            )
            .serve_with_incoming_shutdown(
                tls::incoming(ports.raft, Port::Nodes, tls.clone()),
                raft_stop.clone().cancelled_owned(),
            );
        let raft = raft_port.insert(tokio::spawn(raft));
        tokio::pin!(stop);
        let mut grpc = tokio::select! {
            () = &mut stop => return Ok(()),
            grpc = self.serve_clients(ports.grpc, ports.rest, live, &calls, &drain) => grpc?,
        };
        self.tasks
            .spawn("node record", node::keep_record(node_context));
        self.consensus.schedule_checks(&self.tasks);
        let outcome = tokio::select! {
            () = &mut stop => Ok(()),
            ended = &mut grpc => return port_exited(ended, "gRPC"),
            ended = raft => port_exited(ended, "Raft"),
        };
        tracing::info!("draining");
        service_manager::stopping(STOP_MAX);
        drain.cancel();
        node::transfer_leadership(&self.consensus, DRAIN_TIMEOUT).await;
        calls.stop(DRAIN_TIMEOUT).await;
        let _ = tokio::time::timeout(sync::Settings::default().drain + CLOSE_TIMEOUT, grpc).await;
        quotas.hand_over_all().await;
        outcome
    }

    fn start_live_state(&self, node_context: &Arc<NodeContext>) -> LiveState {
        let peers = Arc::new(Peers::new(Arc::clone(node_context), self.trust.tls.clone()));
        self.tasks
            .spawn("peer probes", Arc::clone(&peers).probe_members());
        let analytics = self.config.analytics.as_ref().map(|settings| {
            Analytics::start(
                settings,
                Arc::clone(node_context),
                Arc::clone(&peers),
                &self.tasks,
            )
        });
        LiveState {
            webhooks: WebhookStatus::default(),
            health: Arc::default(),
            analytics,
            edges: EdgeDirectory::start(
                self.config.membership.node_id,
                &node_context.data_dir,
                Arc::clone(&peers),
                &self.tasks,
            ),
            quotas: Quotas::start(Arc::clone(node_context), Arc::clone(&peers), &self.tasks),
            peers,
        }
    }

    fn node_context(&self) -> NodeContext {
        let membership = &self.config.membership;
        NodeContext {
            node_id: membership.node_id,
            cluster_id: self.cluster_id.clone(),
            incarnation: self.file.incarnation(),
            region: membership.region.clone(),
            version: tidegate_version::VERSION,
            data_dir: self.config.data_dir.clone(),
            disk_reserve_bytes: reserve_bytes(&self.config),
            tls: self.trust.tls.clone(),
            hardening: self.config.hardening(),
            grpc_port: self.addresses.grpc.port(),
            raft_address: member(&self.config, &self.addresses).raft_address,
            consensus: self.consensus.clone(),
            quota_boot_id: AtomicU64::new(0),
        }
    }

    /// Joins the cluster, then serves operators and edges in the background, by gRPC and REST.
    async fn serve_clients(
        &self,
        listener: TcpListener,
        rest: ports::RestListeners,
        live: LiveState,
        calls: &Tasks,
        drain: &CancellationToken,
    ) -> anyhow::Result<Serving> {
        let consensus = &self.consensus;
        self.join().await?;
        self.file.mark_joined()?;
        minimum_level::reach(consensus, &live.peers).await?;
        data_migration::run(consensus).await?;
        dynamic_values::start(consensus.clone(), self.config.egress.clone(), &self.tasks)
            .context("cannot create the client for dynamic value providers")?;
        let keys = PropertyKeys::of(&self.trust.keyring);
        tidegate_control_notify::start(
            consensus.clone(),
            keys,
            self.config.notifications.clone(),
            &self.tasks,
        );
        let authenticator = Authenticator::new(Arc::new(consensus.state()));
        let exporter = self.exporter.as_ref();
        let sources = Arc::new(metrics::Sources {
            authenticator: authenticator.clone(),
            consensus: consensus.clone(),
            edges: Arc::clone(&live.edges),
            quotas: Arc::clone(&live.quotas),
            webhooks: live.webhooks.clone(),
            health: Arc::clone(&live.health),
            analytics: live.analytics.clone(),
            export: exporter.map(|exporter| {
                exporter.metrics(names::CONTROL_OTLP_EXPORTED, names::CONTROL_OTLP_DROPPED)
            }),
        });
        let metrics = metrics::router(Arc::clone(&sources));
        if let Some(exporter) = exporter {
            exporter.export_metrics(move || sources.collect().map(Arc::new));
        }
        let services = self.services(live, calls, drain).await?;
        let rate_limit = self.config.access.admin_rate_limit;
        let rate_limit = rate_limit.map(|limit| Arc::new(RateLimit::per_second(limit, "calls")));
        // One layer per port, so that health checks on the REST port succeed however busy the gRPC
        // port is.
        let auth_layer = || AuthLayer::new(authenticator.clone(), rate_limit.clone());
        let rest = self.serve_rest(
            rest,
            || auth_layer().layer(services.clone()),
            metrics,
            drain,
        )?;
        let grpc = ports::server()
            .layer(auth_layer())
            .add_routes(services)
            .serve_with_incoming_shutdown(
                tls::incoming(listener, Port::Clients, self.trust.tls.clone()),
                drain.clone().cancelled_owned(),
            );
        let grpc = tokio::spawn(async move {
            let served = grpc.await;
            if served.is_ok() {
                // Both ports drain concurrently and finish their in-flight requests.
                let _ = rest.await;
            }
            served
        });
        ports::announce(&self.config, &self.addresses)?;
        Ok(grpc)
    }

    /// Bootstraps the cluster if configured to, then waits until this node is a member.
    pub(super) async fn join(&self) -> anyhow::Result<()> {
        let (membership, consensus) = (&self.config.membership, &self.consensus);
        if membership.bootstrap {
            let members = members(&self.config, &self.addresses);
            let (cluster, keys) = (&*self.trust.cluster, &*self.trust.keys);
            let (id, files) = (&self.cluster_id, &self.config.keys);
            bootstrap::create(consensus, id, members, files, cluster, keys).await?;
            if files.first_transaction.exists() {
                std::fs::remove_file(&files.first_transaction).context("cannot remove the seed")?;
            }
        }
        bootstrap::await_cluster(consensus).await?;
        Ok(())
    }
}

/// Handles a server that exited by itself, which is a failure.
fn port_exited(
    exited: Result<Result<(), tonic::transport::Error>, JoinError>,
    port: &str,
) -> anyhow::Result<()> {
    exited
        .map_err(anyhow::Error::from)
        .and_then(|served| Ok(served?))
        .with_context(|| format!("the {port} port failed"))
}
