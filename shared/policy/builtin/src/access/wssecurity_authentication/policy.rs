//! Compiles and runs the `policy-wssecurity-authentication` policy.

use http::StatusCode;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Declaration, Exchange, Failure, Outcome, Phase, PolicyKind, Progress, Protection,
    Services,
};

use super::config::WssecurityAuthenticationConfig;
use super::token;
use crate::access::user_auth::{Credentials, find_user, set_user_attributes};
use crate::support::failures::offload_failure;
use crate::support::half::MessageSide;
use crate::support::xml_text::decode;

/// Error key of this policy.
pub const UNAUTHORIZED: &str = "WSSECURITY_AUTH_UNAUTHORIZED";

/// The `policy-wssecurity-authentication` policy.
#[derive(Debug)]
pub struct WssecurityAuthentication;

impl PolicyKind for WssecurityAuthentication {
    const NAME: &'static str = "policy-wssecurity-authentication";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Reads,
        protection: Protection::Access,
        caller: CallerUse::Establishes,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = WssecurityAuthenticationConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let policy = PasswordCheck(config.authentication_providers.into());
        Ok(Compiled::asynchronous(
            policy,
            MessageSide::needs_in(ctx.phase),
        ))
    }
}

#[derive(Debug)]
struct PasswordCheck(Box<[String]>);

fn credentials(body: &[u8], content_type: Option<&str>) -> Result<Credentials, String> {
    let text = decode(body, content_type)?;
    token::credentials(&text)
}

fn reject(cause: impl std::fmt::Display) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::UNAUTHORIZED)
            .with_key(UNAUTHORIZED)
            .with_message("Unauthorized")
            .with_cause(cause),
    )
}

impl AsyncPolicy for PasswordCheck {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let half = MessageSide::Request;
        let Some(body) = half.body(exchange).cloned() else {
            return Progress::Done(reject("no body"));
        };
        let content_type = half.content_type(exchange).map(str::to_owned);
        Progress::waiting(async move {
            let reading =
                services.run_or_offload(CostEstimate::for_bytes(body.len()), &(), move |()| {
                    credentials(&body, content_type.as_deref())
                });
            let credentials = match reading.await {
                Ok(Ok(credentials)) => credentials,
                Ok(Err(cause)) => return reject(cause),
                Err(error) => return offload_failure(error),
            };
            match find_user(&self.0, &credentials, exchange, services, reject).await {
                Ok(identity) => set_user_attributes(identity, exchange),
                Err(outcome) => outcome,
            }
        })
    }
}
