//! One API object, compiled.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use http::HeaderName;
use tidegate_expression::{Text, Value, ValueMap};
use tidegate_model::{
    ApiId, ApiObject, Violation,
    api::{
        Api, ApiKind, FlowMode as ModelFlowMode, HttpListener, Listener, Plan, PlanMode,
        SecurityKind,
    },
};
use tidegate_policies::{
    access::api_key::ApiKeyConfig,
    access::jwt::{JwtConfig, JwtVerifier},
    access::oauth2::{OAuth2Config, OAuth2Verifier},
};
use tidegate_policy::{ApiFacts, PlanFacts};

use super::{
    NodeFacts, Parsed,
    flows::{FlowContext, compile_flows, condition},
    properties,
    scope::DeployScope,
    shared::{ApiGroups, Shared, overlaid},
    targets::targets,
};
use crate::{
    analytics::Analytics,
    clock::SystemAmbient,
    cors::Cors,
    endpoint::{self, Endpoints, Failover},
    error_response::ErrorTemplates,
    flow::{FlowMode, Flows},
    path_mapping::PathMappings,
    plan::{CompiledPlan, KeyPlace, Security, SecurityChain},
    routing::normalise,
    trace::Recorder,
    traffic::Traffic,
};

/// Organisation of every API until organisations are configured.
const DEFAULT_ORGANIZATION: &str = "DEFAULT";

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

/// Why an API cannot be served.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {message}")]
pub struct RefusedApi {
    /// Place in the definition.
    pub path: String,
    /// What is wrong.
    pub message: String,
}

impl From<Violation> for RefusedApi {
    fn from(violation: Violation) -> Self {
        let Violation {
            path,
            value,
            expected,
            ..
        } = violation;
        Self {
            path,
            message: format!("found {value}, expected {expected}"),
        }
    }
}

impl From<Vec<Violation>> for RefusedApi {
    fn from(violations: Vec<Violation>) -> Self {
        let more = violations.len().saturating_sub(1);
        let first = violations.into_iter().next().map(Self::from);
        let mut refused = first.unwrap_or_else(|| Self {
            path: String::new(),
            message: "invalid definition".to_owned(),
        });
        if more > 0 {
            refused.message.push_str(&format!(" (and {more} more)"));
        }
        refused
    }
}

/// Compiles one API with `compile`. One that a part of the compiler gives in to is refused, and does no other harm.
///
/// # Errors
/// As `compile`, and if that panics.
pub fn contained<T>(compile: impl FnOnce() -> Result<T, RefusedApi>) -> Result<T, RefusedApi> {
    catch_unwind(AssertUnwindSafe(compile)).unwrap_or_else(|_panic| {
        Err(RefusedApi {
            path: String::new(),
            message: "the compiler failed on this definition".to_owned(),
        })
    })
}

/// Compiles an API; `None` if this edge does not serve it. What `previous` discovered is known from the start. `trace`
/// hears what the API does, for a single request.
pub(super) fn compile_api(
    (object, definition): Parsed<'_>,
    node: &NodeFacts,
    shared: &Shared,
    previous: Option<&CompiledApi>,
    trace: Option<&Arc<Recorder>>,
) -> Result<Option<CompiledApi>, RefusedApi> {
    let api = Api::from_canonical(definition)?;
    properties::with_opened(api, shared.property_key.as_deref(), |api| {
        compile_opened(object, api, (node, shared), previous, trace)
    })
}

/// Compiles an API whose properties are in clear text.
fn compile_opened(
    object: &ApiObject,
    api: &Api,
    (node, shared): (&NodeFacts, &Shared),
    previous: Option<&CompiledApi>,
    trace: Option<&Arc<Recorder>>,
) -> Result<Option<CompiledApi>, RefusedApi> {
    let acceptors = acceptors(api, node);
    if api.kind != ApiKind::Proxy || acceptors.is_empty() {
        return Ok(None);
    }
    let stale_properties = stale_properties(api);
    let scope = deploy_scope(object, api, &stale_properties, (node, shared));
    let facts = facts_with_resources(object, api, &scope)?;
    let groups = ApiGroups {
        references: &object.groups,
        shared,
    };
    let ctx = FlowContext {
        environment: &object.environment,
        api: object.id.as_str(),
        groups: &groups,
        trace: trace.map(|recorder| (recorder, "")),
    };
    let mode = flow_mode(api.flow_execution.mode);
    if !api.plans.iter().any(|plan| is_served(plan, node)) {
        return Ok(None);
    }
    let plans = compile_plans(&api.plans, mode, node, &ctx)?;
    let analytics = Analytics::compile(&api.analytics, key_headers(&plans))
        .map_err(|error| refusal("analytics.logging.condition", &error))?;
    let seed = rand::random();
    let known = previous.map(|previous| &previous.endpoints);
    let endpoints = endpoint::build(&api.endpoint_groups, node, &scope, seed, known)
        .map_err(|error| refusal(error.path(), &error))?;
    let mut api = CompiledApi {
        id: object.id.clone(),
        stale_properties,
        acceptors,
        security: SecurityChain::new(plans).recorded(trace.cloned()),
        flows: compile_flows(&api.flows, "flows", mode, &ctx)?,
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

/// What clients of an API meet whatever protocol it speaks.
#[derive(Debug)]
pub struct Terms {
    /// What expressions, policies and logs know of the API.
    pub facts: Arc<ApiFacts>,
    /// Its plans.
    pub security: SecurityChain,
}

/// Compiles what an API of another protocol shares with HTTP ones; `None` without a plan for this edge.
pub(super) fn compile_terms(
    object: &ApiObject,
    api: &Api,
    (node, shared): (&NodeFacts, &Shared),
) -> Result<Option<Terms>, RefusedApi> {
    if !api.plans.iter().any(|plan| is_served(plan, node)) {
        return Ok(None);
    }
    let stale_properties = stale_properties(api);
    let scope = deploy_scope(object, api, &stale_properties, (node, shared));
    let facts = facts_with_resources(object, api, &scope)?;
    let groups = ApiGroups {
        references: &object.groups,
        shared,
    };
    let ctx = FlowContext {
        environment: &object.environment,
        api: object.id.as_str(),
        groups: &groups,
        trace: None,
    };
    let plans = compile_plans(&api.plans, FlowMode::Default, node, &ctx)?;
    Ok(Some(Terms {
        facts: overlaid(&facts, &stale_properties, shared),
        security: SecurityChain::new(plans),
    }))
}

pub(super) fn deploy_scope(
    object: &ApiObject,
    api: &Api,
    stale: &[Text],
    (node, shared): (&NodeFacts, &Shared),
) -> DeployScope {
    DeployScope {
        api: overlaid(&Arc::new(facts(object, api)), stale, shared),
        node: node.for_policies(),
        ambient: SystemAmbient,
    }
}

fn facts_with_resources(
    object: &ApiObject,
    api: &Api,
    scope: &DeployScope,
) -> Result<Arc<ApiFacts>, RefusedApi> {
    let resources = tidegate_edge_resources::build(object.id.as_str(), &api.resources, scope);
    let resources = resources.map_err(|error| RefusedApi {
        path: error.path,
        message: error.reason,
    })?;
    Ok(Arc::new(ApiFacts {
        resources: Arc::new(resources),
        targets: Arc::new(targets(api, scope)),
        ..facts(object, api)
    }))
}

pub(super) fn stale_properties(api: &Api) -> Box<[Text]> {
    let stale = api.properties.iter().filter(|property| property.dynamic);
    stale
        .map(|property| Text::from(property.key.as_str()))
        .collect()
}

pub(super) const fn flow_mode(mode: ModelFlowMode) -> FlowMode {
    match mode {
        ModelFlowMode::Default => FlowMode::Default,
        ModelFlowMode::BestMatch => FlowMode::BestMatch,
    }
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

/// The facts of an API; its resources and targets are added when they can see the rest.
pub(super) fn facts(object: &ApiObject, api: &Api) -> ApiFacts {
    let mut properties = ValueMap::new();
    for property in &api.properties {
        properties.insert(
            Text::from(property.key.as_str()),
            Value::from(property.value.as_str()),
        );
    }
    let mut endpoints = ValueMap::new();
    for group in &api.endpoint_groups {
        let names = group.endpoints.iter().map(|endpoint| &endpoint.name);
        for name in std::iter::once(&group.name).chain(names) {
            endpoints.insert(
                Text::from(name.as_str()),
                Value::from(format!("{name}:").as_str()),
            );
        }
    }
    ApiFacts {
        id: object.id.as_str().into(),
        name: api.name.as_str().into(),
        version: api.version.as_str().into(),
        organization: Text::constant(DEFAULT_ORGANIZATION),
        environment: object.environment.as_str().into(),
        properties: Arc::new(properties),
        endpoints: Arc::new(endpoints),
        targets: Arc::default(),
        dictionaries: Arc::new(ValueMap::new()),
        resources: Arc::default(),
    }
}

/// Whether clients of this edge may use a plan.
fn is_served(plan: &Plan, node: &NodeFacts) -> bool {
    plan.status.is_served() && plan.mode == PlanMode::Standard && node.tags.accepts_plan(&plan.tags)
}

fn compile_plans(
    plans: &[Plan],
    mode: FlowMode,
    node: &NodeFacts,
    ctx: &FlowContext<'_>,
) -> Result<Vec<CompiledPlan>, RefusedApi> {
    let served = plans.iter().enumerate();
    let served = served.filter(|(_, plan)| is_served(plan, node));
    let compiled = served.map(|(index, plan)| {
        let path = format!("plans[{index}]");
        compile_plan(plan, &path, (mode, &node.keys), ctx)
    });
    compiled.collect()
}

fn compile_plan(
    plan: &Plan,
    path: &str,
    (mode, keys): (FlowMode, &KeyPlace),
    ctx: &FlowContext<'_>,
) -> Result<CompiledPlan, RefusedApi> {
    let place = format!("{path}.security");
    let security = match &plan.security {
        Some(security) => match security.kind {
            SecurityKind::KeyLess => Security::KeyLess,
            SecurityKind::ApiKey => {
                let config = ApiKeyConfig::parse(&security.configuration)
                    .map_err(|error| refusal(&place, &error))?;
                let keys = keys.of_plan(&config);
                Security::ApiKey(keys.map_err(|error| refusal(&place, &error))?)
            }
            SecurityKind::Jwt => {
                let verifier = JwtConfig::parse(&security.configuration)
                    .and_then(|config| JwtVerifier::compile(&config));
                Security::Jwt(Box::new(verifier.map_err(|error| refusal(&place, &error))?))
            }
            SecurityKind::OAuth2 => {
                let verifier = OAuth2Config::parse(&security.configuration)
                    .and_then(|config| OAuth2Verifier::compile(&config));
                Security::OAuth2(Box::new(verifier.map_err(|error| refusal(&place, &error))?))
            }
            SecurityKind::Mtls => Security::Mtls,
        },
        None => return Err(refusal(&place, &"a standard plan needs security")),
    };
    let selection_rule = match plan.selection_rule.as_deref().map(str::trim) {
        None | Some("") => None,
        Some(rule) => Some(condition(rule, &format!("{path}.selectionRule"))?),
    };
    Ok(CompiledPlan {
        facts: Arc::new(PlanFacts {
            id: plan.id.as_str().into(),
            name: plan.name.as_str().into(),
        }),
        security,
        selection_rule,
        flows: compile_flows(&plan.flows, &format!("{path}.flows"), mode, ctx)?,
        traffic: Traffic::default(),
    })
}

pub(super) fn refusal(path: &str, error: &dyn std::fmt::Display) -> RefusedApi {
    RefusedApi {
        path: path.to_owned(),
        message: error.to_string(),
    }
}
