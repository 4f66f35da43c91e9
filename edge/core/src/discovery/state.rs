//! The endpoints of one discovered group, swapped whole when others are found.

use std::{
    collections::HashSet,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use ahash::RandomState;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tidegate_expression::Scope;
use tidegate_model::api::{DiscoveryConfiguration, Service};

use super::{
    Blueprint, INSTANCES_MAX, Instance, Source, provider::DiscoveryError, report::DiscoveryReport,
    source,
};
use crate::{
    balance::Algorithm,
    endpoint::{Balanced, BuildError, Member, Tiers},
};

/// Longest name of an endpoint in bytes: names become labels of metrics.
const NAME_BYTES_MAX: usize = 256;

/// How well a group is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiscoveryStatus {
    /// Its source has not answered yet.
    Waiting,
    /// Its source answered last time.
    Current,
    /// Its source failed last time; what was known before stays.
    Stale,
}

impl DiscoveryStatus {
    /// As people read it.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Waiting => "WAITING",
            Self::Current => "CURRENT",
            Self::Stale => "STALE",
        }
    }
}

/// The endpoints of a group that are in its definition, and how those that are found join them.
#[derive(Debug)]
pub struct GroupPlan<E> {
    /// How they are balanced.
    pub algorithm: Algorithm,
    /// Makes random cycles differ between edges.
    pub seed: u64,
    /// The edge's tenant.
    pub tenant: Option<String>,
    /// Endpoints of the definition.
    pub primaries: Vec<Member<E>>,
    /// Those that answer while no primary one does.
    pub secondaries: Vec<Member<E>>,
}

/// A group whose endpoints are found. One task publishes, all workers read.
#[derive(Debug)]
pub struct Discovery<B: Blueprint> {
    configuration: DiscoveryConfiguration,
    source: Source,
    blueprint: B,
    plan: GroupPlan<B::Endpoint>,
    active: ArcSwap<Active<B::Endpoint>>,
    progress: Mutex<Progress>,
    answers: AtomicU64,
    failures: AtomicU64,
}

/// What requests see.
#[derive(Debug)]
pub struct Active<E> {
    /// All endpoints of the group.
    pub tiers: Tiers<E>,
    found: Box<[Found<E>]>,
}

#[derive(Debug)]
struct Found<E> {
    instance: Instance,
    endpoint: Arc<E>,
}

#[derive(Debug, Clone)]
struct Progress {
    status: DiscoveryStatus,
    /// Why the source failed last; empty while it does not.
    cause: String,
}

/// What an answer changed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Change {
    /// Endpoints that are new.
    pub added: usize,
    /// Endpoints that are gone.
    pub removed: usize,
    /// Whether anything else is different, such as a weight.
    pub is_changed: bool,
    /// Instances that cannot be called or are too many.
    pub left_out: usize,
}

impl<B: Blueprint> Discovery<B> {
    /// Compiles the discovery `service` at `place`. What `previous` knew of the same source is known from
    /// the start, so that a new definition does not wait for an answer.
    ///
    /// # Errors
    /// What of the configuration cannot be used on this edge.
    pub fn compile(
        service: &Service,
        place: &str,
        scope: &dyn Scope,
        blueprint: impl FnOnce(&DiscoveryConfiguration) -> Result<B, BuildError>,
        plan: GroupPlan<B::Endpoint>,
        previous: Option<&Self>,
    ) -> Result<Self, BuildError> {
        let configuration = source::evaluate(service, place, scope)?;
        let source = source::compile(&configuration.source, place)?;
        let blueprint = blueprint(&configuration)?;
        let previous =
            previous.filter(|previous| previous.configuration.source == configuration.source);
        let count = |counter: fn(&Self) -> &AtomicU64| {
            let count = previous.map(|previous| counter(previous).load(Ordering::Relaxed));
            AtomicU64::new(count.unwrap_or(0))
        };
        let discovery = Self {
            active: ArcSwap::from_pointee(Active {
                tiers: plan.tiers(&[]),
                found: Box::default(),
            }),
            progress: Mutex::new(Progress {
                status: DiscoveryStatus::Waiting,
                cause: String::new(),
            }),
            answers: count(|discovery| &discovery.answers),
            failures: count(|discovery| &discovery.failures),
            configuration,
            source,
            blueprint,
            plan,
        };
        if let Some(previous) = previous {
            let known = previous.active.load();
            let instances = known.found.iter().map(|found| found.instance.clone());
            discovery.replace(instances.collect());
            for Found { instance, endpoint } in &discovery.active.load().found {
                let mut known = known.found.iter();
                if let Some(before) = known.find(|known| known.instance.is_same_endpoint(instance))
                {
                    endpoint.recall(&before.endpoint);
                }
            }
        }
        Ok(discovery)
    }

    /// What requests see now.
    pub fn active(&self) -> arc_swap::Guard<Arc<Active<B::Endpoint>>> {
        self.active.load()
    }

    fn replace(&self, mut instances: Vec<Instance>) -> Change {
        let plan = &self.plan;
        instances.retain(|instance| plan.serves(instance.tenant.as_deref()));
        instances.sort();
        instances.dedup_by(|one, other| one.id == other.id);
        let before = self.active.load();
        let mut change = Change {
            left_out: instances.len().saturating_sub(INSTANCES_MAX),
            ..Change::default()
        };
        instances.truncate(INSTANCES_MAX);
        let written = plan.primaries.iter().chain(&plan.secondaries);
        let written = written.map(|(endpoint, _)| endpoint.name().into());
        let mut names: HashSet<Box<str>, RandomState> = written.collect();
        let mut found = Vec::with_capacity(instances.len());
        for instance in instances {
            let known = before.found.iter();
            let known = known
                .clone()
                .find(|known| known.instance.is_same_endpoint(&instance));
            let endpoint = match known {
                Some(known) if !names.contains(known.endpoint.name()) => {
                    Arc::clone(&known.endpoint)
                }
                Some(_) | None => {
                    let name = free_name(&instance, &names);
                    match self.blueprint.endpoint(&instance, name) {
                        Ok(endpoint) => {
                            change.added += 1;
                            Arc::new(endpoint)
                        }
                        Err(_unusable) => {
                            change.left_out += 1;
                            continue;
                        }
                    }
                }
            };
            names.insert(endpoint.name().into());
            found.push(Found { instance, endpoint });
        }
        let kept = found.len() - change.added;
        change.removed = before.found.len() - kept;
        let instances = before.found.iter().map(|found| &found.instance);
        change.is_changed = !instances.eq(found.iter().map(|found| &found.instance));
        if change.is_changed {
            self.active.store(Arc::new(Active {
                tiers: plan.tiers(&found),
                found: found.into(),
            }));
        }
        change
    }

    /// Replaces the discovered endpoints and marks the group as current. Only one task may call this.
    pub fn publish(&self, instances: Vec<Instance>) -> Change {
        let change = self.replace(instances);
        self.answers.fetch_add(1, Ordering::Relaxed);
        *self.progress.lock() = Progress {
            status: DiscoveryStatus::Current,
            cause: String::new(),
        };
        change
    }
}

impl<E: Balanced> Active<E> {
    /// The found endpoint called `name`.
    pub fn find(&self, name: &str) -> Option<&Arc<E>> {
        let mut endpoints = self.found.iter().map(|found| &found.endpoint);
        endpoints.find(|endpoint| endpoint.name() == name)
    }
}

/// A group that one task follows and people look at, whatever its protocol is.
pub(crate) trait Followed: Send + Sync {
    /// Where to ask.
    fn source(&self) -> &Source;

    /// Puts the endpoints that were found in the place of those before. Call it from one task only.
    fn publish(&self, instances: Vec<Instance>) -> Change;

    /// Notes that the source failed; the endpoints stay.
    fn failed(&self, cause: String);

    /// What is known of the group called `group`.
    fn report(&self, api: String, group: String) -> DiscoveryReport;
}

impl<B: Blueprint> Followed for Discovery<B> {
    fn source(&self) -> &Source {
        &self.source
    }

    fn publish(&self, instances: Vec<Instance>) -> Change {
        Self::publish(self, instances)
    }

    fn failed(&self, cause: String) {
        self.failures.fetch_add(1, Ordering::Relaxed);
        let mut progress = self.progress.lock();
        if progress.status == DiscoveryStatus::Current {
            progress.status = DiscoveryStatus::Stale;
        }
        progress.cause = cause;
    }

    fn report(&self, api: String, group: String) -> DiscoveryReport {
        let Progress { status, cause } = self.progress.lock().clone();
        let active = self.active();
        let found = active.found.iter();
        let instances = found.map(|found| found.instance.report(found.endpoint.name()));
        DiscoveryReport {
            api,
            group,
            source: self.source.kind(),
            status,
            cause,
            answers: self.answers.load(Ordering::Relaxed),
            failures: self.failures.load(Ordering::Relaxed),
            instances: instances.collect(),
        }
    }
}

impl<E> GroupPlan<E> {
    fn serves(&self, tenant: Option<&str>) -> bool {
        match (&self.tenant, tenant) {
            (Some(own), Some(tenant)) => own == tenant,
            (None, _) | (_, None) => true,
        }
    }

    fn tiers(&self, found: &[Found<E>]) -> Tiers<E> {
        let copy = |members: &[Member<E>]| -> Vec<Member<E>> {
            let members = members.iter();
            members
                .map(|(endpoint, weight)| (Arc::clone(endpoint), *weight))
                .collect()
        };
        let (mut primaries, mut secondaries) = (copy(&self.primaries), copy(&self.secondaries));
        for Found { instance, endpoint } in found {
            let list = if instance.priority == 0 {
                &mut primaries
            } else {
                &mut secondaries
            };
            list.push((Arc::clone(endpoint), instance.weight.max(1)));
        }
        Tiers::new(self.algorithm, &primaries, &secondaries, self.seed)
    }
}

/// The instance's id as a name: without colons, which end names, and like no other.
fn free_name(instance: &Instance, taken: &HashSet<Box<str>, RandomState>) -> Box<str> {
    let fits = |c: char| !c.is_control() && c != ':' && c != '/';
    let id = instance.id.chars();
    let mut name: String = id.map(|c| if fits(c) { c } else { '-' }).collect();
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

/// An error with what caused it.
pub(super) fn described(error: &DiscoveryError) -> String {
    let mut text = error.to_string();
    let mut cause = std::error::Error::source(error);
    while let Some(inner) = cause {
        text.push_str(": ");
        text.push_str(&inner.to_string());
        cause = inner.source();
    }
    text
}
