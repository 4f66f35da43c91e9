//! The cluster of each tenant in one version of a Kafka API, and what changes between two versions.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tidegate_model::{
    Api, Notice, NoticeCode, NoticeSeverity,
    api::{bootstrap_servers, is_same_kafka_cluster},
};

use crate::lint::Lint;

/// The most tenants, and the most groups of them, that a description names.
const NAMED_MAX: usize = 10;

/// The clusters of one version. The empty name stands for the edges without a tenant.
#[derive(Debug)]
pub struct KafkaClusters {
    clusters: Vec<Cluster>,
    /// Indexes in `clusters`.
    named: BTreeMap<String, usize>,
    others: Option<usize>,
}

#[derive(Debug)]
struct Cluster {
    endpoint: String,
    servers: String,
    /// What `servers` reads, if it has an expression.
    values: Option<Vec<Value>>,
}

/// What an expression in `bootstrapServers` reads.
#[derive(Debug)]
pub(crate) struct ServerInputs {
    pub(crate) values: Vec<Value>,
    /// Whether it reads something that changes without a deployment.
    pub(crate) is_dynamic: bool,
}

/// A change that gives, or may give, some tenants another cluster.
#[derive(Debug)]
pub struct ClusterSwitch {
    /// The first one also has every tenant that neither version names.
    groups: Vec<TenantGroup>,
}

/// Tenants that share a cluster both before and after a change, and must therefore switch together.
#[derive(Debug)]
struct TenantGroup {
    tenants: BTreeSet<String>,
    /// The names of the old and the new endpoint, if the cluster may change.
    change: Option<[String; 2]>,
    /// Whether a bootstrap server stays, so that only the brokers can tell if it does.
    keeps_server: bool,
}

/// Tenants with their cluster before and after a change.
struct TenantMove<'a> {
    from: Option<&'a Cluster>,
    to: Option<&'a Cluster>,
    tenants: BTreeSet<String>,
}

impl KafkaClusters {
    pub(crate) fn of(api: &Api, mut inputs_of: impl FnMut(&str) -> ServerInputs) -> Self {
        let endpoints = || api.kafka_endpoints().map(|kafka| kafka.endpoint);
        let clusters = endpoints().map(|endpoint| {
            let servers = endpoint.configuration.get("bootstrapServers");
            let servers = servers.and_then(Value::as_str).unwrap_or_default().trim();
            Cluster::new(&endpoint.name, servers, inputs_of(servers))
        });
        let tenants = endpoints()
            .flat_map(|endpoint| &endpoint.tenants)
            .map(|tenant| Some(tenant.as_str()));
        let named = tenants.chain([None]).filter_map(|tenant| {
            Some((
                tenant.unwrap_or_default().to_owned(),
                api.kafka_endpoint(tenant)?.index,
            ))
        });
        Self {
            clusters: clusters.collect(),
            named: named.collect(),
            others: endpoints().position(|endpoint| endpoint.tenants.is_empty()),
        }
    }

    /// `tenant` is `None` for one that no endpoint names.
    fn cluster(&self, tenant: Option<&str>) -> Option<&Cluster> {
        let index = tenant.and_then(|tenant| self.named.get(tenant).copied());
        self.clusters.get(index.or(self.others)?)
    }

    /// Returns the tenants that its endpoints name, and the empty name.
    pub fn tenants(&self) -> impl Iterator<Item = &str> {
        self.named.keys().map(String::as_str)
    }

    /// Whether a tenant loses a server that it has in `old`, which may be the last one of its cluster. `None` is a tenant
    /// that no endpoint names.
    #[must_use]
    pub fn moves_from(&self, old: &Self, tenant: Option<&str>) -> bool {
        let from = old.cluster(tenant);
        from.is_some_and(|from| {
            self.cluster(tenant)
                .is_none_or(|to| !to.has_servers_of(from))
        })
    }

    /// As [`Self::moves_from`], but the tenant keeps none of its servers.
    #[must_use]
    pub fn leaves(&self, old: &Self, tenant: Option<&str>) -> bool {
        let from = old.cluster(tenant);
        from.is_some() && !is_same(from, self.cluster(tenant))
    }

    /// Returns `None` unless a tenant has an endpoint in both versions, and their clusters may differ.
    #[must_use]
    pub fn switch_from(&self, old: &Self) -> Option<ClusterSwitch> {
        let mut found = vec![TenantMove {
            from: old.cluster(None),
            to: self.cluster(None),
            tenants: BTreeSet::new(),
        }];
        for tenant in old
            .named
            .keys()
            .chain(self.named.keys())
            .map(String::as_str)
        {
            let (from, to) = (old.cluster(Some(tenant)), self.cluster(Some(tenant)));
            match found.iter_mut().find(|group| {
                is_same(group.from, from)
                    && is_same(group.to, to)
                    && may_differ(group.from, group.to) == may_differ(from, to)
            }) {
                Some(group) => {
                    group.tenants.insert(tenant.to_owned());
                }
                None => found.push(TenantMove {
                    from,
                    to,
                    tenants: BTreeSet::from([tenant.to_owned()]),
                }),
            }
        }
        let groups: Vec<_> = found
            .into_iter()
            .map(|group| {
                let TenantMove { from, to, tenants } = group;
                let change = from.zip(to).filter(|_| may_differ(from, to));
                TenantGroup {
                    tenants,
                    keeps_server: is_same(from, to),
                    change: change.map(|(from, to)| [from.endpoint.clone(), to.endpoint.clone()]),
                }
            })
            .collect();
        let has_change = groups.iter().any(|group| group.change.is_some());
        has_change.then_some(ClusterSwitch { groups })
    }
}

/// Warns of each endpoint with a tenant that takes an earlier one that has no tenants.
pub(crate) fn check_order(lint: &mut Lint<'_>) {
    let (api, notices) = (lint.api, &mut lint.notices);
    let mut endpoints = api.kafka_endpoints();
    let Some(general) = endpoints.find(|kafka| kafka.endpoint.tenants.is_empty()) else {
        return;
    };
    let earlier = api.kafka_endpoints().take(general.index);
    let placed: BTreeSet<_> = earlier.flat_map(|kafka| &kafka.endpoint.tenants).collect();
    for later in endpoints {
        if let Some(tenant) = later
            .endpoint
            .tenants
            .iter()
            .find(|tenant| !placed.contains(tenant))
        {
            let name = &general.endpoint.name;
            notices.push(Notice::new(
                NoticeCode::UnreachableEndpoint,
                format!("{}.tenants", later.path()),
                format!("the tenant {tenant:?} uses the earlier endpoint {name:?}, which is for all tenants"),
            ).with_severity(NoticeSeverity::ErrorInV2));
        }
    }
}

impl Cluster {
    /// A plain reference counts as the list that it names, so that one more server there is not taken for another cluster.
    fn new(endpoint: &str, servers: &str, inputs: ServerInputs) -> Self {
        let ServerInputs { values, is_dynamic } = inputs;
        let servers = match values.as_slice() {
            [Value::String(list)] if !is_dynamic && is_reference(servers) => list.trim().to_owned(),
            _ => servers.to_owned(),
        };
        Self {
            endpoint: endpoint.to_owned(),
            values: servers.contains('{').then_some(values),
            servers,
        }
    }

    fn has_servers_of(&self, other: &Self) -> bool {
        let parse = |cluster: &Self| bootstrap_servers(&cluster.servers.to_ascii_lowercase());
        match (parse(self), parse(other)) {
            (Ok(own), Ok(theirs)) => theirs.iter().all(|server| own.contains(server)),
            // Expressions.
            _ => self.servers == other.servers && self.values == other.values,
        }
    }
}

/// Whether the text is only an entry of a variable, such as `{#dictionaries['kafka']['servers']}`.
fn is_reference(text: &str) -> bool {
    let path = text.strip_circumfix("{#", "']}");
    path.is_some_and(|path| {
        path.chars()
            .all(|character| character.is_alphanumeric() || "[]'._-".contains(character))
    })
}

/// A list can reach another cluster one server at a time, so every added or removed server counts.
fn may_differ(one: Option<&Cluster>, other: Option<&Cluster>) -> bool {
    one.zip(other)
        .is_some_and(|(one, other)| !(one.has_servers_of(other) && other.has_servers_of(one)))
}

fn is_same(one: Option<&Cluster>, other: Option<&Cluster>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) if one.values == other.values => {
            one.servers == other.servers
                || (one.values.is_none() && is_same_kafka_cluster(&one.servers, &other.servers))
        }
        _ => one.is_none() && other.is_none(),
    }
}

impl ClusterSwitch {
    /// Returns whether the cluster may change for `tenant`, which is empty for an edge without one.
    #[must_use]
    pub fn moves(&self, tenant: &str) -> bool {
        let named = self
            .groups
            .iter()
            .find(|group| group.tenants.contains(tenant));
        named
            .or(self.groups.first())
            .is_some_and(|group| group.change.is_some())
    }

    /// Whether a tenant keeps none of its servers. Any other change usually adds or removes a broker of one cluster.
    #[must_use]
    pub fn is_certain(&self) -> bool {
        self.groups
            .iter()
            .any(|group| group.change.is_some() && !group.keeps_server)
    }

    /// Returns the sets of tenants that must switch together. All remaining tenants are one more such set.
    #[must_use]
    pub fn tenant_groups(&self) -> Vec<BTreeSet<String>> {
        self.groups
            .iter()
            .skip(1)
            .map(|group| group.tenants.clone())
            .collect()
    }

    /// Returns the indexes of those sets that keep their cluster. The remaining tenants have the last index.
    #[must_use]
    pub fn unchanged_groups(&self) -> BTreeSet<usize> {
        let groups = self.groups.iter().skip(1).chain(self.groups.first());
        let unchanged = groups
            .enumerate()
            .filter(|(_, group)| group.change.is_none());
        unchanged.map(|(index, _)| index).collect()
    }

    /// Says what the cluster does, as in `changes for the tenant eu, from the endpoint main to standby`.
    #[must_use]
    pub fn describe(&self) -> String {
        let changes = self.groups.iter().enumerate().filter_map(|(index, group)| {
            let [from, to] = group.change.as_ref()?;
            let named = group
                .tenants
                .iter()
                .rev()
                .map(|tenant| match tenant.as_str() {
                    "" => "edges without a tenant".to_owned(),
                    name => format!("the tenant {name}"),
                });
            let others = (index == 0).then(|| "tenants that no endpoint names".to_owned());
            let who = match self.groups.len() {
                1 => "all edges".to_owned(),
                _ => join(named.chain(others), " and "),
            };
            let verb = if group.keeps_server {
                "may change"
            } else {
                "changes"
            };
            Some(if from == to {
                format!("{verb} for {who}, in the endpoint {to}")
            } else {
                format!("{verb} for {who}, from the endpoint {from} to {to}")
            })
        });
        join(changes, "; ").replace(char::is_control, " ")
    }
}

fn join(mut parts: impl Iterator<Item = String>, separator: &str) -> String {
    let named = parts
        .by_ref()
        .take(NAMED_MAX)
        .collect::<Vec<_>>()
        .join(separator);
    match parts.count() {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}
