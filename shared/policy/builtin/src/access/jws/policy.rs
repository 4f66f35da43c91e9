//! The `jws` policy: replaces a verified message by its payload.

use std::sync::Arc;

use bytes::Bytes;
use http::{HeaderValue, StatusCode, header::CONTENT_TYPE};
use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Declaration, Exchange, Failure, Outcome, Phase, PolicyKind, Principal, Progress,
    Protection, Services,
};

use super::{config::JwsConfig, revocation::Revocations, verify::JwsVerifier};
use crate::support::{failures::offload_failure, half::MessageSide};

/// The `jws` policy.
#[derive(Debug)]
pub struct Jws;

impl PolicyKind for Jws {
    const NAME: &'static str = "jws";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Reads,
        protection: Protection::Access,
        caller: CallerUse::Establishes,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = JwsConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let check = JwsVerifier {
            checks_validity: config.check_certificate_validity == Some(true),
            keys: Default::default(),
        };
        let policy = JwsStep {
            check: Arc::new(check),
            revocations: (config.check_certificate_revocation == Some(true)).then(Revocations::new),
        };
        let needs = Requirements {
            request_content: true,
            ..Requirements::NONE
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

struct JwsStep {
    check: Arc<JwsVerifier>,
    /// Present if revocation checking is enabled.
    revocations: Option<Revocations>,
}

impl AsyncPolicy for JwsStep {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let Some(body) = MessageSide::Request.body(exchange).cloned() else {
            return Progress::Done(unauthorized("no body".to_owned()));
        };
        let (settings, now_ms) = (
            Arc::clone(&services.settings),
            services.time_and_random.now_ms(),
        );
        Progress::waiting(async move {
            let checking = services.run_or_offload(
                CostEstimate::for_bytes(body.len()),
                &self.check,
                move |check| check.verify(&body, &settings, now_ms),
            );
            let signed = match checking.await {
                Ok(Ok(signed)) => signed,
                Ok(Err(cause)) => return unauthorized(cause),
                Err(error) => return offload_failure(error),
            };
            if let Some(revocations) = &self.revocations
                && let Err(cause) = revocations.check(&signed.certificate, services).await
            {
                return unauthorized(cause);
            }
            exchange.identify(Principal::Certificate(signed.certificate.into()));
            accept(exchange, signed.payload)
        })
    }
}

fn accept(exchange: &mut Exchange, payload: Vec<u8>) -> Outcome {
    MessageSide::Request.replace_body(exchange, Bytes::from(payload));
    let value = HeaderValue::from_static("application/json");
    exchange.request.headers.set(CONTENT_TYPE, value);
    Outcome::Continue
}

fn unauthorized(cause: String) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::UNAUTHORIZED)
            .with_message("Unauthorized")
            .with_cause(cause),
    )
}
