//! Compiles and runs the `traffic-shadowing` policy.

use std::{borrow::Cow, rc::Rc, sync::Arc};

use bytes::Bytes;
use http::{
    Uri,
    header::{CONNECTION, CONTENT_LENGTH, HOST, TRANSFER_ENCODING, UPGRADE},
};
use tidegate_expression::{Requirements, Template};
use tidegate_model::api::ApiKind;
use tidegate_policy::{
    ApiTypes, BodyUse, BoxFuture, CallOptions, CallerUse, Check, CompileContext, Compiled,
    ConfigError, Declaration, Exchange, Failure, Interceptor, Invocation, OutboundCall, Phase,
    Placement, PolicyKind, Protection, Query, Services, StepReport,
};

use super::config::TrafficShadowingConfig;
use crate::{
    routing::intercept::{around_call, endpoint_method},
    support::{
        caller_value::{reads_caller, remove_parameters_of},
        header::{CompiledHeader, compile_headers},
        outbound::{absolute, encoded_url},
    },
};

/// The `traffic-shadowing` policy.
#[derive(Debug)]
pub struct TrafficShadowing;

impl PolicyKind for TrafficShadowing {
    const NAME: &'static str = "traffic-shadowing";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Configurable,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement)];
    type Config = TrafficShadowingConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        if config.target.trim().is_empty() {
            let expected = "an endpoint or an absolute URL";
            return Err(ConfigError::new("target", "\"\"", expected));
        }
        let target = ConfigError::template("target", config.target.trim())?;
        let (headers, mut needs) = compile_headers(&config.headers, "headers")?;
        needs |= target.needs();
        let shadow = Shadow {
            target_reads_caller: reads_caller(&target),
            target,
            keeps_path: config.keep_path,
            headers,
            needs,
            options: Arc::default(),
            grpc_options: Arc::new(CallOptions {
                is_http2: true,
                ..CallOptions::default()
            }),
        };

        Ok(around_call(shadow, needs))
    }
}

fn check_placement(_: &TrafficShadowingConfig, placement: &Placement<'_>, report: &mut StepReport) {
    if placement.api == Some(ApiKind::LlmProxy) {
        report.unmet = Some("another policy: no budget would count the copies of calls");
    }
}

#[derive(Clone, Debug)]
struct Shadow {
    target: Template,
    target_reads_caller: bool,
    keeps_path: bool,
    headers: Box<[CompiledHeader]>,
    /// The data that the expressions in target and headers read.
    needs: Requirements,
    options: Arc<CallOptions>,
    grpc_options: Arc<CallOptions>,
}

impl Interceptor for Shadow {
    fn repeats_request(&self) -> bool {
        true
    }

    fn around<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        inner: &'a mut dyn Invocation,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        Box::pin(async move {
            // Copied when the endpoint is called, after all request steps.
            let effort = exchange.effort(self.needs);
            let copying = exchange.run_or_offload(services, effort, self, |shadow, exchange| {
                shadow.copy(exchange)
            });
            match copying.await {
                Ok(Ok(mut call)) => match inner.request_stream() {
                    None => send(call, services),
                    // The client of a two-way call may wait for a response before it ends its request.
                    Some(stream) => {
                        let services = services.clone();
                        stream.copy(Box::new(move |body| {
                            *call.request.body_mut() = body;
                            send(call, &services);
                        }));
                    }
                },
                Ok(Err(cause)) => tracing::debug!(cause, "request not shadowed"),
                Err(cause) => tracing::debug!(%cause, "request not shadowed"),
            }
            inner.call(exchange).await
        })
    }
}

impl Shadow {
    fn copy(&self, exchange: &Exchange) -> Result<OutboundCall, String> {
        let target = self
            .target
            .evaluate_url(exchange)
            .map_err(|error| format!("target: {error}"))?
            .unwrap_or_default();
        let mut query = exchange.request.query.clone();
        if self.target_reads_caller {
            remove_parameters_of(&target, &mut query);
        }
        let mut target = Cow::Borrowed(target.trim());
        let origin = target.trim_end_matches('/');
        let is_origin = origin
            .split_once("://")
            .is_some_and(|(_, authority)| !authority.contains(['/', '?']));
        if self.keeps_path && is_origin {
            target = [origin, exchange.request.path.info()].concat().into();
        }
        let uri = destination(exchange, &target, &query)?;
        let mut headers = exchange.request.headers.clone();
        for name in [CONNECTION, CONTENT_LENGTH, HOST, TRANSFER_ENCODING, UPGRADE] {
            headers.remove(name);
        }
        for header in &self.headers {
            match header.value(exchange) {
                Ok(Some(value)) => headers.put(header.name(), &value),
                // The copy would carry the client's header of that name.
                Err(cause) if header.reads_secret() => return Err(cause),
                // As in the reference engine, any other header whose value fails to evaluate is omitted.
                Ok(None) | Err(_) => headers.remove_received(header.name()),
            }
        }
        // The client's `X_User` must not shadow an `X-User` that a step has set.
        let written = headers
            .keys()
            .filter(|name| headers.received(name).next().is_none());
        for name in written.cloned().collect::<Vec<_>>() {
            headers.remove_received(&name);
        }
        let body = exchange.request.content.bytes();
        let mut request = http::Request::new(body.cloned().unwrap_or_else(Bytes::new));
        *request.method_mut() = endpoint_method(exchange);
        *request.uri_mut() = uri;
        *request.headers_mut() = headers.into_map();
        Ok(OutboundCall {
            request,
            options: Arc::clone(if exchange.request.is_grpc() {
                &self.grpc_options
            } else {
                &self.options
            }),
        })
    }
}

/// Returns the URL of the copy: an absolute URL unchanged, or the URL of a named endpoint or group
/// followed by the path after `name:`, or else by the path below the API's. The request's query is
/// appended.
fn destination(exchange: &Exchange, target: &str, query: &Query) -> Result<Uri, String> {
    let request = &exchange.request;
    let mut url = match target.split_once(':').unwrap_or((target, "")) {
        (name, path) if !path.starts_with("//") => {
            let base = exchange.api.targets.get(name);
            let base = base.ok_or_else(|| format!("target: no endpoint '{name}'"))?;
            let path = if path.is_empty() {
                request.path.info()
            } else {
                path
            };
            let mut url = base.trim_end_matches('/').to_owned();
            if !path.starts_with('/') {
                url.push('/');
            }
            url.push_str(path);
            url
        }
        _ => target.to_owned(),
    };
    if url.starts_with("grpc://") || url.starts_with("grpcs://") {
        url.replace_range(.."grpc".len(), "http");
    }
    if let Some(query) = query.to_text() {
        url.push(if url.contains('?') { '&' } else { '?' });
        url.push_str(&query);
    }
    absolute(&encoded_url(&url))
}

fn send(call: OutboundCall, services: &Services) {
    let http = Rc::clone(&services.http);
    let task = async move {
        if let Err(error) = http.send(call).await {
            tracing::debug!(%error, "shadow request failed");
        }
    };
    if let Err(error) = services.spawn(task) {
        tracing::debug!(%error, "request not shadowed");
    }
}
