//! Builds the endpoints of a route's upstream. No text of it is evaluated.

use std::{
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash},
    sync::Arc,
    time::Duration,
};

use serde_json::json;
use tidegate_edge_core::{
    balance::Algorithm,
    discovery::{CompiledGroup, Discovery, EndpointFactory as _, GroupSpec, Instance},
    endpoint::{BuildError, first_violation, invalid, time_limit},
    node::NodeInfo,
};
use tidegate_edge_transport::time_limit::TimeLimit;
use tidegate_edge_transport::upstream::{
    AltName, ClientIdentity, TargetOptions, TargetOwner, TlsOptions, UpstreamTarget,
    UpstreamVersion, pem_roots,
};
use tidegate_model::{
    ApiId,
    api::{DiscoveryConfiguration, DiscoverySource, KUBERNETES_DISCOVERY, KubernetesPort, Service},
    gateway::{BackendTls, ServiceTarget, Target, Upstream},
};

use super::{Endpoints, HttpEndpointFactory, PropagatedHeaders};

/// Connections to one endpoint. A route has no setting for this and each event stream needs one, so the shares are its real limit.
const CONNECTIONS_MAX: usize = 16 * 1024;

/// How long a response body or a gRPC request may be silent. A route has no setting for this, and its streams may be watches.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);

/// How long a backend may make no progress before its response, if neither its rule nor the edge has a timeout.
pub(crate) static READ_TIMEOUT: TimeLimit = TimeLimit::new(
    "the default for a rule without timeouts",
    Duration::from_secs(60),
);

/// The only group of an upstream, in the form that [`Endpoints`] can share.
pub(crate) type Groups = [CompiledGroup<HttpEndpointFactory>];

/// Everything that decides the endpoints and connections of an upstream.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct UpstreamSpec {
    /// The ID of the shares that count the connections.
    pub(crate) api: ApiId,
    pub(crate) upstream: Upstream,
    pub(crate) identity: Option<ClientIdentity>,
}

impl UpstreamSpec {
    /// Builds the group. `path` is that of the upstream, for errors.
    pub(crate) fn build(&self, path: &str, node: &NodeInfo) -> Result<Arc<Groups>, BuildError> {
        let (name, target_path) = (self.name(), format!("{path}.target"));
        let factory = self.factory(&name, path)?;
        let mut spec = GroupSpec {
            algorithm: Algorithm::RoundRobin,
            seed: rand::random(),
            tenant: None,
            token_rule: node.token_rule.clone(),
            primaries: Vec::new(),
            secondaries: Vec::new(),
        };
        let group = match &self.upstream.target {
            Target::Service(service) => {
                let source = in_own_cluster(service, &target_path)?;
                let discovery = Discovery::new(source, &target_path, |_| Ok(factory), spec, None);
                let discovery = discovery.map_err(|error| {
                    let expected = format!("an edge with the service account of a pod ({error})");
                    invalid(target_path, &name, &expected)
                })?;
                CompiledGroup::discovered(&name, discovery)
            }
            Target::Address(address) => {
                let instance =
                    Instance::new(&name, address.host.trim_matches(['[', ']']), address.port);
                let endpoint = factory.endpoint(&instance, name.as_str().into())?;
                spec.primaries.push((Arc::new(endpoint), 1));
                CompiledGroup::fixed(&name, &spec)
            }
            Target::Invalid(_) => CompiledGroup::fixed(&name, &spec),
        };
        Ok(Arc::from([group]))
    }

    /// Returns the name of the group. It labels metrics, and so must be unique in the API.
    fn name(&self) -> String {
        let Upstream { target, http2, tls } = &self.upstream;
        let target = match target {
            Target::Service(ServiceTarget {
                namespace,
                name,
                port,
            }) => format!("{namespace}/{name}:{port}"),
            Target::Address(address) => format!("{}:{}", address.host, address.port),
            Target::Invalid(_) => String::new(),
        };
        let version = if *http2 { "+h2" } else { "" };
        let chain = self.identity.as_ref().map(|identity| &identity.chain);
        match tls {
            Some(tls) => format!("{target}{version}+tls-{:x}", digest(&(tls, chain))),
            None => format!("{target}{version}"),
        }
    }

    fn factory(&self, name: &str, path: &str) -> Result<HttpEndpointFactory, BuildError> {
        let Upstream { target, http2, tls } = &self.upstream;
        let options = TargetOptions {
            owner: TargetOwner {
                api: self.api.to_shared(),
                endpoint: name.into(),
            },
            version: if *http2 {
                UpstreamVersion::Http2
            } else {
                UpstreamVersion::Http1
            },
            // Rules with different timeouts share the connections, so each rule applies its own.
            read_timeout: time_limit(0),
            idle_timeout: IDLE_TIMEOUT,
            connections_max: CONNECTIONS_MAX,
            ..TargetOptions::new("", 0)
        };
        Ok(HttpEndpointFactory {
            definition_path: path.to_owned(),
            options,
            tls: match tls {
                Some(tls) => self.tls_options(tls, &format!("{path}.tls"))?,
                None => TlsOptions::default(),
            },
            secured: tls.is_some(),
            path: Box::default(),
            host: None,
            headers: Box::default(),
            tokens: None,
            passed: PropagatedHeaders {
                host: true,
                accept_encoding: true,
            },
            follows_redirects: false,
            // Kubernetes keeps loopback addresses out of an EndpointSlice, but not names that resolve to them.
            requires_ip: matches!(target, Target::Service(_)),
            check: None,
        })
    }

    fn tls_options(&self, tls: &BackendTls, path: &str) -> Result<TlsOptions, BuildError> {
        let roots = tls.ca_certificates.as_deref();
        let roots = roots.map(|pem| pem_roots(pem, &format!("{path}.caCertificates")));
        let hosts = tls.dns_names.iter().cloned().map(AltName::Dns);
        let options = TlsOptions {
            roots: roots.transpose()?,
            client_identity: self.identity.clone(),
            server_name: Some(tls.server_name.clone()),
            alt_names: hosts
                .chain(tls.uris.iter().cloned().map(AltName::Uri))
                .collect(),
            ..TlsOptions::default()
        };
        // Discovery would only omit the endpoints, and no status would have the cause.
        let sample = TargetOptions {
            tls: Some(options.clone()),
            ..TargetOptions::new(tls.server_name.as_str(), 443)
        };
        UpstreamTarget::intern(sample).map_err(|source| BuildError::Target {
            path: path.to_owned(),
            source,
        })?;
        Ok(options)
    }
}

impl Endpoints {
    /// Returns the endpoints of an upstream.
    pub(crate) fn of_upstream(groups: Arc<Groups>) -> Self {
        Self {
            has_discovery: groups.iter().any(|group| group.discovery().is_some()),
            has_alternatives: groups
                .iter()
                .any(|group| group.discovery().is_some() || group.endpoints().len() > 1),
            needs_exchange: true,
            groups,
            ..Self::default()
        }
    }
}

/// Returns a hash on which all edges of one release agree.
pub(crate) fn digest(value: &impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// The defaults of Kubernetes discovery are the API server and the service account of the edge's pod.
fn in_own_cluster(
    target: &ServiceTarget,
    path: &str,
) -> Result<DiscoveryConfiguration, BuildError> {
    let service = Service {
        kind: KUBERNETES_DISCOVERY.to_owned(),
        enabled: true,
        override_configuration: false,
        configuration: json!({"namespace": target.namespace, "service": target.name}),
    };
    let mut configuration = first_violation(service.discovery(), path)?;
    if let DiscoverySource::Kubernetes(source) = &mut configuration.source {
        source.port = KubernetesPort::OfService(target.port);
    }
    Ok(configuration)
}
