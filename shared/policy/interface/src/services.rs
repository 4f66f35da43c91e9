//! The services that policies may use besides the exchange.

use std::{collections::BTreeMap, fmt, rc::Rc, sync::Arc, time::Duration};

use tidegate_expression::TimeAndRandom;

use crate::{
    budget::{ApiShares, Budgets, Resource, Shed},
    chain::StepTracer,
    compute::{Compute, Job, Overloaded, SlowLane},
    future::BoxFuture,
    geolocation::Geolocator,
    last_documents::LastDocuments,
    limiter::{Limiter, LocalLimiter},
    outages::{Outage, OutageReport, Outages},
    outbound::{CallError, HttpClient, NameResolver, OutboundCall},
    script_process::ScriptProcesses,
};

/// Capabilities available to policies. Each worker has its own; simulations substitute theirs.
#[derive(Clone, Debug)]
pub struct Services {
    /// Time and randomness.
    pub time_and_random: Arc<dyn TimeAndRandom>,
    /// Calls to other systems over HTTP.
    pub http: Rc<dyn HttpClient>,
    /// DNS resolver.
    pub names: Rc<dyn NameResolver>,
    /// Timers and background tasks.
    pub tasks: Rc<dyn Tasks>,
    /// Threads for long work; see [`Services::compute`].
    pub compute: Arc<dyn Compute>,
    /// Threads for scripts, so that these do not delay other long work; see [`Services::run_script`].
    pub scripts: Arc<dyn Compute>,
    /// Threads for scripts that have recently run for long, so that these do not delay other scripts.
    pub slow_scripts: Arc<dyn Compute>,
    /// Where those threads send their runs. Without it, as in tests, scripts run in this process and cannot always be stopped.
    pub script_processes: Option<Arc<dyn ScriptProcesses>>,
    /// Runs steps that wait and whose expressions take long. Without it, as in a slow lane itself, they block the thread.
    pub slow_lane: Option<Rc<dyn SlowLane>>,
    /// Runs the steps of a request that is traced. Such a request has services of its own.
    pub step_tracer: Option<Rc<dyn StepTracer>>,
    /// Counters of rate limits and quotas, shared by the workers of a node.
    pub limiter: Arc<dyn Limiter>,
    /// The documents that policies have fetched last, shared by the workers of a node.
    pub last_documents: Arc<LastDocuments>,
    /// What APIs cannot use, shared by the workers of a node; see [`Services::report_outage`].
    pub outages: Arc<Outages>,
    /// Locates addresses, if the node has a database for that.
    pub geolocator: Option<Arc<dyn Geolocator>>,
    /// Settings of the node that policies read, such as `policy.jwt.issuer.<issuer>.<kid>`.
    pub settings: Arc<BTreeMap<String, String>>,
    /// The totals of what all APIs share.
    pub budgets: Budgets,
    /// The shares that the use of these services counts against; see [`Services::for_api`].
    pub shares: ApiShares,
}

impl Services {
    /// Services without access to anything outside: calls are rejected, timers fire at once, limits
    /// are counted here, and long work blocks the caller.
    #[must_use]
    pub fn isolated(time_and_random: Arc<dyn TimeAndRandom>) -> Self {
        let budgets = Budgets::default();
        Self {
            shares: budgets.unassigned(),
            budgets,
            time_and_random,
            http: Rc::new(Isolated),
            names: Rc::new(Isolated),
            tasks: Rc::new(Isolated),
            compute: Arc::new(Isolated),
            scripts: Arc::new(Isolated),
            slow_scripts: Arc::new(Isolated),
            script_processes: None,
            slow_lane: None,
            step_tracer: None,
            limiter: Arc::new(LocalLimiter::default()),
            last_documents: Arc::default(),
            outages: Arc::default(),
            geolocator: None,
            settings: Arc::default(),
        }
    }

    /// Returns these services for the API with this ID, so that their use counts against its shares. Call it before
    /// wrapping a service, and keep the result.
    #[must_use]
    pub fn for_api(&self, api: &str) -> Self {
        let shares = self.budgets.of(api);
        Self {
            http: self
                .http
                .for_api(&shares)
                .unwrap_or_else(|| Rc::clone(&self.http)),
            names: self
                .names
                .for_api(&shares)
                .unwrap_or_else(|| Rc::clone(&self.names)),
            shares,
            ..self.clone()
        }
    }

    /// Shows `message` in the health of the API, until the result is dropped.
    pub fn report_outage(&self, message: String) -> Outage {
        let api = Arc::clone(self.shares.api());
        self.outages.begin(OutageReport { api, message })
    }

    /// Runs `task` in the background.
    ///
    /// # Errors
    /// The API has too many background tasks. The loss is counted.
    pub fn spawn(&self, task: impl Future<Output = ()> + 'static) -> Result<(), Shed> {
        let permit = self.shares.acquire(Resource::BackgroundTasks, 1)?;
        let spawned = self.tasks.spawn(Box::pin(async move {
            task.await;
            drop(permit);
        }));
        spawned.map_err(|Overloaded| self.shares.shed(Resource::BackgroundTasks))
    }
}

/// Timers and background tasks.
pub trait Tasks: fmt::Debug {
    /// Becomes ready after `duration`.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()>;

    /// Runs `task` in the background. Policies call [`Services::spawn`], which bounds the number of tasks.
    ///
    /// # Errors
    /// These services run no background tasks.
    fn spawn(&self, task: BoxFuture<'static, ()>) -> Result<(), Overloaded>;
}

#[derive(Debug)]
struct Isolated;

impl Compute for Isolated {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        job();
        Ok(())
    }
}

impl HttpClient for Isolated {
    fn send(
        &self,
        _call: OutboundCall,
    ) -> BoxFuture<'_, Result<http::Response<bytes::Bytes>, CallError>> {
        Box::pin(std::future::ready(Err(CallError::Refused(
            "there is no network".to_owned(),
        ))))
    }
}

impl NameResolver for Isolated {
    fn resolve<'a>(
        &'a self,
        _host: &'a str,
    ) -> BoxFuture<'a, Result<Vec<std::net::IpAddr>, CallError>> {
        Box::pin(std::future::ready(Err(CallError::Refused(
            "there is no network".to_owned(),
        ))))
    }
}

impl Tasks for Isolated {
    fn sleep(&self, _duration: Duration) -> BoxFuture<'static, ()> {
        Box::pin(std::future::ready(()))
    }

    fn spawn(&self, _task: BoxFuture<'static, ()>) -> Result<(), Overloaded> {
        Err(Overloaded)
    }
}
