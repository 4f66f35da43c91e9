//! Endpoint groups and endpoints: the backends of an API.

use serde_json::Value;

use super::balancing::{BalancerOptions, LoadBalancer};
use super::fields::{endpoint, endpoint_services, group, health_check as service};
use super::http_configuration::HttpEndpointConfiguration;
use crate::{
    limits,
    read::{JsonCursor, ViolationCollector},
    violation::Violation,
};

/// The connector ID of HTTP backends.
pub const HTTP_PROXY: &str = "http-proxy";
/// The connector ID of providers of language models, and of their entrypoint.
pub const LLM_PROXY: &str = "llm-proxy";
/// The connector ID of MCP servers, and of their entrypoint.
pub const MCP_PROXY: &str = "mcp-proxy";

/// Returns whether the endpoints of a connector are called over HTTP, with the settings of `http-proxy`.
#[must_use]
pub fn is_http_connector(kind: &str) -> bool {
    matches!(kind, HTTP_PROXY | LLM_PROXY | MCP_PROXY)
}

/// Backends that share a connector and a load balancer. The first group of an API is its default target.
#[derive(Clone, Debug, PartialEq)]
pub struct EndpointGroup {
    /// Unique among all groups and endpoints of the API.
    pub name: String,
    /// The connector of all its endpoints.
    pub kind: String,
    /// How an endpoint is chosen.
    pub load_balancer: LoadBalancer,
    /// The further settings of its load balancer.
    pub balancer_options: BalancerOptions,
    /// The configuration endpoints may inherit.
    pub shared_configuration: Value,
    /// The backends.
    pub endpoints: Vec<Endpoint>,
    /// Health check and discovery.
    pub services: EndpointServices,
}

/// One backend.
#[derive(Clone, Debug, PartialEq)]
pub struct Endpoint {
    /// Unique among all groups and endpoints of the API.
    pub name: String,
    /// The connector.
    pub kind: String,
    /// Its share of requests, at least 1.
    pub weight: u32,
    /// Used only when no primary endpoint is left.
    pub secondary: bool,
    /// The gateways' tenants that use it; empty means all.
    pub tenants: Vec<String>,
    /// Whether the group's shared configuration applies instead of the override.
    pub inherit_configuration: bool,
    /// The connector's own configuration, such as the target.
    pub configuration: Value,
    /// Replaces the group's shared configuration as a whole.
    pub shared_configuration_override: Value,
    /// Health check.
    pub services: EndpointServices,
}

/// Services of an endpoint or a group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EndpointServices {
    /// Active health check.
    pub health_check: Option<Service>,
    /// Service discovery; only in groups.
    pub discovery: Option<Service>,
}

/// A service that runs beside an API.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// The plugin.
    pub kind: String,
    /// Whether it runs.
    pub enabled: bool,
    /// Whether its configuration replaces that of the group.
    pub override_configuration: bool,
    /// The plugin's configuration.
    pub configuration: Value,
}

impl EndpointGroup {
    pub(crate) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let balancer = at
            .field(&group::loadBalancer)
            .filter(|balancer| balancer.fields().is_some());
        Some(Self {
            name: at.required_text(&group::name, limits::NAME),
            kind: at.required_text(&group::r#type, limits::NAME),
            balancer_options: balancer
                .as_ref()
                .map(BalancerOptions::read)
                .unwrap_or_default(),
            load_balancer: balancer
                .map(|balancer| balancer.label(&group::r#type, LoadBalancer::default()))
                .unwrap_or_default(),
            shared_configuration: at.object(&group::sharedConfiguration),
            endpoints: at
                .list(&group::endpoints, limits::ENDPOINTS)
                .iter()
                .filter_map(Endpoint::read)
                .collect(),
            services: EndpointServices::read(at),
        })
    }

    /// Returns the name of its first balancer setting that only HTTP endpoints have.
    #[must_use]
    pub fn http_balancer_setting(&self) -> Option<&'static str> {
        let options = &self.balancer_options;
        match self.load_balancer {
            LoadBalancer::LeastRequest | LoadBalancer::ConsistentHash => Some("type"),
            _ if options.sticky_session.is_some() => Some("stickySession"),
            _ => options.ejection.map(|_| "ejection"),
        }
    }

    /// Returns the group's health check, if enabled.
    #[must_use]
    pub fn health_check(&self) -> Option<&Service> {
        let check = self.services.health_check.as_ref();
        check.filter(|service| service.enabled)
    }
}

impl Endpoint {
    fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let weight = at.signed(endpoint::weight);
        Some(Self {
            name: at.required_text(&endpoint::name, limits::NAME),
            kind: at.required_text(&endpoint::r#type, limits::NAME),
            weight: u32::try_from(weight.max(1)).unwrap_or(1),
            secondary: at.is_set(endpoint::secondary),
            tenants: at.texts(&endpoint::tenants, limits::TAGS, limits::NAME),
            inherit_configuration: at.is_set(endpoint::inheritConfiguration),
            configuration: at.object(&endpoint::configuration),
            shared_configuration_override: at.object(&endpoint::sharedConfigurationOverride),
            services: EndpointServices::read(at),
        })
    }

    /// The shared configuration that applies: the group's if it is inherited, else the override; never a mixture.
    #[must_use]
    pub fn effective_shared_configuration<'a>(&'a self, group: &'a EndpointGroup) -> &'a Value {
        if self.inherit_configuration {
            &group.shared_configuration
        } else {
            &self.shared_configuration_override
        }
    }

    /// The health check that applies: its own if that overrides, else the group's. Secondary endpoints have none of
    /// their own.
    #[must_use]
    pub fn health_check<'a>(&'a self, group: &'a EndpointGroup) -> Option<&'a Service> {
        match &self.services.health_check {
            Some(own) if !own.enabled => None,
            Some(own) if own.override_configuration && !self.secondary => Some(own),
            Some(_) | None => group.health_check(),
        }
    }

    /// Parses the configuration of an HTTP endpoint, applying defaults.
    ///
    /// # Errors
    /// Returns all violations, with paths relative to the endpoint (or to its group for inherited
    /// parts).
    pub fn http_configuration(
        &self,
        group: &EndpointGroup,
    ) -> Result<HttpEndpointConfiguration, Vec<Violation>> {
        let mut configuration = self.read_configuration(group, HttpEndpointConfiguration::read)?;
        if matches!(self.kind.as_str(), LLM_PROXY | MCP_PROXY) {
            configuration
                .http
                .allow_long_calls(&self.effective_shared_configuration(group)["http"]);
        }
        Ok(configuration)
    }

    /// Reads a typed configuration from the endpoint's own and the shared one that applies.
    pub(super) fn read_configuration<T>(
        &self,
        group: &EndpointGroup,
        read: impl FnOnce(&JsonCursor<'_>, &JsonCursor<'_>) -> T,
    ) -> Result<T, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let own = JsonCursor::new(&self.configuration, "configuration", &collector);
        let shared_name = if self.inherit_configuration {
            "sharedConfiguration"
        } else {
            "sharedConfigurationOverride"
        };
        let shared = self.effective_shared_configuration(group);
        let shared = JsonCursor::new(shared, shared_name, &collector);
        let configuration = read(&own, &shared);
        collector.finish(configuration)
    }
}

impl EndpointServices {
    fn read(at: &JsonCursor<'_>) -> Self {
        let Some(services) = at.field(&group::services) else {
            return Self::default();
        };
        if services.fields().is_none() {
            return Self::default();
        }
        Self {
            health_check: services
                .field(&endpoint_services::healthCheck)
                .and_then(|at| Service::read(&at)),
            discovery: services
                .field(&endpoint_services::discovery)
                .and_then(|at| Service::read(&at)),
        }
    }
}

impl Service {
    /// All services have the fields of a health check.
    pub(crate) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        Some(Self {
            kind: at.required_text(&service::r#type, limits::NAME),
            enabled: at.is_set(service::enabled),
            override_configuration: at.is_set(service::overrideConfiguration),
            configuration: at.object(&service::configuration),
        })
    }
}
