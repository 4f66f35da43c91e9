//! Compiles and runs the `external-auth` policy.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use http::{
    HeaderName, StatusCode,
    header::{AUTHORIZATION, COOKIE},
};
use percent_encoding::percent_decode_str;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallError, CallOptions, CallerUse, Check, CompileContext,
    Compiled, ConfigError, Declaration, Exchange, ExchangeRequest, Failure, OutboundCall, Outcome,
    Phase, PolicyKind, Progress, Protection, Requirements, Services,
};

use super::{
    checked_request::CheckedRequest,
    config::ExternalAuthConfig,
    decision::{Decision, remove_header},
    grpc_check,
    header_names::{expanded, header_names, is_listed, prefix},
    http_check,
    principal::principal,
    service::Service,
    warnings,
};
use crate::support::{environment_step::per_environment, outbound::trusted_certificates};

const UNAVAILABLE: &str = "EXTERNAL_AUTH_UNAVAILABLE";
const BODY_TOO_LARGE: &str = "EXTERNAL_AUTH_BODY_TOO_LARGE";
const INVALID_PATH: &str = "EXTERNAL_AUTH_INVALID_PATH";

const TIMEOUT_MS_MAX: u64 = 60_000;
const RESPONSE_BYTES_MAX: u64 = 256 * 1024;

/// The `external-auth` policy.
#[derive(Debug)]
pub struct ExternalAuth;

impl PolicyKind for ExternalAuth {
    const NAME: &'static str = "external-auth";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Configurable,
        protection: Protection::Access,
        caller: CallerUse::EstablishesUnnamed,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(warnings::check)];
    type Config = ExternalAuthConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        per_environment(config, Self::compile_resolved, |cause| {
            Outcome::fail(unavailable(cause))
        })
    }
}

impl ExternalAuth {
    fn compile_resolved(config: ExternalAuthConfig) -> Result<Compiled, ConfigError> {
        let timeout_ms = config.timeout.unwrap_or(1000);
        if !(1..=TIMEOUT_MS_MAX).contains(&timeout_ms) {
            return Err(ConfigError::new(
                "timeout",
                timeout_ms.to_string(),
                format!("1 to {TIMEOUT_MS_MAX} milliseconds"),
            ));
        }
        let service = Service::compile(&config)?;
        let (section, sent, owned, also_owned) = match service {
            Service::Http { .. } | Service::ForwardAuth { .. } => (
                "http",
                config.http.allowed_headers,
                config.http.allowed_response_headers,
                config.grpc.allowed_response_headers,
            ),
            Service::Grpc { .. } => (
                "grpc",
                config.grpc.allowed_headers,
                config.grpc.allowed_response_headers,
                config.http.allowed_response_headers,
            ),
        };
        let mut owned = header_names(owned, &format!("{section}.allowedResponseHeaders"))?;
        let may_set_any = owned.is_empty();
        // The endpoint trusts these too. An invalid name, which no client can send, must not stop a deployed API.
        for name in also_owned.unwrap_or_default() {
            let name = name
                .trim()
                .parse::<HeaderName>()
                .ok()
                .filter(|name| !owned.contains(name));
            owned.extend(name);
        }
        let sent = header_names(sent, &format!("{section}.allowedHeaders"))?;
        let body_bytes_max = config.forward_body.max_size.unwrap_or(0) as usize;
        let step = AuthStep {
            options: Arc::new(CallOptions {
                connect_timeout: Duration::from_millis(timeout_ms),
                timeout: Duration::from_millis(timeout_ms),
                response_bytes_max: RESPONSE_BYTES_MAX,
                is_http2: matches!(service, Service::Grpc { .. }),
                trusted_certificates: trusted_certificates(config.trusted_certificates.as_deref())?,
                tolerates_duplicates: true,
                ..CallOptions::default()
            }),
            sent: service.sent_headers(sent, body_bytes_max > 0),
            service,
            owned,
            may_set_any,
            body_bytes_max,
        };
        let needs = Requirements {
            request_content: step.body_bytes_max > 0,
            ..Requirements::NONE
        };
        Ok(Compiled::asynchronous(step, needs))
    }
}

struct AuthStep {
    service: Service,
    options: Arc<CallOptions>,
    /// The headers that are sent to the service; all if there are none.
    sent: Vec<HeaderName>,
    /// The headers that only the service may set.
    owned: Vec<HeaderName>,
    /// Whether a gRPC service may set other headers too.
    may_set_any: bool,
    /// 0 if no body is sent.
    body_bytes_max: usize,
}

impl AuthStep {
    fn is_sent(&self, name: &HeaderName) -> bool {
        self.sent.is_empty() || is_listed(&self.sent, name)
    }

    /// Returns the body to send, or why the request cannot be checked.
    fn body<'r>(&self, request: &'r ExchangeRequest) -> Result<Option<&'r Bytes>, Box<Failure>> {
        let body = request.content.bytes().filter(|_| self.body_bytes_max > 0);
        // The service and the endpoint could resolve such a path differently, and it could leave the prefix of the check.
        let decoded = percent_decode_str(request.path.raw()).decode_utf8_lossy();
        let (status, key, message) = if decoded
            .split(['/', '\\', ';'])
            .any(|segment| segment == "..")
        {
            (
                StatusCode::BAD_REQUEST,
                INVALID_PATH,
                "The path has a dot segment",
            )
        } else if request.path.raw().starts_with("//")
            && matches!(self.service, Service::ForwardAuth { .. })
        {
            // A service that parses `X-Forwarded-Uri` as a URL takes the first segment for a host.
            (
                StatusCode::BAD_REQUEST,
                INVALID_PATH,
                "The path starts with two slashes",
            )
        } else if body.is_some_and(|body| body.len() > self.body_bytes_max) {
            (
                StatusCode::PAYLOAD_TOO_LARGE,
                BODY_TOO_LARGE,
                "The body is too large to be authorised",
            )
        } else {
            return Ok(body);
        };
        Err(Box::new(
            Failure::new(status).with_key(key).with_message(message),
        ))
    }

    /// If a step has chosen another method for the endpoint, the service must allow both.
    async fn decide(
        &self,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Decision, Box<Failure>> {
        let (request, overridden) = (&exchange.request, exchange.overridden_method());
        let checked = CheckedRequest {
            request,
            method: &request.method,
            target: match request.query.to_text() {
                Some(query) => format!("{}?{query}", request.path.raw()),
                None => request.path.raw().to_owned(),
            },
            body: self.body(request)?,
            address: request.remote_address,
        };
        let decision = self.call(&checked, services).await?;
        if let (Decision::Allow(_), Some(method)) = (&decision, &overridden) {
            let second = self
                .call(&CheckedRequest { method, ..checked }, services)
                .await?;
            if matches!(second, Decision::Deny(_)) {
                return Ok(second);
            }
        }
        Ok(decision)
    }

    async fn call(
        &self,
        checked: &CheckedRequest<'_>,
        services: &Services,
    ) -> Result<Decision, Box<Failure>> {
        let request = match &self.service {
            Service::Http { base, .. } => http_check::repeated(base, &self.sent, checked),
            Service::ForwardAuth { url, .. } => {
                http_check::described(url.clone(), &self.sent, checked)
            }
            Service::Grpc { method } => Ok(grpc_check::request(method, &self.sent, checked)),
        };
        let request = request.map_err(unavailable)?;
        let options = Arc::clone(&self.options);
        let response = services.http.send(OutboundCall { request, options }).await;
        let response = response.map_err(|error| match error {
            CallError::Overloaded(shed) => shed.into(),
            other => unavailable(other),
        })?;
        let decision = match &self.service {
            Service::Http { rules, .. } | Service::ForwardAuth { rules, .. } => {
                rules.decision(response, &self.owned, checked.request)
            }
            Service::Grpc { .. } if self.may_set_any => grpc_check::decision(&response, &[]),
            Service::Grpc { .. } => grpc_check::decision(&response, &self.owned),
        };
        Ok(decision.map_err(unavailable)?)
    }
}

impl AsyncPolicy for AuthStep {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        Progress::waiting(async move {
            let owned = expanded(&self.owned, &exchange.request.headers);
            // The names of trailers are not known yet.
            if self
                .owned
                .iter()
                .any(|name| prefix(name.as_str()).is_some())
            {
                exchange.request.restrict_trailers(&[]);
            }
            // The service could take a forged header for one of its own, but it may replace the credentials that it reads.
            let is_read = |name: &HeaderName| {
                [AUTHORIZATION, COOKIE].contains(name) || self.sent.contains(name)
            };
            for name in owned.iter().filter(|name| !is_read(name)) {
                remove_header(&mut exchange.request, name);
            }
            let decided = self.decide(exchange, services).await;
            if let Ok(Decision::Allow(changes)) = &decided {
                let caller = principal(
                    &exchange.request.headers,
                    |name| self.is_sent(name),
                    changes,
                );
                exchange.identify(caller);
            }
            match decided {
                Ok(decision) => decision.apply(&owned, exchange),
                Err(failure) => Outcome::Fail(failure),
            }
        })
    }
}

fn unavailable(cause: impl std::fmt::Display) -> Failure {
    Failure::new(StatusCode::SERVICE_UNAVAILABLE)
        .with_key(UNAVAILABLE)
        .with_message("Service Unavailable")
        .with_cause(format!("external-auth: {cause}"))
}
