//! Passes a webhook through the request steps of its flows, as a request without a client.

use std::{
    cell::Cell,
    net::{Ipv4Addr, SocketAddr},
    pin::pin,
    rc::Rc,
    sync::Arc,
};

use http::StatusCode;
use tidegate_edge_core::{plan::subscription_info, redactor::Redactor};
use tidegate_edge_messages::{
    MessageRequest, PushRequest, PushTask, StreamFailure, WEBHOOK_ENTRYPOINT,
};
use tidegate_edge_transport::{
    body::Body,
    message::{Request, RequestParts},
    server::ConnectionInfo,
};
use tidegate_policy::{ApiInfo, Exchange, Failure};

use crate::exchange::{
    HttpWorker,
    failures::{Interruption, request_timeout},
    messages::message_flows,
    pipeline::RequestPipeline,
    protocol::Proxy,
    timeout::with_timeout,
    worker::Arrival,
    worker_snapshot::Route,
};

/// Newer properties, dictionaries and secrets for the steps of later messages.
pub(super) type NewerInfo = Rc<Cell<Option<Arc<ApiInfo>>>>;

pub(super) async fn admit(
    worker: &HttpWorker,
    task: &PushTask,
    channel: &str,
    newer_info: &NewerInfo,
) -> Result<PushRequest, Box<Failure>> {
    let (snapshot, subscription) = (worker.current(), &task.subscription);
    let found = snapshot
        .route_to(subscription.api.as_str())
        .and_then(|route| {
            let plan = route
                .served
                .api
                .push_plans
                .iter()
                .find(|plan| plan.info.id.as_str() == subscription.plan.as_str())?;
            Some((route, plan))
        });
    // The configuration has just changed, and the supervisor is about to stop this task.
    let (route, plan) = found.ok_or_else(|| Failure::new(StatusCode::SERVICE_UNAVAILABLE))?;
    worker
        .messages
        .register(&task.api, subscription.api.as_str(), |id| {
            route.snapshot.serves(id)
        });

    let subscribe = |exchange: &mut Exchange| {
        exchange.entrypoint = Some(&WEBHOOK_ENTRYPOINT);
        exchange.plan = Some(Arc::clone(&plan.info));
        exchange.subscription = Some(Arc::new(subscription_info(subscription)));
    };
    let pipeline = Box::new(begin(worker, &route, channel));
    let entering = pin!(pipeline.enter_push(plan, subscribe, message_flows));
    let edge_limit = worker.context.settings.request_timeout;
    let entered = with_timeout(route.backend.timeout.limit(edge_limit), entering).await;
    let entered = entered.unwrap_or_else(|limit| Err(request_timeout(limit).into()));
    let (mut exchange, flows) =
        entered.map_err(|interruption| failure_of(interruption, &route.served.info))?;
    let (api, services) = (&route.served.api, route.services(&worker.services));
    let logging = api.analytics.logging.as_ref();
    let is_logged = match logging.map(|logging| logging.condition()) {
        Some(Some(condition)) => exchange
            .evaluate_condition(condition, services)
            .await
            .unwrap_or(false),
        logging => logging.is_some(),
    };
    let request = MessageRequest {
        api: Arc::clone(&task.api),
        flows,
        client_identifier: subscription.id.as_str().to_owned(),
        is_transient: false,
        closing: Box::pin(std::future::pending()),
        revoked: None,
        newer_info: newer_info.clone(),
        failure: StreamFailure::default(),
        is_logged,
        trace: None,
    };
    let tracing = worker
        .tracing(api)
        .map(|(tracer, tracing)| (tracer.clone(), Redactor::of(&exchange.request, tracing)));
    Ok(PushRequest {
        request,
        exchange,
        tracing,
    })
}

fn begin<'s>(worker: &'s HttpWorker, route: &'s Route<'s>, channel: &str) -> RequestPipeline<'s> {
    let parts = RequestParts {
        uri: channel.parse().unwrap_or_default(),
        ..RequestParts::default()
    };
    let unspecified = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
    let connection = ConnectionInfo {
        gateway: None,
        remote: unspecified,
        local: unspecified,
        tls: None,
        server_id: "",
        slot: Default::default(),
    };
    let request = Request {
        parts: Box::new(parts),
        body: Body::Empty,
    };
    let (protocol, arrival) = (Box::new(Proxy), Arrival::now());
    RequestPipeline::begin(worker, route, protocol, request, &connection, arrival)
}

fn failure_of(interruption: Interruption, api: &ApiInfo) -> Box<Failure> {
    let mut failure = match interruption {
        Interruption::Failed(failure) => failure,
        Interruption::Responded(response) => {
            Box::new(Failure::new(response.status).with_message("a request step has responded"))
        }
    };
    if let Some(secrets) = &api.secrets {
        failure.mask(secrets.masker());
    }
    failure
}
