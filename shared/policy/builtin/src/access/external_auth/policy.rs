//! Compiles and runs the `external-auth` policy.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use http::{
    HeaderName, StatusCode, Uri,
    header::{AUTHORIZATION, COOKIE},
};
use percent_encoding::percent_decode_str;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallError, CallOptions, CallerUse, Check, CompileContext,
    Compiled, ConfigError, Declaration, Exchange, ExchangeRequest, Failure, OutboundCall, Outcome,
    Phase, PolicyKind, Progress, Protection, Requirements, Services,
};

use super::{
    config::{AuthProtocol, ExternalAuthConfig},
    decision::{Decision, remove_header},
    grpc_check, http_check,
    principal::principal,
};
use crate::support::outbound::{absolute, trusted_certificates};

const UNAVAILABLE: &str = "EXTERNAL_AUTH_UNAVAILABLE";
const BODY_TOO_LARGE: &str = "EXTERNAL_AUTH_BODY_TOO_LARGE";
const INVALID_PATH: &str = "EXTERNAL_AUTH_INVALID_PATH";

const TIMEOUT_MS_MAX: u64 = 60_000;
const RESPONSE_BYTES_MAX: u64 = 256 * 1024;
const HEADER_NAMES_MAX: usize = 64;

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
        caller: CallerUse::Establishes,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = ExternalAuthConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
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
            Service::Http { .. } => (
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
        for name in also_owned.unwrap_or_default().iter().take(HEADER_NAMES_MAX) {
            let name = name
                .trim()
                .parse::<HeaderName>()
                .ok()
                .filter(|name| !owned.contains(name));
            owned.extend(name);
        }
        let step = AuthStep {
            options: Arc::new(CallOptions {
                connect_timeout: Duration::from_millis(timeout_ms),
                timeout: Duration::from_millis(timeout_ms),
                response_bytes_max: RESPONSE_BYTES_MAX,
                is_http2: matches!(service, Service::Grpc { .. }),
                trusted_certificates: trusted_certificates(config.trusted_certificates.as_deref())?,
                ..CallOptions::default()
            }),
            service,
            sent: header_names(sent, &format!("{section}.allowedHeaders"))?,
            owned,
            may_set_any,
            body_bytes_max: config.forward_body.max_size.unwrap_or(0) as usize,
        };
        let needs = Requirements {
            request_content: step.body_bytes_max > 0,
            ..Requirements::NONE
        };
        Ok(Compiled::asynchronous(step, needs))
    }
}

fn header_names(names: Option<Vec<String>>, path: &str) -> Result<Vec<HeaderName>, ConfigError> {
    let names = names.unwrap_or_default();
    if names.len() > HEADER_NAMES_MAX {
        return Err(ConfigError::new(
            path,
            format!("{} names", names.len()),
            format!("at most {HEADER_NAMES_MAX}"),
        ));
    }
    let mut parsed = Vec::new();
    for (index, name) in names.iter().enumerate() {
        let invalid = |_error| {
            ConfigError::new(
                format!("{path}[{index}]"),
                format!("{name:?}"),
                "a header name",
            )
        };
        let name: HeaderName = name.trim().parse().map_err(invalid)?;
        if !parsed.contains(&name) {
            parsed.push(name);
        }
    }
    Ok(parsed)
}

enum Service {
    /// The path of a request is appended to `base`.
    Http {
        base: String,
    },
    Grpc {
        method: Uri,
    },
}

impl Service {
    fn compile(config: &ExternalAuthConfig) -> Result<Self, ConfigError> {
        let target = config.target.trim().trim_end_matches('/');
        let invalid = |expected| ConfigError::new("target", format!("{target:?}"), expected);
        if config.protocol == Some(AuthProtocol::Grpc) {
            let origin = target
                .strip_prefix("grpc")
                .map_or_else(|| target.to_owned(), |rest| format!("http{rest}"));
            let method = absolute(&(origin + grpc_check::METHOD_PATH)).ok();
            let method = method.filter(|method| method.path() == grpc_check::METHOD_PATH);
            let method =
                method.ok_or_else(|| invalid("a URL without a path, such as grpc://auth:9001"))?;
            return Ok(Self::Grpc { method });
        }
        let is_base = |url: &str| absolute(url).is_ok() && !url.contains(['?', '#', '{']);
        if !is_base(target) {
            return Err(invalid(
                "a URL without a query or expressions, such as http://auth:4180",
            ));
        }
        let prefix = config
            .http
            .path
            .as_deref()
            .unwrap_or_default()
            .trim()
            .trim_matches('/');
        let base = format!("{target}/{prefix}")
            .trim_end_matches('/')
            .to_owned();
        if !is_base(&base) {
            return Err(ConfigError::new(
                "http.path",
                format!("{prefix:?}"),
                "a path without a query",
            ));
        }
        Ok(Self::Http { base })
    }
}

struct AuthStep {
    service: Service,
    options: Arc<CallOptions>,
    /// The headers that are sent to the service.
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
        self.sent.contains(name)
            || match self.service {
                Service::Http { .. } => name == AUTHORIZATION,
                Service::Grpc { .. } => self.sent.is_empty(),
            }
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

    async fn decide(
        &self,
        request: &ExchangeRequest,
        body: Option<&Bytes>,
        services: &Services,
    ) -> Result<Decision, Box<Failure>> {
        let target = match request.query.to_text() {
            Some(query) => format!("{}?{query}", request.path.raw()),
            None => request.path.raw().to_owned(),
        };
        let request = match &self.service {
            Service::Http { base } => {
                http_check::request(&format!("{base}{target}"), &self.sent, request, body)
                    .map_err(unavailable)?
            }
            Service::Grpc { method } => {
                grpc_check::request(method, &self.sent, request, &target, body)
            }
        };
        let options = Arc::clone(&self.options);
        let response = services.http.send(OutboundCall { request, options }).await;
        let response = response.map_err(|error| match error {
            CallError::Overloaded(shed) => shed.into(),
            other => unavailable(other),
        })?;
        let decision = match self.service {
            Service::Http { .. } => http_check::decision(response, &self.owned),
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
            // The service could take a forged header for one of its own, but it may replace the credentials that it reads.
            let is_read = |name: &HeaderName| {
                [AUTHORIZATION, COOKIE].contains(name) || self.sent.contains(name)
            };
            for name in self.owned.iter().filter(|name| !is_read(name)) {
                remove_header(&mut exchange.request, name);
            }
            let decided = match self.body(&exchange.request) {
                Ok(body) => self.decide(&exchange.request, body, services).await,
                Err(failure) => return Outcome::Fail(failure),
            };
            if let Ok(Decision::Allow(changes)) = &decided {
                let caller = principal(
                    &exchange.request.headers,
                    |name| self.is_sent(name),
                    changes,
                );
                exchange.identify(caller);
            }
            match decided {
                Ok(decision) => decision.apply(&self.owned, exchange),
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
