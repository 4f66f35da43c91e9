//! Startup and graceful shutdown of an edge.

use std::{
    fs, io,
    net::SocketAddr,
    pin::pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use anyhow::Context as _;
use prometheus_client::registry::Registry;
use tidegate_edge_core::{
    node::{NodeInfo, ServerIds},
    outbound::ServiceSettings,
};
use tidegate_model::TagSelector;
use tidegate_otlp::Exporter;
use tidegate_policies::access::jwt;
use tidegate_sync::edge::{self, Alarm, AlarmCode, EdgeInfo, EdgeSession};
use tidegate_telemetry::{clock, names, open_files, service_manager, tasks::Tasks};
use tokio::{
    net::TcpListener,
    runtime::Runtime,
    sync::watch,
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use crate::{
    activation::{Activation, Trigger},
    addresses::{Endpoints, announce},
    analytics::{Analytics, AnalyticsThread, Target},
    cache::{Cache, CacheWriter, CachedState, Part},
    cache_retry,
    config::{Config, CounterStore},
    data_planes::{DataPlanes, RunningPlanes},
    edge_id::edge_id,
    export,
    geoip::GeoipDatabase,
    job_thread::JobThread,
    log_metrics::LogMetrics,
    mark_stable,
    membership::{Credentials, Membership, RestartRequired},
    metric_samples,
    node_state::NodeState,
    query_handlers::QueryHandlers,
    quota::{RateLimiting, SharedCounters},
    relay,
    relay::{Relay, Reports},
    secrets::{SecretMetrics, Secrets},
    shedding::{self, BudgetMetrics},
    signals::stop_signal,
    sync_client,
    sync_client::{Local, Sources, SyncClient, recompile_on_change},
    technical, upgrade, wiring,
};

/// Threads of the control side: the stream, timers, nothing heavy.
const CONTROL_THREADS: usize = 2;
/// Threads that store and compile; one at a time does the work.
const BLOCKING_THREADS: usize = 4;
/// Timeout for control-side tasks to finish on shutdown.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a stopping edge waits for its node to close the stream, and how often it checks.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const DISCONNECT_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// How long the service manager waits for a first configuration. Other services may depend on this one.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);
/// How often to check whether this edge is ready.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often the claims of expired tokens are freed.
const TOKEN_EVICTION_INTERVAL: Duration = Duration::from_secs(60);

/// Runs an edge until it receives a stop signal.
pub(crate) fn run(config: &Config, secrets: &Secrets) -> anyhow::Result<()> {
    let (planes, query_sources) = wiring::data_planes(config);
    let runtime = prepare_process(config, &planes)?;
    // Installed before any listener, so that a stop signal during startup is not lost.
    let stop = runtime
        .block_on(async { stop_signal() })
        .context("cannot listen for signals")?;

    let edge_id = edge_id(config)?;
    let member = membership(config, &edge_id, &runtime)?;
    let config = &with_token_region(config, &member);
    // Dropped last, so that it exports the spans and records of the drain.
    let exporter = export::start(config, &edge_id)?;
    let exporter = exporter.as_ref();
    let state = Arc::new(NodeState::default());
    let (cache, boot) = open_cache(config, &member, &state)?;
    let node = node_info(config, &edge_id)?;
    let activation = activation(&node, &member, &boot, &planes, secrets, exporter);
    activation.record_chains_in(config.data_dir.join("chains"));
    activation.set_excluded(member.stored.is_excluded, &state);
    // Before the first compilation, so that no later change is missed.
    let secret_changes = secrets.store.changes();
    let mut cache = CacheWriter::new(begin_probation(config, cache, &state));
    // Before the listeners start, so that an edge with a valid cache serves its first request from
    // it.
    let rejections = activate_cached(&boot, &activation, &state, &mut cache);

    let drain = CancellationToken::new();
    let (environment, pepper) = (member.environment(), boot.pepper.expose());
    let limits = RateLimiting::new(&config.counters, environment, pepper, &planes.budgets)?;
    state.redis_outage.store(limits.redis_outage());
    let relay = relay_port(config, &runtime, &boot, drain.clone())?;
    let analytics = analytics(config, &state);
    let tasks = Tasks::new();
    let mut services = services(config, &planes, &limits, exporter, analytics.as_ref());
    services.outages = Arc::clone(&state.outages);
    services.geolocator = geolocator(config, &runtime, &tasks)?;
    let log_export = exporter.and_then(export::access_log);
    let mut running = planes.start(config, &node, &services, log_export)?;
    let counters = limits.shared();
    let registry = registry(&state, &activation, counters, exporter, analytics.as_ref());
    let is_stopping = Arc::clone(&planes.is_stopping);
    let info = technical_context(config, &member, &edge_id, &state, planes, registry);
    let technical = technical::start(config.listen.technical, info)?;
    let relay_address = relay.as_ref().map(|relay| relay.address);
    let endpoints = Endpoints::of(edge_id, running.addresses(), technical, relay_address);
    announce(&endpoints, &config.data_dir)?;

    let session = session(config, &member, &endpoints, boot, rejections);
    let local = Arc::new(Local {
        cache: Mutex::new(cache),
        compiler: Mutex::new(JobThread::new("compile")),
        query_handlers: Arc::new(QueryHandlers::new(&activation, &state, query_sources)),
        activation,
        state,
        counters: limits.shared(),
    });
    let ((sender, identity), control) = (watch::channel(None), member.control());
    let (relay, relaying) = relay.map(RelayPort::split).unzip();
    let sources = sources(config, &member);
    let nodes = sources.targets();
    let analytics = start_analytics(analytics, config, &local, &identity, &nodes)?;
    let client = SyncClient::new(session, sources, identity.clone(), local.clone(), relay);
    {
        let _entered = runtime.enter();
        let membership = sync_client::renew_certificate(member, sender, Arc::clone(&local));
        tasks.spawn("membership", membership);
        tasks.spawn("sync client", client.run());
        if let Some((relay, listener)) = relaying {
            Relay::serve(&relay, listener, identity.clone(), nodes, &tasks);
        }

        limits.start(&tasks, identity, endpoints.id, control);
        spawn_background_tasks(config, &mut running, &local, secret_changes, &tasks);
    }

    let outcome = runtime.block_on(serve_until(stop, &local, config, &is_stopping));
    drain.cancel();
    stop_all(running, analytics, &local, &tasks, runtime);
    cache_retry::retry(&local);
    outcome
}

/// Confines key stores and endpoints, raises the limit on open files, creates the data directory, and starts the control runtime.
fn prepare_process(config: &Config, planes: &DataPlanes) -> anyhow::Result<Runtime> {
    tidegate_keystore::confine_files(config.store_dirs.clone());
    config.outbound.addresses.clone().set_for_endpoints();
    open_files::raise_limit(planes.open_files_max());
    fs::create_dir_all(&config.data_dir)
        .with_context(|| format!("cannot create {}", config.data_dir.display()))?;
    control_runtime().context("cannot start the control runtime")
}

/// Opens the cache, and raises the alarms for what is wrong with it.
fn open_cache(
    config: &Config,
    member: &Membership,
    state: &NodeState,
) -> anyhow::Result<(Cache, CachedState)> {
    let (cache, boot) = Cache::open(&config.data_dir, &member.pin())?;
    upgrade::check(config, &boot)?;
    boot.alarms.iter().for_each(|alarm| state.raise(alarm));
    Ok((cache, boot))
}

fn activation(
    node: &NodeInfo,
    member: &Membership,
    boot: &CachedState,
    planes: &DataPlanes,
    secrets: &Secrets,
    exporter: Option<&Exporter>,
) -> Arc<Activation> {
    let activation = Activation::new(
        node.clone(),
        member.environment().to_owned(),
        boot.pepper.clone(),
        planes.clone(),
        boot.quarantine.clone(),
        secrets.clone(),
    );
    activation.reject_crashed(&boot.crashed_candidates);
    activation.set_property_key(boot.property_key.expose());
    activation.set_rotated_keys(boot.rotated_keys.expose());
    Arc::new(activation.with_tracer(exporter.and_then(Exporter::tracer)))
}

fn analytics(config: &Config, state: &NodeState) -> Option<Analytics> {
    let settings = config.analytics?;
    Some(Analytics::new(settings, &state.rollouts, &state.traffic))
}

fn start_analytics(
    analytics: Option<Analytics>,
    config: &Config,
    local: &Local,
    identity: &watch::Receiver<Option<Arc<Credentials>>>,
    nodes: &watch::Receiver<Vec<Target>>,
) -> anyhow::Result<Option<AnalyticsThread>> {
    let planes = local.activation.data_planes().clone();
    let read_timeout = move |api: &str| planes.iter().find_map(|plane| plane.read_timeout(api));
    let region = config.identity.region.clone();
    let thread = analytics
        .map(|analytics| analytics.start(identity.clone(), nodes.clone(), region, read_timeout));
    thread.transpose().context("cannot send analytics")
}

/// Spawns background tasks: secret rotation, certificate reload, stability marking, cache retry, token eviction and
/// readiness notification.
fn spawn_background_tasks(
    config: &Config,
    running: &mut RunningPlanes,
    local: &Arc<Local>,
    secret_changes: watch::Receiver<()>,
    tasks: &Tasks,
) {
    tasks.spawn(
        "secrets",
        recompile_on_change(Arc::clone(local), secret_changes),
    );
    if let Some(certificates) = running.certificates.take() {
        tasks.spawn(
            "certificates",
            certificates.watch_files(Arc::clone(&local.state)),
        );
    }
    if !config.stable_after.is_zero() {
        let mark_stable = mark_stable::run(Arc::clone(local), config.stable_after);
        tasks.spawn("probation", mark_stable);
    }
    if local.activation.has_quarantine() {
        let retry = sync_client::retry_quarantined(Arc::clone(local), config.stable_after);
        tasks.spawn("quarantine retry", retry);
    }
    let budgets = local.activation.data_planes().budgets.clone();
    tasks.spawn("budgets", shedding::monitor(budgets, local.state.clone()));
    let (planes, window) = (local.activation.data_planes(), &local.state.traffic);
    let samples = metric_samples::run(planes.clone(), window.clone(), config.analytics.is_some());
    tasks.spawn("metric samples", samples);
    tasks.spawn("port retry", sync_client::retry_ports(Arc::clone(local)));
    tasks.spawn("cache retry", cache_retry::run(Arc::clone(local)));
    tasks.spawn("token eviction", async {
        loop {
            sleep(TOKEN_EVICTION_INTERVAL).await;
            jwt::evict_expired_tokens(clock::now_ms());
        }
    });
    tasks.spawn("readiness", notify_ready(Arc::clone(&local.state)));
}

/// Notifies the service manager when this edge has a configuration, which may have to come from the control plane first.
async fn notify_ready(state: Arc<NodeState>) {
    let mut ready = pin!(async {
        while !state.is_ready() {
            sleep(READY_POLL_INTERVAL).await;
        }
    });
    if timeout(STARTUP_TIMEOUT, &mut ready).await.is_err() {
        service_manager::ready("waiting for a configuration");
        ready.await;
    }
    service_manager::ready("serving clients");
}

/// Returns the sync sources that this edge may follow.
fn sources(config: &Config, member: &Membership) -> Sources {
    let (nodes, start) = (member.control(), rand::random_range(0..usize::MAX));
    Sources::new(&nodes, &config.control.via, &config.identity.region, start)
}

/// Relay listener for downstream edges.
struct RelayPort {
    listener: TcpListener,
    address: SocketAddr,
    relay: Arc<Relay>,
    reports: Reports,
}

impl RelayPort {
    /// Splits into the parts for the sync client and for the relay server.
    fn split(self) -> ((Arc<Relay>, Reports), (Arc<Relay>, TcpListener)) {
        let relay = Arc::clone(&self.relay);
        ((relay, self.reports), (self.relay, self.listener))
    }
}

/// Binds the relay port, if configured, and seeds the relay from the cache.
fn relay_port(
    config: &Config,
    runtime: &Runtime,
    boot: &CachedState,
    drain: CancellationToken,
) -> anyhow::Result<Option<RelayPort>> {
    let Some(address) = config.listen.relay else {
        return Ok(None);
    };
    let _entered = runtime.enter();
    let listener = relay::bind(address)
        .with_context(|| format!("cannot listen on {address} for relayed edges"))?;
    let (relay, reports) = Relay::new(drain);
    if let Some((_, chain)) = &boot.trust {
        relay.version_cache.set_keysets(chain);
    }
    // A view older than the last active one is useless to downstream edges.
    if let (true, Some(held), Some(signed)) = (boot.is_servable, &boot.view, &boot.signed) {
        relay.publish(held, signed);
    }
    Ok(Some(RelayPort {
        address: listener.local_addr()?,
        listener,
        relay,
        reports,
    }))
}

/// Waits for the stop signal or the need to restart, reports not ready, and keeps serving for the drain delay.
async fn serve_until(
    stop: impl Future<Output = ()>,
    local: &Local,
    config: &Config,
    is_stopping: &AtomicBool,
) -> anyhow::Result<()> {
    let stopped = local.state.needs_restart.run_until_cancelled(stop).await;
    let delay = config.drain_delay;
    tracing::info!(?delay, "stopping");
    let rest = config
        .drain_timeout
        .saturating_add(4 * STOP_TIMEOUT + DISCONNECT_TIMEOUT);
    service_manager::stopping(delay.saturating_add(rest));
    is_stopping.store(true, Ordering::Relaxed);
    local.state.stopping.cancel();
    // From here on, a crash is not blamed on the configuration.
    local.store(Part::Probation, Cache::stop);
    sleep(delay).await;
    Ok(stopped.ok_or(RestartRequired)?)
}

/// Waits until the node knows that this edge stops. A rollout takes an edge that just disappears for crashed.
async fn disconnect(state: &NodeState) {
    state.drained.cancel();
    let deadline = Instant::now() + DISCONNECT_TIMEOUT;
    while state.is_connected() && Instant::now() < deadline {
        sleep(DISCONNECT_POLL_INTERVAL).await;
    }
}

/// Drains in-flight exchanges, sends their analytics, and then stops all other tasks.
fn stop_all(
    running: RunningPlanes,
    analytics: Option<AnalyticsThread>,
    local: &Local,
    tasks: &Tasks,
    runtime: Runtime,
) {
    let in_time = running.drain();
    if let Some(counters) = &local.counters {
        runtime.block_on(counters.return_allowances());
    }
    runtime.block_on(disconnect(&local.state));
    if let Some(analytics) = analytics {
        analytics.finish();
    }
    runtime.block_on(tasks.stop(STOP_TIMEOUT));
    runtime.shutdown_timeout(STOP_TIMEOUT);
    if !in_time {
        tracing::warn!("exchanges in flight did not finish within the drain timeout");
    }
}

/// Opens the GeoIP database, if there is one, and follows its file.
fn geolocator(
    config: &Config,
    runtime: &Runtime,
    tasks: &Tasks,
) -> anyhow::Result<Option<Arc<dyn tidegate_policy::Geolocator>>> {
    let Some(path) = &config.geoip_database else {
        return Ok(None);
    };
    let database = GeoipDatabase::open(path)
        .with_context(|| format!("cannot use --geoip-database {}", path.display()))?;
    let _entered = runtime.enter();
    tasks.spawn("GeoIP database", Arc::clone(&database).watch());
    Ok(Some(database))
}

/// Returns the services that all workers share, so that client limits apply across them.
fn services(
    config: &Config,
    planes: &DataPlanes,
    rate_limiting: &RateLimiting,
    exporter: Option<&Exporter>,
    analytics: Option<&Analytics>,
) -> ServiceSettings {
    ServiceSettings {
        limiter: Arc::clone(&rate_limiting.limiter),
        tracer: exporter.and_then(Exporter::tracer),
        analytics: analytics.map(Analytics::collector),
        ..wiring::service_settings(config, &planes.budgets)
    }
}

/// Registers all metrics, for the technical port and for the collector.
fn registry(
    state: &Arc<NodeState>,
    activation: &Activation,
    counters: Option<Arc<SharedCounters>>,
    exporter: Option<&Exporter>,
    analytics: Option<&Analytics>,
) -> Arc<Registry> {
    let mut registry = technical::registry(Arc::clone(state), activation.data_planes(), counters);
    let store = Arc::clone(&activation.secrets().store);
    registry.register_collector(Box::new(SecretMetrics(store)));
    registry.register_collector(Box::new(LogMetrics));
    let budgets = activation.data_planes().budgets.clone();
    registry.register_collector(Box::new(BudgetMetrics(budgets)));
    if let Some(analytics) = analytics {
        registry.register_collector(Box::new(analytics.metrics()));
    }
    let Some(exporter) = exporter else {
        return Arc::new(registry);
    };
    registry.register_collector(Box::new(
        exporter.metrics(names::EDGE_OTLP_EXPORTED, names::EDGE_OTLP_DROPPED),
    ));
    let registry = Arc::new(registry);
    let exported = Arc::clone(&registry);
    exporter.export_metrics(move || Some(Arc::clone(&exported)));
    registry
}

/// Builds the context of the technical API.
fn technical_context(
    config: &Config,
    member: &Membership,
    edge_id: &str,
    state: &Arc<NodeState>,
    planes: DataPlanes,
    registry: Arc<Registry>,
) -> technical::TechnicalContext {
    technical::TechnicalContext {
        edge_id: edge_id.to_owned(),
        region: config.identity.region.clone(),
        environment: member.environment().to_owned(),
        tags: config.identity.tags.clone(),
        state: Arc::clone(state),
        registry,
        planes,
    }
}

/// Opens the stored membership, or creates one from the join bundle.
fn membership(config: &Config, edge_id: &str, runtime: &Runtime) -> anyhow::Result<Membership> {
    let mut member = Membership::load(&config.data_dir, config.control.join.as_ref(), edge_id)?;
    if !config.control.urls.is_empty() {
        member.set_control(config.control.urls.clone());
    }
    if member.stored.has_joined() {
        runtime.block_on(sync_client::check_membership(&mut member));
    }
    Ok(member)
}

/// Returns the settings with the region overridden by the token's, if it has one.
fn with_token_region(config: &Config, member: &Membership) -> Config {
    let mut config = config.clone();
    if !member.region().is_empty() {
        member.region().clone_into(&mut config.identity.region);
    }
    config
}

/// Starts crash tracking: from here on a configuration may crash the process.
fn begin_probation(config: &Config, mut cache: Cache, state: &NodeState) -> Cache {
    if config.stable_after.is_zero() {
        return cache;
    }
    if let Err(error) = cache.begin() {
        state.raise(&Alarm::new(AlarmCode::Cache, error.to_string()));
    }
    state.set_stable_revision(cache.stable_revision());
    cache
}

fn control_runtime() -> io::Result<Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(CONTROL_THREADS)
        .max_blocking_threads(BLOCKING_THREADS)
        .thread_name("control")
        .enable_all()
        .build()
}

/// Compiles and activates the cached view, if it is servable.
fn activate_cached(
    boot: &CachedState,
    activation: &Activation,
    state: &NodeState,
    cache: &mut CacheWriter,
) -> Vec<edge::ObjectRejection> {
    let Some(view) = boot.view.as_ref().filter(|_| boot.is_servable) else {
        return Vec::new();
    };
    let mut store_candidates = || {
        if let Err(error) = cache.store_candidates(activation.candidates(view)) {
            state.raise(&Alarm::new(AlarmCode::Cache, error.to_string()));
            state.set_cache_stale(true);
        }
    };
    store_candidates();
    if !boot.last_known_good.is_empty() {
        activation.restore(view, &boot.last_known_good, state);
    }
    let rejections = activation.prepare(view, Trigger::Start);
    store_candidates();
    activation.activate(view, state);
    rejections
}

fn session(
    config: &Config,
    member: &Membership,
    endpoints: &Endpoints,
    boot: CachedState,
    rejections: Vec<edge::ObjectRejection>,
) -> EdgeSession {
    let boot_id = uuid::Uuid::new_v4();
    let selector = &config.identity.selector;
    let info = EdgeInfo {
        edge_id: endpoints.id.clone(),
        boot_id: boot_id.to_string(),
        version: tidegate_version::VERSION.to_owned(),
        region: config.identity.region.clone(),
        environment: member.environment().to_owned(),
        tags: selector.clone().untagged_only(false).to_list(),
        untagged_only: selector.is_untagged_only(),
        addresses: endpoints.by_name(),
        trusts_all_clients: config.forwarding.trusts_all(),
        lacks_geoip_database: config.geoip_database.is_none(),
        shares_counters: Some(matches!(config.counters.store, CounterStore::ControlPlane)),
        servers: config.listen.servers(),
        unsafe_settings: config.unsafe_settings(),
        tenant: config.identity.tenant.clone().unwrap_or_default(),
    };
    let boot = edge::StartupState {
        info,
        pin: member.pin(),
        trust: boot.trust,
        held: boot.view,
        is_active: boot.is_servable,
        rejections,
        min_revisions: boot.min_revisions,
        seed: boot_id.as_u64_pair().0,
    };
    EdgeSession::new(boot, 0)
}

fn node_info(config: &Config, edge_id: &str) -> anyhow::Result<NodeInfo> {
    let identity = &config.identity;
    Ok(NodeInfo {
        id: edge_id.to_owned(),
        tags: TagSelector::parse_setting(&identity.tags)?,
        tenant: identity.tenant.clone(),
        region: Some(identity.region.clone()).filter(|region| !region.is_empty()),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        system_proxy: config.outbound.system_proxy.clone(),
        token_rule: config.token_rule.clone(),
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
