//! The endpoints of a TCP API: those of its definition, and those that are found while it is deployed.

use std::{any::Any, sync::Arc};

use rustls_pki_types::ServerName;
use tidegate_edge_core::{
    compile::{DeployValues, NodeFacts},
    discovery::{Blueprint, DiscoveredGroup, Discovery, GroupPlan, Instance},
    endpoint::{Balanced as _, BuildError, CompiledGroup, Member, algorithm, first_violation},
    health::CheckedEndpoint,
    watch::Watched,
};
use tidegate_edge_transport::upstream::{ClientTls, tls_options};
use tidegate_model::{
    ApiObject, Violation,
    api::{Api, DiscoveryConfiguration, EndpointGroup, HealthCheckRule, Service, TCP_PROXY},
};

use crate::{
    endpoint::TcpEndpoint,
    live::TcpLive,
    routes::{Problem, Routes, first},
    target::{Connector, Target},
};

/// Place of the only group that is used.
const PLACE: &str = "endpointGroups[0]";

/// The group that answers for an API.
pub(crate) type Group = CompiledGroup<TcpBlueprint>;

/// Compiles the first group of `api`; what `previous` found, and found out, is known from the start.
pub(crate) fn compile(
    object: &ApiObject,
    api: &Api,
    previous: Option<&Group>,
    node: &NodeFacts,
    values: &DeployValues,
) -> Result<Group, Problem> {
    let Some(group) = api.endpoint_groups.first() else {
        let message = "expected a group of endpoints".to_owned();
        return Err(("endpointGroups".to_owned(), message));
    };
    let (primaries, secondaries) = members(group, previous, node)?;
    let plan = GroupPlan {
        algorithm: algorithm(group.load_balancer),
        seed: rand::random(),
        tenant: node.tenant.clone(),
        primaries,
        secondaries,
    };
    let Some(service) = group.discovery() else {
        return Ok(Group::fixed(&group.name, &plan));
    };
    let previous = previous.and_then(Group::discovery);
    let previous = previous.map(|discovery| &**discovery);
    let discovery = values.with_scope(object, api, node, |scope| {
        let place = format!("{PLACE}.services.discovery");
        let blueprint = |found: &DiscoveryConfiguration| TcpBlueprint::compile(group, found, node);
        Discovery::compile(service, &place, scope, blueprint, plan, previous)
    });
    let discovery = discovery.map_err(|error| problem(&error))?;
    Ok(Group::discovered(&group.name, discovery))
}

fn problem(error: &BuildError) -> Problem {
    (error.path().to_owned(), error.to_string())
}

impl Watched for TcpLive {
    fn active_config(&self) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(Arc::<Routes>::clone(&self.load()))
    }

    fn discovered(&self) -> Vec<DiscoveredGroup> {
        let routes = self.load();
        let apis = routes.apis();
        apis.filter_map(|api| DiscoveredGroup::of(api.id.as_str(), &api.group))
            .collect()
    }

    fn checked(&self) -> Vec<CheckedEndpoint> {
        let routes = self.load();
        let apis = routes.apis();
        apis.flat_map(|api| CheckedEndpoint::of(api.id.as_str(), &api.group))
            .collect()
    }
}

/// What the found endpoints of a group have in common.
#[derive(Debug)]
pub(crate) struct TcpBlueprint {
    connector: Connector,
    /// There if the TLS settings can be used; whether an endpoint speaks TLS may be known by its source alone.
    tls: Option<Arc<ClientTls>>,
    secured: bool,
    /// Name in certificates.
    host: Option<Box<str>>,
    check: Option<HealthCheckRule>,
}

impl TcpBlueprint {
    fn compile(
        group: &EndpointGroup,
        found: &DiscoveryConfiguration,
        node: &NodeFacts,
    ) -> Result<Self, BuildError> {
        let configuration = first_violation(group.discovered_tcp_configuration(), PLACE)?;
        let connector = Connector::compile(&configuration, node, PLACE)?;
        let place = format!("{PLACE}.sharedConfiguration");
        let tls = tls_options(&configuration.ssl, &place).map_err(BuildError::from);
        let tls = tls.and_then(|options| {
            ClientTls::plain(&group.name, &options).map_err(|error| {
                let path = format!("{place}.ssl");
                BuildError::Invalid(Violation::new(path, error.to_string(), "usable settings"))
            })
        });
        Ok(Self {
            connector,
            tls: if found.secured { Some(tls?) } else { tls.ok() },
            secured: found.secured,
            host: found.host.as_deref().map(Into::into),
            check: check_rule(group.health_check(), PLACE)?,
        })
    }
}

impl Blueprint for TcpBlueprint {
    type Endpoint = TcpEndpoint;

    fn endpoint(&self, instance: &Instance, name: Box<str>) -> Result<TcpEndpoint, BuildError> {
        let called = self.host.as_deref().or(instance.name.as_deref());
        let called = called.unwrap_or(&instance.host);
        let unusable = |member: &str, value: &str, expected: &str| {
            let path = format!("{PLACE}.services.discovery.{member}");
            BuildError::Invalid(Violation::new(path, value, expected))
        };
        let tls = if instance.secured.unwrap_or(self.secured) {
            let server = ServerName::try_from(called.to_owned())
                .map_err(|_invalid| unusable("host", called, "a name or an address"))?;
            let tls = self.tls.clone();
            let tls = tls.ok_or_else(|| unusable("secured", "true", "usable TLS settings"))?;
            Some((tls, server))
        } else {
            None
        };
        let (host, port) = (&instance.host, instance.port);
        let target = Target::new(name, host, port, tls, self.connector.clone());
        Ok(TcpEndpoint::new(target, self.check.clone()))
    }
}

/// When an endpoint is checked whose definition, or that of its group, is at `path`.
fn check_rule(
    service: Option<&Service>,
    path: &str,
) -> Result<Option<HealthCheckRule>, BuildError> {
    let place = format!("{path}.services.healthCheck");
    let rule = service.map(|service| first_violation(service.tcp_health_check(), &place));
    rule.transpose()
}

type Members = Vec<Member<TcpEndpoint>>;

/// The endpoints of the definition for this edge's tenant: primary ones, and secondary ones.
fn members(
    group: &EndpointGroup,
    previous: Option<&Group>,
    node: &NodeFacts,
) -> Result<(Members, Members), Problem> {
    let known = previous.map(Group::endpoints).unwrap_or_default();
    let (mut primaries, mut secondaries) = (Vec::new(), Vec::new());
    for (index, endpoint) in group.endpoints.iter().enumerate() {
        let serves = |tenant: &str| endpoint.tenants.iter().any(|known| known == tenant);
        if !endpoint.tenants.is_empty() && !node.tenant.as_deref().is_none_or(serves) {
            continue;
        }
        let path = format!("{PLACE}.endpoints[{index}]");
        if endpoint.kind != TCP_PROXY {
            let message = format!("found {}, expected {TCP_PROXY}", endpoint.kind);
            return Err((format!("{path}.type"), message));
        }
        let configuration = endpoint.tcp_configuration(group).map_err(|violations| {
            let (place, message) = first(violations);
            (format!("{path}.{place}"), message)
        })?;
        let target = Target::compile(&endpoint.name, &configuration, node, &path)
            .map_err(|error| (error.path(&path), error.to_string()))?;
        let rule = check_rule(endpoint.health_check(group), &path);
        let built = TcpEndpoint::new(target, rule.map_err(|error| problem(&error))?);
        if let Some(before) = known.iter().find(|known| known.name() == endpoint.name) {
            built.recall(before);
        }
        let list = if endpoint.secondary {
            &mut secondaries
        } else {
            &mut primaries
        };
        list.push((Arc::new(built), endpoint.weight));
    }
    Ok((primaries, secondaries))
}
