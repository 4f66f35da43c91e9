//! Endpoints of one discovered group, swapped atomically on each change.

use std::{
    collections::HashSet,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use ahash::RandomState;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tidegate_expression::Scope;
use tidegate_model::api::{DiscoveryConfiguration, Service};
use tokio::sync::SetOnce;

use super::{
    EndpointFactory, INSTANCES_MAX, Instance, Source, instance::PRIORITY_LAST, source,
    status::DiscoveryReport,
};
use crate::{
    balance::Algorithm,
    endpoint::{BalancedEndpoint, BuildError, Member, Tiers},
    token_rule::TokenRule,
};

/// Longest name of an endpoint in bytes: names become labels of metrics.
const NAME_BYTES_MAX: usize = 256;

/// Status of a group's discovery source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiscoveryStatus {
    /// The source has not responded yet.
    Waiting,
    /// The last query succeeded.
    Current,
    /// The last query failed; the previous endpoints stay in use.
    Stale,
}

impl DiscoveryStatus {
    /// Returns the name shown to operators.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "WAITING",
            Self::Current => "CURRENT",
            Self::Stale => "STALE",
        }
    }
}

/// The static endpoints of a group, and the settings for adding discovered ones.
#[derive(Debug)]
pub struct GroupSpec<E> {
    /// How they are balanced.
    pub algorithm: Algorithm,
    /// Makes random cycles differ between edges.
    pub seed: u64,
    /// The edge's tenant.
    pub tenant: Option<String>,
    /// Where the edge lets discovery send a token file.
    pub token_rule: TokenRule,
    /// Endpoints of the definition.
    pub primaries: Vec<Member<E>>,
    /// Endpoints used while no primary is available.
    pub secondaries: Vec<Member<E>>,
}

/// A group whose endpoints are discovered. One task publishes, all workers read.
#[derive(Debug)]
pub struct Discovery<B: EndpointFactory> {
    configuration: DiscoveryConfiguration,
    source: Source,
    factory: B,
    spec: GroupSpec<B::Endpoint>,
    active: ArcSwap<ActiveEndpoints<B::Endpoint>>,
    progress: Mutex<SourceHealth>,
    responses: AtomicU64,
    failures: AtomicU64,
    warmed: SetOnce<()>,
    is_stopped: AtomicBool,
}

/// The current endpoints, as requests see them.
#[derive(Debug)]
pub struct ActiveEndpoints<E> {
    /// All endpoints of the group.
    pub tiers: Tiers<E>,
    found: Box<[DiscoveredEndpoint<E>]>,
}

#[derive(Debug)]
struct DiscoveredEndpoint<E> {
    instance: Instance,
    endpoint: Arc<E>,
}

#[derive(Debug, Clone)]
struct SourceHealth {
    status: DiscoveryStatus,
    /// Error of the last query; empty if it succeeded.
    cause: String,
}

/// The changes of one update.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Change {
    /// Endpoints that are new.
    pub added: usize,
    /// Endpoints that are gone.
    pub removed: usize,
    /// Whether anything else is different, such as a weight.
    pub is_changed: bool,
    /// Instances that are invalid or over the limit.
    pub omitted: usize,
}

impl<B: EndpointFactory> Discovery<B> {
    /// Compiles the discovery `service` at `service_path`. If `previous` has the same source, its
    /// endpoints are carried over, so that a new definition need not wait for the first query.
    ///
    /// # Errors
    /// The configuration cannot be used on this edge.
    pub fn compile(
        service: &Service,
        service_path: &str,
        scope: &dyn Scope,
        factory: impl FnOnce(&DiscoveryConfiguration) -> Result<B, BuildError>,
        spec: GroupSpec<B::Endpoint>,
        previous: Option<&Self>,
    ) -> Result<Self, BuildError> {
        let configuration = source::evaluate(service, service_path, scope)?;
        Self::new(configuration, service_path, factory, spec, previous)
    }

    /// As [`Discovery::compile`], but takes all text of `configuration` literally.
    ///
    /// # Errors
    /// The configuration cannot be used on this edge.
    pub fn new(
        configuration: DiscoveryConfiguration,
        service_path: &str,
        factory: impl FnOnce(&DiscoveryConfiguration) -> Result<B, BuildError>,
        spec: GroupSpec<B::Endpoint>,
        previous: Option<&Self>,
    ) -> Result<Self, BuildError> {
        let source = source::compile(&configuration.source, service_path, &spec.token_rule)?;
        let factory = factory(&configuration)?;
        let previous =
            previous.filter(|previous| previous.configuration.source == configuration.source);
        let count = |counter: fn(&Self) -> &AtomicU64| {
            let count = previous.map(|previous| counter(previous).load(Ordering::Acquire));
            AtomicU64::new(count.unwrap_or(0))
        };
        let discovery = Self {
            active: ArcSwap::from_pointee(ActiveEndpoints {
                tiers: spec.tiers(&[]),
                found: Box::default(),
            }),
            progress: Mutex::new(SourceHealth {
                status: DiscoveryStatus::Waiting,
                cause: String::new(),
            }),
            responses: count(|discovery| &discovery.responses),
            failures: count(|discovery| &discovery.failures),
            warmed: SetOnce::new(),
            is_stopped: AtomicBool::new(false),
            configuration,
            source,
            factory,
            spec,
        };
        if let Some(previous) = previous {
            let existing = previous.active.load();
            let instances = existing.found.iter().map(|found| found.instance.clone());
            discovery.replace(instances.collect());
            for DiscoveredEndpoint { instance, endpoint } in &discovery.active.load().found {
                let mut existing = existing.found.iter();
                if let Some(before) =
                    existing.find(|existing| existing.instance.is_same_endpoint(instance))
                {
                    endpoint.inherit_health(&before.endpoint);
                }
            }
        }
        if discovery.is_loaded() || discovery.failures.load(Ordering::Relaxed) > 0 {
            discovery.end_warming();
        }
        Ok(discovery)
    }

    fn end_warming(&self) {
        // Only the first call has an effect.
        let _ = self.warmed.set(());
    }

    /// Whether its task has stopped, so that its endpoints may be out of date.
    pub fn is_stopped(&self) -> bool {
        self.is_stopped.load(Ordering::Relaxed)
    }

    /// Returns the current endpoints.
    pub fn active(&self) -> arc_swap::Guard<Arc<ActiveEndpoints<B::Endpoint>>> {
        self.active.load()
    }

    fn replace(&self, mut instances: Vec<Instance>) -> Change {
        let spec = &self.spec;
        instances.retain(|instance| spec.serves(instance.tenant.as_deref()));
        instances.sort();
        instances.dedup_by(|one, other| one.id == other.id);
        let before = self.active.load();
        let mut change = Change {
            omitted: instances.len().saturating_sub(INSTANCES_MAX),
            ..Change::default()
        };
        if change.omitted > 0 {
            // Primary endpoints are omitted last.
            instances.sort_by_key(|instance| instance.priority);
        }
        instances.truncate(INSTANCES_MAX);
        let defined = spec.primaries.iter().chain(&spec.secondaries);
        let defined = defined.map(|(endpoint, _)| endpoint.name().into());
        let mut names: HashSet<Box<str>, RandomState> = defined.collect();
        let mut found = Vec::with_capacity(instances.len());
        for instance in instances {
            let existing = before.found.iter();
            let existing = existing
                .clone()
                .find(|existing| existing.instance.is_same_endpoint(&instance));
            let endpoint = match existing {
                Some(existing) if !names.contains(existing.endpoint.name()) => {
                    Arc::clone(&existing.endpoint)
                }
                Some(_) | None => {
                    let name = unique_name(&instance, &names);
                    match self.factory.endpoint(&instance, name) {
                        Ok(endpoint) => {
                            change.added += 1;
                            Arc::new(endpoint)
                        }
                        Err(_unusable) => {
                            change.omitted += 1;
                            continue;
                        }
                    }
                }
            };
            names.insert(endpoint.name().into());
            found.push(DiscoveredEndpoint { instance, endpoint });
        }
        let kept = found.len() - change.added;
        change.removed = before.found.len() - kept;
        let instances = before.found.iter().map(|found| &found.instance);
        change.is_changed = !instances.eq(found.iter().map(|found| &found.instance));
        if change.is_changed {
            self.active.store(Arc::new(ActiveEndpoints {
                tiers: spec.tiers(&found),
                found: found.into(),
            }));
        }
        change
    }

    /// Replaces the discovered endpoints and marks the group as current. Only one task may call this.
    pub fn publish(&self, instances: Vec<Instance>) -> Change {
        let change = self.replace(instances);
        self.is_stopped.store(false, Ordering::Relaxed);
        self.responses.fetch_add(1, Ordering::Release);
        *self.progress.lock() = SourceHealth {
            status: DiscoveryStatus::Current,
            cause: String::new(),
        };
        self.end_warming();
        change
    }
}

impl<E: BalancedEndpoint> ActiveEndpoints<E> {
    /// Returns the discovered endpoint called `name`.
    pub fn find(&self, name: &str) -> Option<&Arc<E>> {
        let mut endpoints = self.found.iter().map(|found| &found.endpoint);
        endpoints.find(|endpoint| endpoint.name() == name)
    }
}

/// Protocol-independent interface of a discovered group, for its task and for reports.
pub(crate) trait DiscoveryHandle: Send + Sync {
    /// Returns the source to query.
    fn source(&self) -> &Source;

    /// Whether the source has responded, or the definition has primary endpoints.
    fn is_loaded(&self) -> bool;

    /// Is set once clients need not wait: the group is loaded, or its first query has failed.
    fn warmed(&self) -> &SetOnce<()>;

    /// Replaces the discovered endpoints. Call it from one task only.
    fn publish(&self, instances: Vec<Instance>) -> Change;

    /// Records a failed query; the endpoints stay.
    fn record_failure(&self, cause: String);

    /// Records that its task has stopped.
    fn record_stop(&self);

    /// Returns the report for the group called `group`.
    fn report(&self, api: String, group: String) -> DiscoveryReport;
}

impl<B: EndpointFactory> DiscoveryHandle for Discovery<B> {
    fn source(&self) -> &Source {
        &self.source
    }

    fn is_loaded(&self) -> bool {
        !self.spec.primaries.is_empty() || self.responses.load(Ordering::Acquire) > 0
    }

    fn warmed(&self) -> &SetOnce<()> {
        &self.warmed
    }

    fn publish(&self, instances: Vec<Instance>) -> Change {
        Self::publish(self, instances)
    }

    fn record_stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    fn record_failure(&self, cause: String) {
        self.failures.fetch_add(1, Ordering::Relaxed);
        let mut progress = self.progress.lock();
        if progress.status == DiscoveryStatus::Current {
            progress.status = DiscoveryStatus::Stale;
        }
        progress.cause = cause;
        self.end_warming();
    }

    fn report(&self, api: String, group: String) -> DiscoveryReport {
        let SourceHealth { status, cause } = self.progress.lock().clone();
        let active = self.active();
        let found = active.found.iter();
        let instances = found.map(|found| found.instance.report(found.endpoint.name()));
        DiscoveryReport {
            api,
            group,
            source: self.source.kind(),
            status,
            cause,
            responses: self.responses.load(Ordering::Relaxed),
            failures: self.failures.load(Ordering::Relaxed),
            instances: instances.collect(),
        }
    }
}

impl<E: BalancedEndpoint> GroupSpec<E> {
    fn serves(&self, tenant: Option<&str>) -> bool {
        match (&self.tenant, tenant) {
            (Some(own), Some(tenant)) => own == tenant,
            (None, _) | (_, None) => true,
        }
    }

    fn tiers(&self, found: &[DiscoveredEndpoint<E>]) -> Tiers<E> {
        let copy = |members: &[Member<E>]| -> Vec<Member<E>> {
            let members = members.iter();
            members
                .map(|(endpoint, weight)| (Arc::clone(endpoint), *weight))
                .collect()
        };
        let (mut primaries, mut secondaries) = (copy(&self.primaries), copy(&self.secondaries));
        let mut last = Vec::new();
        for DiscoveredEndpoint { instance, endpoint } in found {
            let list = match instance.priority {
                0 => &mut primaries,
                PRIORITY_LAST => &mut last,
                _ => &mut secondaries,
            };
            list.push((Arc::clone(endpoint), instance.weight.max(1)));
        }
        Tiers::new(self.algorithm, &primaries, &secondaries, self.seed)
            .with_last_resort(&last, self.seed)
    }
}

/// Derives a unique endpoint name from the instance's ID. Colons are replaced, since they terminate
/// names in routes.
fn unique_name(instance: &Instance, taken: &HashSet<Box<str>, RandomState>) -> Box<str> {
    let is_allowed = |c: char| !c.is_control() && c != ':' && c != '/';
    let id = instance.id.chars();
    let mut name: String = id.map(|c| if is_allowed(c) { c } else { '-' }).collect();
    let mut end = name.len().min(NAME_BYTES_MAX);
    while !name.is_char_boundary(end) {
        end -= 1;
    }
    name.truncate(end);
    if !name.is_empty() && !taken.contains(name.as_str()) {
        return name.into();
    }
    let mut number = 2_u32;
    loop {
        let numbered = format!("{name}-{number}");
        if !taken.contains(numbered.as_str()) {
            return numbered.into();
        }
        number += 1;
    }
}
