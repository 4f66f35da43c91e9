//! The state of one request and the order of its phases.

use std::{pin::pin, sync::Arc, time::Duration};

use bytes::Bytes;
use http::{
    HeaderValue, StatusCode,
    header::{CONTENT_LENGTH, CONTENT_TYPE, HOST},
    uri::{Authority, PathAndQuery},
};
use http_body::Body as _;
use tidegate_edge_core::{
    error_keys,
    flow::{Flows, Selection},
    plan::CompiledPlan,
};
use tidegate_edge_messages::MessageFlows;
use tidegate_edge_transport::{
    body::Body, grpc::GrpcProtocol, message::Request, server::ConnectionInfo,
};
use tidegate_policy::{Exchange, ExchangeRequest, Failure, budget::Shed};

use crate::{
    analytics::Logging,
    compile::{CompiledApi, CompiledSnapshot, ServedApi},
    cors::{CorsRequest, skip_security},
    error_response::NO_CONTEXT_PATH,
    exchange::{
        Gateway,
        call::{self, Transfer},
        failures::request_timeout,
        gateway::{Arrival, Context},
        timeout::{Elapsed, with_timeout},
        transaction_ids::TransactionIds,
        worker_snapshot::Route,
    },
    forwarded_headers::EndpointIds,
};

/// How a chain of steps ended a request early.
pub(in crate::exchange) enum Interruption {
    /// A step produced the response; nothing failed.
    Responded(Box<tidegate_policy::Response>),
    /// The client gets an error.
    Failed(Box<Failure>),
}

impl From<Box<Failure>> for Interruption {
    fn from(failure: Box<Failure>) -> Self {
        Self::Failed(failure)
    }
}

/// Runs one request from arrival to response.
pub(in crate::exchange) struct RequestPipeline<'s> {
    pub(in crate::exchange) exchange: Exchange,
    pub(in crate::exchange) ids: TransactionIds,
    pub(super) endpoint_ids: EndpointIds,
    /// Identifier of the client's address.
    pub(super) anonymous: HeaderValue,
    pub(in crate::exchange) client_identifier: Option<HeaderValue>,
    pub(in crate::exchange) plan: Option<&'s CompiledPlan>,
    pub(in crate::exchange) error: Option<Box<Failure>>,
    pub(in crate::exchange) transfer: Transfer<'s>,
    /// Present if the request is a gRPC call.
    pub(in crate::exchange) grpc: Option<GrpcProtocol>,
    /// Present if the API has cross-origin rules.
    pub(in crate::exchange) cors: Option<CorsRequest>,
    /// The organisation's flows that run for this exchange.
    pub(in crate::exchange) platform: Selection,
    /// Whether the common response headers have been written.
    pub(in crate::exchange) has_common_headers: bool,
    pub(in crate::exchange) served: &'s ServedApi,
    pub(in crate::exchange) snapshot: &'s CompiledSnapshot,
    /// The server that has accepted the connection.
    pub(in crate::exchange) server_id: &'static str,
}

impl<'s> RequestPipeline<'s> {
    /// Pre-platform: IDs, the client's address, and the request as policies see it.
    #[inline]
    pub(in crate::exchange) fn begin(
        gateway: &Gateway,
        route: &Route<'s>,
        request: Request,
        connection: &ConnectionInfo,
        arrival: Arrival,
    ) -> Self {
        let Request { mut parts, body } = request;
        let ids = TransactionIds::of(&parts.headers, &gateway.ids);
        let target = parts.uri.into_parts().path_and_query;
        let target = target.unwrap_or(PathAndQuery::from_static("/"));
        let context_path = route.shared_context_path();
        let mut info = ExchangeRequest::new(parts.method, target, context_path);
        if let Some(target) = parts.raw_target {
            info.set_raw_target(target);
        }
        (info.id, info.transaction_id) = ids.to_texts();
        info.scheme = if connection.tls.is_some() {
            "https"
        } else {
            "http"
        };
        if let Some(tls) = &connection.tls {
            info.tls = Some(Arc::clone(&tls.shared));
            info.ssl = tls.ssl();
        }
        info.authority = parts
            .headers
            .take_shared(&HOST)
            .and_then(|host| Authority::from_maybe_shared(host).ok());
        info.version = parts.version;
        let forwarding = &gateway.context.settings.forwarding;
        let peer = connection.remote.ip();
        info.remote_address = gateway.client(&mut parts.headers, peer);
        if parts.has_unusual_names {
            let certificate = gateway.context.certificate_header.as_ref();
            info.unusual_names = forwarding.remove_lookalikes(&mut parts.headers, certificate);
        }
        info.is_from_trusted_proxy = forwarding.is_trusted_proxy(peer);
        info.local_address = connection.local;
        info.timestamp_ms = arrival.timestamp_ms;
        info.has_unsized_body =
            !body.is_end_stream() && parts.headers.find(&CONTENT_LENGTH).is_none();
        let grpc = parts
            .headers
            .find(&CONTENT_TYPE)
            .and_then(GrpcProtocol::from_content_type);
        ids.write(&mut parts.headers);
        info.headers = parts.headers;
        let (services, node) = (route.services(&gateway.services), &gateway.context.node);
        let mut exchange = Exchange::new(info, route.info.clone(), node.clone(), services);
        let client = exchange.request.remote_address;
        let anonymous = gateway.clients.borrow_mut().get(client).clone();
        exchange.anonymous = Some(anonymous.subscription);
        Self {
            exchange,
            anonymous: anonymous.identifier,
            ids,
            client_identifier: None,
            plan: None,
            error: None,
            endpoint_ids: forwarding.endpoint_ids,
            transfer: Transfer::new(services, peer, body, parts.interim),
            grpc,
            cors: None,
            platform: Selection::default(),
            has_common_headers: false,
            served: route.served,
            snapshot: route.snapshot,
            server_id: connection.server_id,
        }
    }

    /// Whether a policy has registered a reporter for the exchange.
    pub(in crate::exchange) fn is_reported(&self) -> bool {
        let reporting = self.exchange.reporting.as_ref();
        self.served.api.analytics.is_enabled
            && reporting.is_some_and(|reporting| !reporting.reporters.is_empty())
    }

    pub(in crate::exchange) fn is_message_api(&self) -> bool {
        self.served.api.messages.is_some()
    }

    /// Returns the problems that policies detected but allowed.
    pub(in crate::exchange) fn tolerated_errors(&self) -> &[String] {
        let reporting = self.exchange.reporting.as_deref();
        reporting.map_or(&[][..], |reporting| &reporting.tolerated_errors)
    }

    /// Starts capturing the messages if the logging condition holds.
    async fn start_capture(&mut self, logging: &Logging) {
        if let Some(condition) = logging.condition() {
            let is_logged = self
                .exchange
                .evaluate_condition(condition, self.transfer.services)
                .await;
            if !is_logged.unwrap_or(false) {
                return;
            }
        }
        let request = &self.exchange.request;
        let mut capture = logging.start_capture(request);
        let (method, path) = (&request.method, request.path.raw());
        let body = std::mem::take(&mut self.transfer.request_body);
        self.transfer.request_body =
            capture.entrypoint_request(method, path, &request.headers, body);
        self.transfer.capture = Some(capture);
    }

    /// Everything up to the response head, within the request timeout.
    pub(in crate::exchange) async fn run(&mut self, gateway: &Gateway) {
        if let Some(logging) = &self.served.api.analytics.logging
            && gateway.has_records
        {
            // Boxed to keep every exchange's future small.
            Box::pin(self.start_capture(logging)).await;
        }
        self.run_api(gateway).await;
        if !self.platform.is_empty() {
            Box::pin(self.leave_platform(gateway)).await;
        }
        if self.transfer.ai.is_some() {
            Box::pin(self.leave_ai(&gateway.context)).await;
        }
    }

    /// Responds to a request that the edge has no room for. No plan or flow runs.
    pub(in crate::exchange) async fn shed(&mut self, shed: Shed) {
        self.classify_origin(&self.served.api);
        self.fail(shed.into()).await;
    }

    /// Returns the request timeout.
    pub(in crate::exchange) fn timeout(&self, context: &Context) -> Option<Duration> {
        let limit = context.settings.request_timeout?;
        Some(
            self.served
                .api
                .ai
                .as_ref()
                .map_or(limit, |ai| limit.saturating_add(ai.call_timeout)),
        )
    }

    async fn run_api(&mut self, gateway: &Gateway) {
        let limit = self.timeout(&gateway.context);
        let result = {
            let phases = pin!(self.phases(gateway));
            with_timeout(limit, phases).await
        };
        let interruption = match result {
            Ok(Ok(())) => return,
            Ok(Err(interruption)) => interruption,
            Err(Elapsed) => {
                if let Some(call) = self.transfer.awaited.take() {
                    call.record(None, &self.exchange);
                }
                Interruption::Failed(request_timeout())
            }
        };
        match interruption {
            Interruption::Responded(response) => {
                let mut headers = response.headers;
                self.keep_step_headers(&mut headers);
                self.exchange.response.status = response.status;
                self.exchange.response.headers = headers.into();
                self.replace_body(Body::full(response.body));
            }
            // Boxed to keep every exchange's future small.
            Interruption::Failed(failure) => {
                Box::pin(self.fail(failure)).await;
            }
        }
    }

    /// Runs the phases up to the API's response; the organisation's response flows run afterwards regardless. Each phase
    /// checks for work before creating a future, since most requests have few steps.
    async fn phases(&mut self, gateway: &Gateway) -> Result<(), Interruption> {
        let (api, context) = (&self.served.api, &gateway.context);
        // First, so that browsers can read any response, including errors.
        self.classify_origin(api);
        self.select_entrypoint(api);
        if let Some(ai) = &api.ai {
            Box::pin(self.enter_ai(ai, context)).await?;
        }
        if !self.snapshot.platform().is_empty() && !self.is_client_excluded() {
            // Boxed to keep every exchange's future small.
            Box::pin(self.enter_platform(gateway)).await?;
        }
        self.map_path(api);
        let is_preflight = self.handle_preflight(api)?;
        require(!api.is_unavailable, secret_unavailable)?;
        if !is_preflight {
            self.serve_resource_metadata()?;
            self.authenticate(context).await?;
            if self.transfer.request_body.is_long_stream()
                && let Some(access) = self.access()
            {
                gateway
                    .streams
                    .watch(access, &mut self.transfer.request_body);
            }
            if self.transfer.ai.is_some() {
                self.admit_ai(gateway)?;
            }
            require(
                api.messages.is_none() || self.exchange.entrypoint.is_some(),
                no_entrypoint,
            )?;
        }

        let no_flows = Flows::default();
        let plan_flow_set = self.plan.map_or(&no_flows, |plan| &plan.flows);
        self.prepare_flows(context, plan_flow_set, api);
        let plan_flows = self.enter_flows(context, plan_flow_set).await?;
        let api_flows = self.enter_flows(context, &api.flows).await?;
        self.serve_local_message()?;
        require(
            !api.is_match_required || !plan_flows.is_empty() || !api_flows.is_empty(),
            no_flow_matches,
        )?;

        if !is_preflight && api.messages.is_some() {
            let flows = MessageFlows::new(
                (self.snapshot.platform(), &self.platform),
                (plan_flow_set, &plan_flows),
                (&api.flows, &api_flows),
            );
            Box::pin(self.enter_entrypoint(context, flows)).await?;
        }
        if !is_preflight {
            match self.access_of_long_call(context) {
                None => call::invoke(self, gateway, api).await?,
                Some(access) => {
                    Box::pin(
                        gateway
                            .streams
                            .run(access, call::invoke(self, gateway, api)),
                    )
                    .await??
                }
            }
        }

        // The same flows, in the same order.
        self.leave_flows(context, plan_flow_set, &plan_flows)
            .await?;
        self.leave_flows(context, &api.flows, &api_flows).await?;
        Ok(gateway
            .streams
            .check_after(self.waited(), || self.access())?)
    }

    /// Selects the entrypoint of a message API, which the channel selectors of all flows depend on.
    fn select_entrypoint(&mut self, api: &CompiledApi) {
        if let Some(messages) = &api.messages {
            self.exchange.entrypoint = messages.entrypoint(&self.exchange.request);
        }
    }

    /// Runs the security chain, which selects the plan.
    async fn authenticate(&mut self, context: &Context) -> Result<(), Interruption> {
        let ServedApi {
            api, subscriptions, ..
        } = self.served;
        if api.security.needs().request_content {
            self.buffer_request(context).await?;
        }
        let hasher = self.snapshot.hasher();
        let spans = self.transfer.spans.as_deref();
        let stage = spans.and_then(|spans| spans.security(self.transfer.services));
        let services = stage
            .as_ref()
            .map_or(self.transfer.services, |stage| &stage.services);
        // The plan is known even when its own check fails, for logs and templates.
        let plan = api
            .security
            .authenticate(&mut self.exchange, subscriptions, hasher, services)
            .await;
        if let Some(stage) = stage {
            stage.end(plan.as_ref().err().map(AsRef::as_ref));
        }
        self.plan = Some(plan?);
        Ok(())
    }

    /// Sets what flows can read: the context path for endpoints, the path parameters and the client identifier.
    fn prepare_flows(&mut self, context: &Context, plan_flows: &Flows, api: &CompiledApi) {
        context
            .settings
            .forwarding
            .add_prefix_header(&mut self.exchange.request);
        plan_flows.collect_parameters(&mut self.exchange);
        api.flows.collect_parameters(&mut self.exchange);
        self.client_identifier = Some(self.identify());
    }

    /// True for a client whose certificate is valid only for other APIs. Nothing runs for it before the plans reject it.
    pub(in crate::exchange) fn is_client_excluded(&self) -> bool {
        let tls = self.exchange.request.tls.as_ref();
        tls.is_some_and(|tls| self.served.subscriptions.excludes(tls))
    }

    /// Classifies the request for CORS.
    fn classify_origin(&mut self, api: &CompiledApi) {
        if let Some(cors) = &api.cors {
            let request = &self.exchange.request;
            self.cors = Some(cors.classify(&request.method, &request.headers));
        }
    }

    /// Sets the mapped path for records and policies.
    fn map_path(&mut self, api: &CompiledApi) {
        if let Some(mapped) = api.path_mappings.find(self.exchange.request.path.info()) {
            let mapped = Arc::clone(mapped);
            self.exchange.attributes.set_platform("mapped-path", mapped);
        }
    }

    /// Responds to a preflight request. If the API's flows run for preflights, stores the response
    /// in the exchange instead and returns `true`: the plan and the endpoint are then skipped.
    fn handle_preflight(&mut self, api: &CompiledApi) -> Result<bool, Interruption> {
        let (Some(cors), Some(CorsRequest::Preflight)) = (&api.cors, &self.cors) else {
            return Ok(false);
        };
        // A preflight request skips the plans, which are what rejects such a client.
        if self.is_client_excluded() {
            return Ok(false);
        }
        let headers = cors.preflight(&self.exchange.request.headers)?;
        skip_security(&mut self.exchange);
        if cors.runs_policies() {
            self.exchange.response.headers = headers.into();
            return Ok(true);
        }
        Err(Interruption::Responded(Box::new(
            tidegate_policy::Response {
                status: StatusCode::OK,
                headers,
                body: Bytes::new(),
            },
        )))
    }
}

/// The failure of an API that requires a matching flow.
pub(super) fn no_flow_matches() -> Interruption {
    let failure = Failure::new(StatusCode::NOT_FOUND);
    Box::new(failure.with_key(error_keys::NO_FLOW_MATCHES)).into()
}

/// The response to a request that no entrypoint of a message API serves, which is that for an unknown path.
pub(in crate::exchange) fn no_entrypoint() -> Interruption {
    Interruption::Responded(Box::new(tidegate_policy::Response {
        status: StatusCode::NOT_FOUND,
        headers: [(CONTENT_TYPE, HeaderValue::from_static("text/plain"))]
            .into_iter()
            .collect(),
        body: Bytes::from_static(NO_CONTEXT_PATH.as_bytes()),
    }))
}

/// The failure of an API that lacks a secret. Operators see which one; clients do not.
fn secret_unavailable() -> Interruption {
    let failure =
        Failure::new(StatusCode::SERVICE_UNAVAILABLE).with_key(error_keys::SECRET_UNAVAILABLE);
    Box::new(failure.with_message("The API is temporarily unavailable")).into()
}

/// Interrupts the request unless a condition holds.
fn require(holds: bool, interruption: fn() -> Interruption) -> Result<(), Interruption> {
    if holds { Ok(()) } else { Err(interruption()) }
}
