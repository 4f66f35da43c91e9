//! One API object, compiled.

use std::sync::Arc;

use http::HeaderName;
use tidegate_edge_core::{
    compile::{ApiContext, NodeFacts, RefusedApi, Shared, flow_mode, refusal},
    flow::Flows,
    plan::{CompiledPlan, Security, SecurityChain},
    trace::Recorder,
};
use tidegate_expression::Text;
use tidegate_model::{
    ApiId, ApiObject,
    api::{Api, ApiKind, HttpListener, Listener},
};
use tidegate_policy::ApiFacts;

use crate::{
    analytics::Analytics,
    cors::Cors,
    endpoint::{self, Endpoints, Failover},
    error_response::ErrorTemplates,
    path_mapping::PathMappings,
    routing::normalise,
};

/// A host and path that lead to an API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acceptor {
    /// `None` accepts every host.
    pub host: Option<String>,
    /// Normalised path.
    pub path: String,
    /// Servers of the edge it is bound to, as connections call them; empty means all.
    pub servers: Arc<[String]>,
    /// Place in the definition, for refusals.
    pub place: String,
}

/// An API as the request path runs it.
#[derive(Debug)]
pub struct CompiledApi {
    /// Id of the API.
    pub id: ApiId,
    /// What its definition alone says to expressions, policies and logs.
    pub facts: Arc<ApiFacts>,
    /// Keys of properties that had been fetched when the definition was written: what is fetched now replaces them.
    pub stale_properties: Box<[Text]>,
    /// Where it answers.
    pub acceptors: Box<[Acceptor]>,
    /// Its plans.
    pub security: SecurityChain,
    /// Its own flows.
    pub flows: Flows,
    /// Whether a request that no flow matches is refused.
    pub is_match_required: bool,
    /// Its endpoints.
    pub endpoints: Endpoints,
    /// How calls of them are repeated, if they are.
    pub failover: Option<Failover>,
    /// Its cross-origin rules, if it has some.
    pub cors: Option<Cors>,
    /// Names for groups of its paths.
    pub path_mappings: PathMappings,
    /// What is told about its requests.
    pub analytics: Analytics,
    /// Its response templates.
    pub templates: ErrorTemplates,
    is_plain: bool,
}

impl CompiledApi {
    /// The plan of an API that only passes requests on: nobody identifies himself, and no flow, rule or log looks at
    /// them.
    #[must_use]
    pub fn plain_plan(&self) -> Option<&CompiledPlan> {
        let plan = self.security.plans().first();
        plan.filter(|_| self.is_plain)
    }

    fn looks_at_nothing(&self) -> bool {
        let [plan] = self.security.plans() else {
            return false;
        };
        let has_flows = !(plan.flows.is_empty() && self.flows.is_empty());
        let has_rules = plan.selection_rule.is_some()
            || self.is_match_required
            || self.cors.is_some()
            || self.failover.is_some()
            || self.endpoints.need_exchange()
            || !self.path_mappings.is_empty()
            || !self.templates.is_empty();
        plan.security.is_anonymous() && !has_flows && !has_rules && self.analytics.logging.is_none()
    }
}

/// Compiles an API; `None` if this edge does not serve it. What `previous` discovered is known from the start. `trace`
/// hears what the API does, for a single request.
pub(super) fn compile_api(
    object: &ApiObject,
    definition: &serde_json::Value,
    node: &NodeFacts,
    shared: &Shared,
    previous: Option<&CompiledApi>,
    trace: Option<&Arc<Recorder>>,
) -> Result<Option<CompiledApi>, RefusedApi> {
    let api = Api::from_canonical(definition)?;
    shared.with_opened(api, |api| {
        compile_opened(object, api, node, shared, previous, trace)
    })
}

/// Compiles an API whose properties are in clear text.
fn compile_opened(
    object: &ApiObject,
    api: &Api,
    node: &NodeFacts,
    shared: &Shared,
    previous: Option<&CompiledApi>,
    trace: Option<&Arc<Recorder>>,
) -> Result<Option<CompiledApi>, RefusedApi> {
    let acceptors = acceptors(api, node);
    if api.kind != ApiKind::Proxy || acceptors.is_empty() {
        return Ok(None);
    }
    let ctx = ApiContext::new(object, api, node, shared, trace);
    let facts = ctx.metadata()?;
    let mode = flow_mode(api.flow_execution.mode);
    if !ctx.has_served_plan() {
        return Ok(None);
    }
    let plans = ctx.plans(mode)?;
    let analytics = Analytics::compile(&api.analytics, key_headers(&plans))
        .map_err(|error| refusal("analytics.logging.condition", &error))?;
    let seed = rand::random();
    let known = previous.map(|previous| &previous.endpoints);
    let endpoints = endpoint::build(&api.endpoint_groups, node, ctx.scope(), seed, known)
        .map_err(|error| refusal(error.path(), &error))?;
    let mut api = CompiledApi {
        id: object.id.clone(),
        stale_properties: ctx.dynamic_property_keys(),
        acceptors,
        security: SecurityChain::new(plans).recorded(trace.cloned()),
        flows: ctx.flows(mode)?,
        is_match_required: api.flow_execution.match_required,
        endpoints,
        failover: Failover::compile(api.failover.as_ref()),
        cors: cors(api)?,
        path_mappings: path_mappings(api)?,
        analytics,
        templates: ErrorTemplates::compile(&api.response_templates)
            .map_err(|(path, error)| refusal(&path, &error))?,
        facts,
        is_plain: false,
    };
    api.is_plain = trace.is_none() && api.looks_at_nothing();
    Ok(Some(api))
}

/// Headers that carry keys: a log never shows them.
fn key_headers(plans: &[CompiledPlan]) -> Vec<HeaderName> {
    let places = plans.iter().filter_map(|plan| match &plan.security {
        Security::ApiKey(place) => place.header().cloned(),
        _ => None,
    });
    places.collect()
}

/// The HTTP listeners of an API with their places.
fn http_listeners(api: &Api) -> impl Iterator<Item = (usize, &HttpListener)> {
    api.listeners
        .iter()
        .enumerate()
        .filter_map(|(index, listener)| {
            if let Listener::Http(http) = listener {
                Some((index, http))
            } else {
                None
            }
        })
}

/// The rules of the first listener that has some: an API has one HTTP listener in practice.
fn cors(api: &Api) -> Result<Option<Cors>, RefusedApi> {
    let found = http_listeners(api).find_map(|(index, http)| Some((index, http.cors.as_ref()?)));
    let Some((index, rules)) = found else {
        return Ok(None);
    };
    Cors::compile(rules)
        .map(Some)
        .map_err(|(member, error)| refusal(&format!("listeners[{index}].cors.{member}"), &error))
}

fn path_mappings(api: &Api) -> Result<PathMappings, RefusedApi> {
    let Some((listener, http)) =
        http_listeners(api).find(|(_, http)| !http.path_mappings.is_empty())
    else {
        return Ok(PathMappings::default());
    };
    PathMappings::compile(&http.path_mappings).map_err(|(index, error)| {
        refusal(
            &format!("listeners[{listener}].pathMappings[{index}]"),
            &error,
        )
    })
}

fn acceptors(api: &Api, node: &NodeFacts) -> Box<[Acceptor]> {
    let paths = http_listeners(api).flat_map(|(index, http)| {
        let servers = http.servers.iter();
        let servers: Arc<[String]> = servers
            .map(|id| node.servers.of_connections(id).to_owned())
            .collect();
        http.paths
            .iter()
            .enumerate()
            .map(move |(path_index, path)| Acceptor {
                host: path.host.clone(),
                path: normalise(&path.path),
                servers: Arc::clone(&servers),
                place: format!("listeners[{index}].paths[{path_index}]"),
            })
    });
    paths.collect()
}
