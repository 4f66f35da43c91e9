//! Compiles one API.

use std::sync::Arc;

use tidegate_edge_core::{
    compile::{ApiContext, ApiRejection, SharedResources, flow_mode, rejection},
    flow::Flows,
    node::NodeInfo,
    plan::{CompiledPlan, PushPlan, SecurityChain},
    spans::ApiTracing,
    trace::Recorder,
};
use tidegate_edge_messages::MessageApi;
use tidegate_expression::Text;
use tidegate_model::{
    ApiId, ApiObject,
    api::{Api, ApiKind, HttpListener, Listener, RouteListener},
};
use tidegate_policy::ApiInfo;

use super::{backend::Backend, protocol::ApiProtocol};
use crate::{
    analytics::Analytics,
    cors::Cors,
    deprecation::DeprecationHeaders,
    endpoint::{self, Endpoints},
    error_response::ErrorTemplates,
    path_mapping::PathMappings,
    routing::normalise,
};

/// A host and path that route to an API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acceptor {
    /// `None` accepts every host.
    pub host: Option<String>,
    /// Normalised path.
    pub path: String,
    /// IDs of the servers it is bound to, as connections carry them; empty means all.
    pub servers: Arc<[String]>,
    /// Path in the definition, for rejections.
    pub definition_path: String,
}

/// An API as the request path runs it.
#[derive(Debug)]
pub struct CompiledApi {
    /// ID of the API.
    pub id: ApiId,
    /// Metadata for expressions, policies and logs, from the definition alone.
    pub info: Arc<ApiInfo>,
    /// Keys of dynamic properties stored in the definition. Freshly fetched values replace them.
    pub stale_properties: Box<[Text]>,
    /// The hosts and paths it serves.
    pub acceptors: Box<[Acceptor]>,
    /// The namespaces whose Routes may name it.
    pub(crate) consent: Option<RouteListener>,
    /// Its plans.
    pub security: SecurityChain,
    /// Its push plans, if it has a webhook entrypoint.
    pub push_plans: Box<[PushPlan]>,
    /// Its own flows.
    pub flows: Flows,
    /// Whether a request that matches no flow is rejected.
    pub is_match_required: bool,
    /// What it speaks over HTTP.
    pub(crate) protocol: ApiProtocol,
    /// The backend of its routes.
    pub backend: Backend,
    /// Names for groups of its paths.
    pub path_mappings: PathMappings,
    /// Its analytics and logging settings.
    pub analytics: Analytics,
    /// How it is traced, if it opts in.
    pub tracing: Option<ApiTracing>,
    /// Its response templates.
    pub templates: ErrorTemplates,
    /// What its responses announce, if it or a plan is being retired.
    pub(crate) deprecation: Option<DeprecationHeaders>,
    /// Whether it only holds the paths of an API that lacks a secret, and responds 503.
    pub is_unavailable: bool,
    is_passthrough: bool,
}

impl CompiledApi {
    /// Whether the Routes of a namespace in the cluster `tag` may name it.
    pub(crate) fn consents_to(&self, tag: &str, namespace: &str) -> bool {
        self.consent
            .as_ref()
            .is_some_and(|consent| consent.allows(tag, namespace))
    }

    /// Whether it needs an HTTP server, and `listens` is false for all that it is bound to.
    pub(crate) fn lacks_server(&self, listens: impl Fn(&str) -> bool) -> bool {
        let is_reachable = |acceptor: &Acceptor| {
            acceptor.servers.is_empty() || acceptor.servers.iter().any(|id| listens(id))
        };
        self.push_plans.is_empty()
            && self.consent.is_none()
            && !self.acceptors.is_empty()
            && !self.acceptors.iter().any(is_reachable)
    }

    /// Returns the plan of a pure passthrough API: clients are anonymous, and no flow, rule or log
    /// inspects requests.
    #[must_use]
    pub fn passthrough_plan(&self) -> Option<&CompiledPlan> {
        let plan = self.security.plans().first();
        plan.filter(|_| self.is_passthrough)
    }

    /// Whether this edge can deliver its webhooks.
    pub(super) fn can_push(&self) -> bool {
        let messages = self.protocol.messages();
        !self.push_plans.is_empty() && messages.is_some_and(|messages| messages.can_subscribe())
    }

    /// Names every field, so that a new one fails to compile until it is decided whether the fast path may ignore it.
    fn inspects_nothing(&self) -> bool {
        let Self {
            id: _,
            info: _,
            stale_properties: _,
            acceptors: _,
            consent: _,
            push_plans: _,
            is_passthrough: _,
            // The fast path checks this itself, because only some edges export spans.
            tracing: _,
            security,
            flows,
            is_match_required,
            protocol,
            backend,
            path_mappings,
            analytics,
            templates,
            deprecation,
            is_unavailable,
        } = self;
        let [plan] = security.plans() else {
            return false;
        };
        plan.security.is_anonymous()
            && plan.paths.is_none()
            && plan.except_paths.is_none()
            && plan.selection_rule.is_none()
            && plan.flows.is_empty()
            && flows.is_empty()
            && !is_match_required
            && matches!(protocol, ApiProtocol::Proxy)
            && backend.is_passthrough()
            && path_mappings.is_empty()
            && analytics.logging.is_none()
            && templates.is_empty()
            && deprecation.is_none()
            && !is_unavailable
    }
}

/// Compiles an API; `None` if this edge does not serve it. Endpoints discovered by `previous` are
/// carried over. `trace` records what the API does, for a single request.
pub(super) fn compile_api(
    object: &ApiObject,
    definition: &serde_json::Value,
    node: &NodeInfo,
    shared: &SharedResources,
    previous: Option<&CompiledApi>,
    trace: Option<&Arc<Recorder>>,
) -> Result<Option<CompiledApi>, ApiRejection> {
    let api = Api::from_canonical(definition)?;
    shared.with_resolved(object, api, node, |api| {
        compile_decrypted(object, api, node, shared, previous, trace)
    })
}

/// Compiles an API whose properties are decrypted.
fn compile_decrypted(
    object: &ApiObject,
    api: &Api,
    node: &NodeInfo,
    shared: &SharedResources,
    previous: Option<&CompiledApi>,
    trace: Option<&Arc<Recorder>>,
) -> Result<Option<CompiledApi>, ApiRejection> {
    let (mut acceptors, has_webhook) = (acceptors(api, node), api.webhook().is_some());
    let mut consent = api.route_listener().cloned();
    if api.kind == ApiKind::Native || (acceptors.is_empty() && consent.is_none() && !has_webhook) {
        return Ok(None);
    }
    let ctx = ApiContext::new(object, api, node, shared, trace);
    let info = ctx.metadata()?;
    let mode = flow_mode(api.flow_execution.mode);
    let push_plans = if has_webhook {
        ctx.push_plans(mode)?
    } else {
        Box::default()
    };
    if !ctx.has_served_plan() {
        (acceptors, consent) = (Box::default(), None);
    }
    if acceptors.is_empty() && consent.is_none() && push_plans.is_empty() {
        return Ok(None);
    }
    let plans = ctx.plans(mode)?;
    let credentials = ctx.credentials(&plans);
    let analytics = Analytics::compile(&api.analytics, Arc::clone(&credentials))
        .map_err(|error| rejection("analytics.logging.condition", &error))?;
    let (protocol, endpoints) = if api.kind == ApiKind::Message {
        let messages = MessageApi::compile(object, api, credentials, node, ctx.scope())?;
        (
            ApiProtocol::Messages(Arc::new(messages)),
            Endpoints::default(),
        )
    } else {
        let existing = previous.map(|previous| &previous.backend.endpoints);
        let built = endpoint::build(&object.id, api, node, ctx.scope(), rand::random(), existing);
        let endpoints = built.map_err(|error| rejection(error.path(), &error))?;
        let protocol = ApiProtocol::compile(api, &endpoints, &plans, ctx.scope())?;
        (protocol, endpoints)
    };
    let mut api = CompiledApi {
        id: object.id.clone(),
        stale_properties: ctx.dynamic_property_keys(),
        protocol,
        acceptors,
        consent,
        tracing: ApiTracing::of(api, Arc::clone(&analytics.credentials)),
        security: SecurityChain::new(plans).with_recorder(trace.cloned()),
        push_plans,
        flows: ctx.flows(mode)?,
        is_match_required: api.flow_execution.match_required,
        backend: Backend::new(api, endpoints, cors(api)?),
        path_mappings: path_mappings(api)?,
        analytics,
        templates: ErrorTemplates::compile(&api.response_templates)
            .map_err(|(path, error)| rejection(&path, &error))?,
        info,
        deprecation: DeprecationHeaders::compile(api),
        is_unavailable: false,
        is_passthrough: false,
    };
    api.is_passthrough = trace.is_none() && api.inspects_nothing();
    Ok(Some(api))
}

/// Compiles what an API that lacks a secret needs to respond 503; `None` if this edge would not serve it.
pub(super) fn compile_unavailable(
    object: &ApiObject,
    node: &NodeInfo,
    shared: &SharedResources,
) -> Option<CompiledApi> {
    let api = Api {
        resources: Vec::new(),
        properties: Vec::new(),
        ..Api::from_canonical(&object.definition.parse()).ok()?
    };
    let (acceptors, ctx) = (
        acceptors(&api, node),
        ApiContext::new(object, &api, node, shared, None),
    );
    let consent = api.route_listener().cloned();
    let is_reachable = !acceptors.is_empty() || consent.is_some();
    if api.kind == ApiKind::Native || !is_reachable || !ctx.has_served_plan() {
        return None;
    }
    Some(CompiledApi {
        id: object.id.clone(),
        info: ctx.metadata().ok()?,
        stale_properties: Box::default(),
        acceptors,
        consent,
        tracing: ApiTracing::of(&api, Arc::default()),
        security: SecurityChain::new(Vec::new()),
        push_plans: Box::default(),
        flows: Flows::default(),
        is_match_required: false,
        protocol: ApiProtocol::compile(&api, &Endpoints::default(), &[], ctx.scope())
            .unwrap_or_default(),
        backend: Backend::new(&api, Endpoints::default(), cors(&api).unwrap_or_default()),
        path_mappings: PathMappings::default(),
        analytics: Analytics {
            is_enabled: api.analytics.enabled,
            ..Analytics::default()
        },
        templates: ErrorTemplates::compile(&api.response_templates).unwrap_or_default(),
        deprecation: DeprecationHeaders::compile(&api),
        is_unavailable: true,
        is_passthrough: false,
    })
}

/// Returns the HTTP listeners of an API with their indexes.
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

/// Compiles the CORS rules of the first listener that has any: in practice an API has one HTTP
/// listener.
fn cors(api: &Api) -> Result<Option<Cors>, ApiRejection> {
    let found = http_listeners(api).find_map(|(index, http)| Some((index, http.cors.as_ref()?)));
    let Some((index, rules)) = found else {
        return Ok(None);
    };
    Cors::compile(rules)
        .map(Some)
        .map_err(|(field, error)| rejection(&format!("listeners[{index}].cors.{field}"), &error))
}

fn path_mappings(api: &Api) -> Result<PathMappings, ApiRejection> {
    let Some((listener, http)) =
        http_listeners(api).find(|(_, http)| !http.path_mappings.is_empty())
    else {
        return Ok(PathMappings::default());
    };
    PathMappings::compile(&http.path_mappings).map_err(|(index, error)| {
        rejection(
            &format!("listeners[{listener}].pathMappings[{index}]"),
            &error,
        )
    })
}

fn acceptors(api: &Api, node: &NodeInfo) -> Box<[Acceptor]> {
    let paths = http_listeners(api).flat_map(|(index, http)| {
        let servers = http.servers.iter();
        let servers: Arc<[String]> = servers
            .map(|id| node.servers.connection_id(id).to_owned())
            .collect();
        http.paths
            .iter()
            .enumerate()
            .map(move |(path_index, path)| Acceptor {
                host: path.host.clone(),
                path: normalise(&path.path),
                servers: Arc::clone(&servers),
                definition_path: format!("listeners[{index}].paths[{path_index}]"),
            })
    });
    paths.collect()
}
