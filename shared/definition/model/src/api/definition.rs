//! An API and how it is read from its canonical document.

use serde_json::Value;

use super::fields::api;
use super::{
    balancing::TrafficSplit,
    deprecation::Deprecation,
    endpoint::EndpointGroup,
    flow::Flow,
    listener::Listener,
    plan::Plan,
    property::Property,
    resource::Resource,
    route_listener::RouteListener,
    settings::{self, Analytics, ApiServices, Failover, FlowExecution, ResponseTemplates},
};
use crate::{
    ApiId, limits,
    read::{JsonCursor, Label, ViolationCollector},
    tags::{ShardingTags, TagMatch},
    violation::Violation,
};

/// Placeholder ID of an API whose document has none yet; plans get it with their index appended.
/// IDs are assigned before a document is stored.
pub const UNASSIGNED: &str = "unassigned";

/// An API definition.
#[derive(Clone, Debug, PartialEq)]
pub struct Api {
    /// Unique in the environment; [`UNASSIGNED`] while the document has none.
    pub id: ApiId,
    /// Its name.
    pub name: String,
    /// Its version, free text; may be empty, as in many runtime definitions.
    pub version: String,
    /// The API type.
    pub kind: ApiKind,
    /// Sharding tags.
    pub tags: ShardingTags,
    /// Values that expressions can read.
    pub properties: Vec<Property>,
    /// Named resources used by policies.
    pub resources: Vec<Resource>,
    /// Where it accepts clients.
    pub listeners: Vec<Listener>,
    /// Its backends; the first group is the default target.
    pub endpoint_groups: Vec<EndpointGroup>,
    /// Its plans.
    pub plans: Vec<Plan>,
    /// Policies for all plans.
    pub flows: Vec<Flow>,
    /// How flows are chosen.
    pub flow_execution: FlowExecution,
    /// Replacements for default error responses.
    pub response_templates: ResponseTemplates,
    /// Background services.
    pub services: ApiServices,
    /// The division of requests among endpoint groups, if it is enabled.
    pub traffic_split: Option<TrafficSplit>,
    /// Retries on other endpoints.
    pub failover: Option<Failover>,
    /// Metrics, logging and tracing settings.
    pub analytics: Analytics,
    /// What responses announce about its retirement.
    pub deprecation: Option<Deprecation>,
}

/// The type of an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ApiKind {
    /// Requests and responses, or bytes.
    Proxy,
    /// Messages.
    Message,
    /// A native protocol, Kafka.
    Native,
    /// Calls of language models.
    LlmProxy,
    /// Calls of an MCP server.
    McpProxy,
}

impl Label for ApiKind {
    const LABELS: &'static [(&'static str, Self)] = &[
        ("proxy", Self::Proxy),
        ("message", Self::Message),
        ("native", Self::Native),
        ("llm-proxy", Self::LlmProxy),
        ("mcp-proxy", Self::McpProxy),
    ];
}

impl ApiKind {
    /// Reads a name in any letter case, with `-` or `_`.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        Self::from_label(name)
    }

    /// Returns whether its endpoints are language models or MCP servers, whose calls can take minutes.
    #[must_use]
    pub fn is_ai(self) -> bool {
        matches!(self, Self::LlmProxy | Self::McpProxy)
    }

    /// Returns whether it forwards requests or bytes, and has no messages.
    #[must_use]
    pub fn is_proxy(self) -> bool {
        self == Self::Proxy || self.is_ai()
    }

    /// The canonical name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.label()
    }
}

impl Api {
    /// Reads a canonical document.
    ///
    /// Checks types, required fields and limits. Cross-field rules are checked by
    /// [`validate_api`](crate::validate::validate_api).
    ///
    /// # Errors
    /// Returns all violations.
    pub fn from_canonical(document: &Value) -> Result<Self, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let api = Self::read(&JsonCursor::root(document, &collector));
        match (api, collector) {
            (Some(api), collector) => collector.finish(api),
            (None, collector) => Err(collector.finish(()).err().unwrap_or_default()),
        }
    }

    /// Returns false for Kafka and TCP APIs.
    #[must_use]
    pub fn runs_organization_flows(&self) -> bool {
        self.kind != ApiKind::Native
            && !self
                .listeners
                .iter()
                .any(|one| matches!(one, Listener::Tcp(_)))
    }

    /// Returns whether it or one of its plans announces a retirement.
    #[must_use]
    pub fn has_deprecation(&self) -> bool {
        self.deprecation.is_some() || self.plans.iter().any(|plan| plan.deprecation.is_some())
    }

    /// Returns its consent to routes.
    #[must_use]
    pub fn route_listener(&self) -> Option<&RouteListener> {
        self.listeners.iter().find_map(|listener| match listener {
            Listener::Route(route) => Some(route),
            _ => None,
        })
    }

    /// Returns whether only routes lead to it. It then needs no endpoints.
    #[must_use]
    pub fn has_only_routes(&self) -> bool {
        matches!(self.listeners[..], [Listener::Route(_)])
    }

    /// Returns the first endpoint group, which receives requests unless a policy reroutes them.
    #[must_use]
    pub fn default_group(&self) -> Option<&EndpointGroup> {
        self.endpoint_groups.first()
    }

    pub(crate) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        if at.field(&api::r#type).is_none() {
            at.missing(&api::r#type, &ApiKind::names());
        }
        let kind = at.optional_label(&api::r#type).unwrap_or(ApiKind::Proxy);
        let plans = at.list(&api::plans, limits::PLANS);
        Some(Self {
            id: read_id(at)?,
            name: at.resource_name(at.required_text(&api::name, limits::NAME)),
            version: at.text(&api::apiVersion, limits::NAME).unwrap_or_default(),
            kind,
            tags: ShardingTags::matching(
                at.texts(&api::tags, limits::TAGS, limits::NAME),
                at.label(&api::tagMatch, TagMatch::Any),
            ),
            properties: read_each(at, &api::properties, limits::PROPERTIES, Property::read),
            resources: read_each(at, &api::resources, limits::RESOURCES, Resource::read),
            listeners: read_each(at, &api::listeners, limits::LISTENERS, Listener::read),
            endpoint_groups: read_each(
                at,
                &api::endpointGroups,
                limits::ENDPOINT_GROUPS,
                EndpointGroup::read,
            ),
            plans: plans
                .iter()
                .enumerate()
                .filter_map(|(i, plan)| Plan::read(plan, i))
                .collect(),
            flows: read_each(at, &api::flows, limits::FLOWS, Flow::read),
            flow_execution: at
                .field(&api::flowExecution)
                .map(|at| FlowExecution::read(&at))
                .unwrap_or_default(),
            response_templates: at
                .field(&api::responseTemplates)
                .map(|at| settings::read_response_templates(&at))
                .unwrap_or_default(),
            services: at
                .field(&api::services)
                .map(|at| ApiServices::read(&at))
                .unwrap_or_default(),
            traffic_split: at
                .field(&api::trafficSplit)
                .and_then(|at| TrafficSplit::read(&at)),
            failover: at
                .field(&api::failover)
                .and_then(|at| Failover::read(&at, kind.is_ai())),
            deprecation: Deprecation::read(at, &api::deprecation),
            analytics: at
                .field(&api::analytics)
                .map(|at| Analytics::read(&at))
                .unwrap_or_default(),
        })
    }
}

fn read_each<T>(
    at: &JsonCursor<'_>,
    name: &str,
    max: usize,
    read: impl Fn(&JsonCursor<'_>) -> Option<T>,
) -> Vec<T> {
    at.list(name, max).iter().filter_map(read).collect()
}

fn read_id(at: &JsonCursor<'_>) -> Option<ApiId> {
    let text = at
        .text(&api::id, limits::NAME)
        .unwrap_or_else(|| UNASSIGNED.to_owned());
    let id = ApiId::parse(text);
    if let (Err(error), Some(field)) = (&id, at.field(&api::id)) {
        field.fail(format!("an identifier: {error}"));
    }
    id.ok()
}
