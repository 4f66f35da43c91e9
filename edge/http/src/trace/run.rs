//! Runs one request through a draft, on a worker that is made for it.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use http::{HeaderName, HeaderValue, Request, Uri, header::CONTENT_LENGTH};
use tidegate_edge_core::{
    access_log::LoggedMessage,
    compile::{NodeFacts, RefusedApi, SERVER_IDS},
    discovery::DiscoveredGroup,
    outbound::ServiceSettings,
    plan::{KeyPlace, Security},
    trace::{Change, Recorder},
    watch::Watched as _,
};
use tidegate_edge_transport::{
    body::Body, h1, message::Request as Message, server::ConnectionFacts,
};
use tidegate_model::{ApiObject, SubscriptionObject};
use tidegate_policy::LocalLimiter;
use tokio::time::Instant;

use super::{EndpointAttempts, EndpointTrace, PlanTrace, Trace, TracedMessage, mask::Secrets};
use crate::{
    Gateway, GatewayParts, GatewaySettings, Live,
    compile::{self, CompiledApi, CompiledSnapshot},
    exchange::Ended,
    metrics::Metrics,
};

/// Time that the sources of discovered endpoints have for their first answer.
const DISCOVERY_MAX: Duration = Duration::from_secs(3);

/// Text of all changes together that is told.
const CHANGES_BYTES_MAX: usize = 1024 * 1024;

/// How often it is looked whether they have.
const LOOK_EVERY: Duration = Duration::from_millis(10);

/// An API that is to be tried.
#[derive(Debug)]
pub struct Draft {
    /// The API as it would be deployed.
    pub object: Arc<ApiObject>,
    /// Its accepted subscriptions.
    pub subscriptions: Vec<Arc<SubscriptionObject>>,
}

/// The edge that tries it.
#[derive(Debug, Clone)]
pub struct TraceSettings {
    /// The edge.
    pub node: NodeFacts,
    /// As for clients; limits are counted apart.
    pub gateway: GatewaySettings,
}

/// Why there is no trace.
#[derive(Debug, thiserror::Error)]
pub enum TraceError {
    /// The edge would refuse the draft.
    #[error(transparent)]
    Refused(#[from] RefusedApi),
    /// The request is for none of the draft's hosts and paths.
    #[error("the request is for none of the API's paths: {0}")]
    NotFound(String),
    /// Clients would get 400 before any API sees the request.
    #[error("the target has a segment that may lead elsewhere")]
    Target,
    /// The worker cannot be made.
    #[error("no worker for the request")]
    Worker(#[from] io::Error),
}

/// Compiles `draft` beside the `active` configuration and sends `request` through it, for at most `time_max`.
///
/// `request` has its target in origin form, and `Host`. Blocks: call it on a thread of its own.
///
/// # Errors
/// Says why the request cannot be tried; whatever becomes of it when it can is a [`Trace`].
pub fn run(
    draft: Draft,
    request: Request<Bytes>,
    active: &CompiledSnapshot,
    settings: TraceSettings,
    time_max: Duration,
) -> Result<Trace, TraceError> {
    let TraceSettings { node, gateway } = settings;
    let recorder = Arc::new(Recorder::default());
    let Draft {
        object,
        subscriptions,
    } = draft;
    let snapshot = compile::compile_draft(&object, subscriptions, active, &node, &recorder)?;
    let snapshot = Arc::new(snapshot);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .max_blocking_threads(2)
        .build_local(tokio::runtime::LocalOptions::default())?;
    let traced = runtime.block_on(async {
        let deadline = Instant::now() + time_max;
        let live = Arc::new(Live::new());
        live.store(Arc::clone(&snapshot));
        discover(&live, deadline).await;
        let gateway = Gateway::new(GatewayParts {
            live,
            metrics: Metrics::new().worker(),
            access_log: None,
            node: &node,
            settings: GatewaySettings {
                services: ServiceSettings {
                    limiter: Arc::new(LocalLimiter::default()),
                    ..gateway.services
                },
                ..gateway
            },
            workers: 1,
        });
        trace(&gateway, &snapshot, &object, request, deadline).await
    });
    // What policies left running, such as shadowed traffic, ends here.
    runtime.shutdown_background();
    let (ended, secrets) = traced?;
    Ok(finish(ended, &secrets, &recorder, &snapshot))
}

/// Asks for the endpoints that are discovered. After a deployment that goes on beside the requests; here the only request
/// waits for it.
async fn discover(live: &Live, deadline: Instant) {
    let deadline = deadline.min(Instant::now() + DISCOVERY_MAX);
    let tried = |group: &DiscoveredGroup| {
        let report = group.report();
        report.answers + report.failures
    };
    let groups = live.discovered();
    let before: Vec<u64> = groups.iter().map(tried).collect();
    for group in &groups {
        group.spawn_discovery();
    }
    let is_open = |(group, before): (&DiscoveredGroup, &u64)| tried(group) == *before;
    while groups.iter().zip(&before).any(is_open) && Instant::now() < deadline {
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

async fn trace(
    gateway: &Gateway,
    snapshot: &CompiledSnapshot,
    object: &ApiObject,
    request: Request<Bytes>,
    deadline: Instant,
) -> Result<(Ended, Secrets), TraceError> {
    let places = key_places(snapshot);
    let hidden: Arc<[HeaderName]> = places
        .iter()
        .filter_map(|place| place.header().cloned())
        .collect();
    let (mut parts, body) = request.into_parts();
    let target = parts.uri.path_and_query().cloned();
    let target = target.map(h1::plainly_spelled).and_then(Result::ok);
    parts.uri = Uri::from(target.ok_or(TraceError::Target)?);
    h1::strip_hop_by_hop(&mut parts.headers);
    parts.headers.remove(CONTENT_LENGTH);
    if !body.is_empty() {
        let length = HeaderValue::from(body.len());
        parts.headers.insert(CONTENT_LENGTH, length);
    }
    let message = || {
        let request = Request::from_parts(parts.clone(), Body::full(body.clone()));
        Message::from(request)
    };
    let secrets = Secrets::of(&message().parts, object, &places);
    let local = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);
    for server_id in SERVER_IDS {
        let connection = ConnectionFacts {
            remote: local,
            local,
            tls: None,
            server_id,
        };
        let traced = gateway.trace(message(), &connection, Arc::clone(&hidden), deadline);
        if let Some(ended) = traced.await {
            return Ok((ended, secrets));
        }
    }
    Err(TraceError::NotFound(addresses(snapshot)))
}

fn apis(snapshot: &CompiledSnapshot) -> impl Iterator<Item = &CompiledApi> {
    snapshot.apis().iter().map(|served| &*served.api)
}

fn key_places(snapshot: &CompiledSnapshot) -> Vec<&KeyPlace> {
    let plans = apis(snapshot).flat_map(|api| api.security.plans());
    plans
        .filter_map(|plan| match &plan.security {
            Security::ApiKey(place) => Some(place),
            _ => None,
        })
        .collect()
}

/// Where the draft answers, for people.
fn addresses(snapshot: &CompiledSnapshot) -> String {
    let acceptors = apis(snapshot).flat_map(|api| &api.acceptors);
    let addresses = acceptors.map(|acceptor| {
        let host = acceptor.host.as_deref().unwrap_or_default();
        format!("{host}{}", acceptor.path)
    });
    addresses.collect::<Vec<_>>().join(", ")
}

fn finish(
    ended: Ended,
    secrets: &Secrets,
    recorder: &Recorder,
    snapshot: &CompiledSnapshot,
) -> Trace {
    let record = recorder.take();
    let reason = |id: &str| {
        if ended.plan.as_deref() == Some(id) {
            return None;
        }
        let passed = record.passed_plans.iter().find(|(passed, _)| passed == id);
        let reason = passed.map(|(_, reason)| reason.clone());
        Some(reason.unwrap_or_else(|| "it was not looked at".to_owned()))
    };
    let plans = apis(snapshot).flat_map(|api| api.security.plans());
    let plans = plans.map(|plan| PlanTrace {
        id: plan.facts.id.to_string(),
        name: plan.facts.name.to_string(),
        security: plan.security.kind(),
        reason: reason(&plan.facts.id),
    });
    let plans = plans.collect();
    let log = ended.log;
    // Without a call that has ended there may still be one that began.
    let (authority, duration) = ended.called.unwrap_or_default();
    let (sent, received) = (log.endpoint_request, log.endpoint_response);
    let endpoint = sent.map(|sent| EndpointTrace {
        url: format!("{authority}{}", sent.uri.as_deref().unwrap_or_default()),
        duration,
        request: message(sent),
        response: received.map(message),
        attempts: attempts(snapshot),
    });
    let mut trace = Trace {
        plans,
        flows: record.flows,
        steps: record.steps,
        steps_left_out: record.steps_left_out,
        endpoint,
        response: log.entrypoint_response.map(message),
        failure: ended.failure.as_deref().map(Into::into),
        duration: ended.duration,
        is_timed_out: !ended.is_in_time,
    };
    secrets.hide_in(&mut trace, &ended.masks);
    leave_out(&mut trace);
    trace
}

/// Keeps the first steps whose changes fit.
fn leave_out(trace: &mut Trace) {
    let mut bytes = 0;
    let texts = |change: &Change| {
        let texts = [&change.before, &change.after].into_iter().flatten();
        texts.map(String::len).sum::<usize>()
    };
    let fit = trace.steps.iter().take_while(|step| {
        bytes += step.changes.iter().map(texts).sum::<usize>();
        bytes <= CHANGES_BYTES_MAX
    });
    let fit = fit.count();
    trace.steps_left_out += trace.steps.len() - fit;
    trace.steps.truncate(fit);
}

/// The endpoints of the draft count their calls, as all do.
fn attempts(snapshot: &CompiledSnapshot) -> Vec<EndpointAttempts> {
    let groups = apis(snapshot).flat_map(|api| api.endpoints.groups());
    let mut attempts = Vec::new();
    for group in groups {
        for endpoint in group.endpoints() {
            if let Some(counts) = endpoint.traffic.counts() {
                attempts.push(EndpointAttempts {
                    group: group.name().to_owned(),
                    endpoint: endpoint.name.to_string(),
                    answered: counts.answered(),
                    unanswered: counts.unanswered(),
                });
            }
        }
    }
    attempts
}

fn message(logged: LoggedMessage) -> TracedMessage {
    let headers = logged.headers.unwrap_or_default().into_iter();
    TracedMessage {
        method: logged.method,
        status: logged.status,
        headers: headers
            .flat_map(|(name, values)| values.into_iter().map(move |value| (name.clone(), value)))
            .collect(),
        body: logged.body.unwrap_or_default(),
    }
}
