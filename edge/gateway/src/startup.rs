//! Wires one edge together, runs it, and stops it in order.

use std::{
    fs, io,
    net::SocketAddr,
    pin::pin,
    sync::{Arc, Mutex},
    time::Duration,
};

use anyhow::Context as _;
use tidegate_edge_core::{
    compile::{NodeFacts, ServerIds},
    outbound::ServiceSettings,
};
use tidegate_model::TagSelector;
use tidegate_sync::edge::{self, Alarm, AlarmCode, EdgeFacts, EdgeSession};
use tidegate_telemetry::{open_files, service_manager, tasks::Tasks};
use tokio::{
    net::TcpListener,
    sync::watch,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use crate::{
    activation::Activation,
    addresses::{Endpoints, announce},
    answers::Answers,
    cache::{
        Boot, Cache, CacheWriter, Part,
        disk::{FileSystem, replace},
    },
    cache_retry,
    config::{Config, JoinSource},
    data_planes::{DataPlanes, RunningPlanes},
    membership::{self, Membership},
    node_state::NodeState,
    proving,
    quota::{Counting, SharedCounters},
    relay::{self, Relay, Reports},
    sync_client::{Local, Sources, SyncClient},
    technical, wiring,
};

/// Threads of the control side: the stream, timers, nothing heavy.
const CONTROL_THREADS: usize = 2;
/// Threads that store and compile; one at a time does the work.
const BLOCKING_THREADS: usize = 4;
/// Time for tasks of the control side to end at a stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the service manager waits for a first configuration. Other services may depend on this one.
const START_MAX: Duration = Duration::from_secs(30);
/// How often to check whether this edge is ready.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Runs an edge until it is told to stop.
pub(crate) fn run(config: &Config) -> anyhow::Result<()> {
    let (planes, query_sources) = wiring::data_planes(config);
    open_files::raise_limit(planes.files_max());
    fs::create_dir_all(&config.data_dir)
        .with_context(|| format!("cannot make {}", config.data_dir.display()))?;
    let runtime = control_runtime().context("cannot start the control runtime")?;
    // Before anything listens, so that a stop during the start is not lost.
    let stop = runtime
        .block_on(async { stop_signal() })
        .context("cannot listen for signals")?;

    let edge_id = edge_id(config)?;
    let member = membership(config, &edge_id)?;
    let config = &placed(config, &member);
    let state = Arc::new(NodeState::default());
    let (mut cache, boot) = Cache::open(&config.data_dir, &member.pin())?;
    for alarm in &boot.alarms {
        state.raise(alarm);
    }
    let node = node_facts(config, &edge_id)?;
    let activation = Arc::new(Activation::new(
        node.clone(),
        member.environment().to_owned(),
        boot.pepper.clone(),
        planes.clone(),
        boot.withholding.clone(),
    ));
    activation.set_property_key(boot.property_key.expose());
    begin_probation(config, &mut cache, &state);
    // Before the listeners: an edge with a good cache answers its first request from it.
    let refusals = activate_cached(&boot, &activation, &state);

    let drain = CancellationToken::new();
    let counting = Counting::new(&config.counters, member.environment(), boot.pepper.expose())?;
    // One for all workers: the limits of clients hold for them together.
    let services = ServiceSettings {
        limiter: Arc::clone(&counting.limiter),
        ..wiring::service_settings(config)
    };
    let relay = relay_port(config, &runtime, &boot, drain.clone())?;
    let mut running = planes.start(config, &node, &services)?;
    let facts = technical_facts(config, &member, &edge_id, &state, planes, counting.shared());
    let technical = technical::start(config.listen.technical, facts)?;
    let relay_address = relay.as_ref().map(|relay| relay.address);
    let endpoints = Endpoints::of(edge_id, running.addresses(), technical, relay_address);
    announce(&endpoints, &config.data_dir)?;

    let session = session(config, &member, &endpoints, boot, refusals);
    let local = Arc::new(Local {
        cache: Mutex::new(CacheWriter::new(cache)),
        answers: Arc::new(Answers::new(&activation, &state, query_sources)),
        activation,
        state,
        counters: counting.shared(),
    });
    let (sender, credentials) = watch::channel(None);
    let control = member.control();
    let (relay, relaying) = relay.map(RelayPort::split).unzip();
    let sources = sources(config, &member);
    let client = SyncClient::new(
        session,
        sources,
        credentials.clone(),
        Arc::clone(&local),
        relay,
    );
    let tasks = Tasks::new();
    {
        let _entered = runtime.enter();
        let membership = membership::keep(member, sender, Arc::clone(&local));
        tasks.spawn("membership", membership);
        tasks.spawn("sync client", client.run());
        if let Some((relay, listener)) = relaying {
            Relay::serve(&relay, listener, credentials.clone(), &tasks);
        }
        counting.start(&tasks, credentials, endpoints.id, control);
        look_after(config, &mut running, &local, &tasks);
    }

    runtime.block_on(serve_until(stop, &local, config));
    drain.cancel();
    stop_all(running, &tasks, runtime);
    cache_retry::retry(&local);
    Ok(())
}

/// Keeps certificates of listeners and the proof of configurations up to date.
fn look_after(config: &Config, running: &mut RunningPlanes, local: &Arc<Local>, tasks: &Tasks) {
    if let Some(certificates) = running.certificates.take() {
        tasks.spawn("certificates", certificates.follow());
    }
    if !config.probation.is_zero() {
        let proving = proving::run(Arc::clone(local), config.probation);
        tasks.spawn("probation", proving);
    }
    tasks.spawn("cache retry", cache_retry::run(Arc::clone(local)));
    tasks.spawn("readiness", tell_ready(Arc::clone(&local.state)));
}

/// Notifies the service manager when this edge has a configuration, which may have to come from the control plane first.
async fn tell_ready(state: Arc<NodeState>) {
    let mut ready = pin!(async {
        while !state.is_ready() {
            sleep(LOOK_EVERY).await;
        }
    });
    if timeout(START_MAX, &mut ready).await.is_err() {
        service_manager::ready("waiting for a configuration");
        ready.await;
    }
    service_manager::ready("serving clients");
}

/// Whom this edge may follow.
fn sources(config: &Config, member: &Membership) -> Sources {
    let (nodes, start) = (member.control(), rand::random_range(0..usize::MAX));
    Sources::new(&nodes, &config.control.via, &config.identity.region, start)
}

/// Where other edges will follow through this one.
struct RelayPort {
    listener: TcpListener,
    address: SocketAddr,
    relay: Arc<Relay>,
    reports: Reports,
}

impl RelayPort {
    /// What the stream to the control plane needs of it, and what serves edges.
    fn split(self) -> ((Arc<Relay>, Reports), (Arc<Relay>, TcpListener)) {
        let relay = Arc::clone(&self.relay);
        ((relay, self.reports), (self.relay, self.listener))
    }
}

/// Binds the port of a relay, if this is one, which has what the cache held.
fn relay_port(
    config: &Config,
    runtime: &tokio::runtime::Runtime,
    boot: &Boot,
    drain: CancellationToken,
) -> anyhow::Result<Option<RelayPort>> {
    let Some(address) = config.listen.relay else {
        return Ok(None);
    };
    let _entered = runtime.enter();
    let listener = relay::bind(address).with_context(|| {
        format!("cannot listen on {address} for edges that follow through this one")
    })?;
    let (relay, reports) = Relay::new(drain);
    if let Some((_, chain)) = &boot.trust {
        relay.shelf.keep_keysets(chain);
    }
    // Something older than what was active is of use to nobody else.
    if let (true, Some(held), Some(signed)) = (boot.is_servable, &boot.held, &boot.signed) {
        relay.publish(held, signed);
    }
    Ok(Some(RelayPort {
        address: listener.local_addr()?,
        listener,
        relay,
        reports,
    }))
}

/// Waits until the edge is to stop, reports that it is not ready, and serves on for the drain delay.
async fn serve_until(stop: impl Future<Output = ()>, local: &Local, config: &Config) {
    stop.await;
    let delay = config.drain_delay;
    tracing::info!(?delay, "stopping");
    let rest = config.drain_timeout.saturating_add(3 * STOP_TIMEOUT);
    service_manager::stopping(delay.saturating_add(rest));
    local.state.drain();
    // Whatever ends the process now, it is not the configuration.
    local.store(Part::Probation, Cache::stop);
    sleep(delay).await;
}

/// Lets exchanges in flight finish, then ends everything else.
fn stop_all(running: RunningPlanes, tasks: &Tasks, runtime: tokio::runtime::Runtime) {
    let in_time = running.drain();
    runtime.block_on(tasks.stop(STOP_TIMEOUT));
    runtime.shutdown_timeout(STOP_TIMEOUT);
    if !in_time {
        tracing::warn!("exchanges in flight did not finish within the drain timeout");
    }
}

/// What the technical port tells.
fn technical_facts(
    config: &Config,
    member: &Membership,
    edge_id: &str,
    state: &Arc<NodeState>,
    planes: DataPlanes,
    counters: Option<Arc<SharedCounters>>,
) -> technical::Facts {
    technical::Facts {
        edge_id: edge_id.to_owned(),
        region: config.identity.region.clone(),
        environment: member.environment().to_owned(),
        tags: config.identity.tags.clone(),
        state: Arc::clone(state),
        registry: technical::registry(Arc::clone(state), &planes, counters),
        planes,
    }
}

/// What this edge keeps of its membership, or the join bundle it was given.
fn membership(config: &Config, edge_id: &str) -> anyhow::Result<Membership> {
    let bundle = config.control.join.as_ref().map(JoinSource::read);
    let bundle = match bundle.transpose() {
        Ok(bundle) => bundle,
        // The bundle has done its part once the edge has joined; it may be gone.
        Err(error) => match Membership::open(&config.data_dir, None, edge_id) {
            Ok(_) => None,
            Err(_) => return Err(error.into()),
        },
    };
    let mut member = Membership::open(&config.data_dir, bundle, edge_id)?;
    if !config.control.urls.is_empty() {
        member.set_control(config.control.urls.clone());
    }
    Ok(member)
}

/// The settings with the region that the token fixes, if it does.
fn placed(config: &Config, member: &Membership) -> Config {
    let mut config = config.clone();
    if !member.region().is_empty() {
        member.region().clone_into(&mut config.identity.region);
    }
    config
}

/// From here on a configuration may end the process.
fn begin_probation(config: &Config, cache: &mut Cache, state: &NodeState) {
    if config.probation.is_zero() {
        return;
    }
    if let Err(error) = cache.begin() {
        state.raise(&Alarm::new(AlarmCode::Cache, error.to_string()));
    }
    state.set_proven(cache.proven_revision());
}

fn control_runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(CONTROL_THREADS)
        .max_blocking_threads(BLOCKING_THREADS)
        .thread_name("control")
        .enable_all()
        .build()
}

/// Compiles and activates what the cache held, if that may be served.
fn activate_cached(
    boot: &Boot,
    activation: &Activation,
    state: &NodeState,
) -> Vec<edge::PreparedObjectRefusal> {
    match &boot.held {
        Some(view) if boot.is_servable => {
            if !boot.spares.is_empty() {
                activation.recall(view, &boot.spares, state);
            }
            let refusals = activation.prepare(view);
            activation.activate(view, state);
            refusals
        }
        _ => Vec::new(),
    }
}

fn session(
    config: &Config,
    member: &Membership,
    endpoints: &Endpoints,
    boot: Boot,
    refusals: Vec<edge::PreparedObjectRefusal>,
) -> EdgeSession {
    let boot_id = uuid::Uuid::new_v4();
    let facts = EdgeFacts {
        edge_id: endpoints.id.clone(),
        boot_id: boot_id.to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        region: config.identity.region.clone(),
        environment: member.environment().to_owned(),
        tags: config.identity.tags.clone(),
        addresses: endpoints.by_name(),
        trusts_all_clients: config.forwarding.trusted.is_none(),
    };
    let boot = edge::Boot {
        facts,
        pin: member.pin(),
        trust: boot.trust,
        held: boot.held,
        is_active: boot.is_servable,
        refusals,
        floors: boot.floors,
        seed: boot_id.as_u64_pair().0,
    };
    EdgeSession::new(boot, 0)
}

fn node_facts(config: &Config, edge_id: &str) -> anyhow::Result<NodeFacts> {
    let identity = &config.identity;
    Ok(NodeFacts {
        id: edge_id.to_owned(),
        tags: TagSelector::parse(&identity.tags)?,
        tenant: identity.tenant.clone(),
        region: Some(identity.region.clone()).filter(|region| !region.is_empty()),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        system_proxy: config.outbound.system_proxy.clone(),
        servers: ServerIds {
            http: config.listen.http.id.clone(),
            https: config
                .listen
                .https
                .as_ref()
                .map_or_else(|| ServerIds::default().https, |server| server.id.clone()),
        },
        keys: config.keys.clone(),
    })
}

/// The configured id, or one that is made once and kept.
fn edge_id(config: &Config) -> anyhow::Result<String> {
    if let Some(id) = &config.identity.edge_id {
        return Ok(id.clone());
    }
    let path = config.data_dir.join("edge-id");
    match fs::read_to_string(&path) {
        Ok(id) => Ok(id.trim().to_owned()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let id = format!("edge-{}", uuid::Uuid::new_v4().simple());
            // A part of a name after a power cut would be another name.
            replace(&FileSystem, &path, id.as_bytes())
                .with_context(|| format!("cannot write {}", path.display()))?;
            Ok(id)
        }
        Err(error) => Err(error).with_context(|| format!("cannot read {}", path.display())),
    }
}

/// Resolves on SIGTERM or SIGINT.
fn stop_signal() -> io::Result<impl Future<Output = ()>> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}
