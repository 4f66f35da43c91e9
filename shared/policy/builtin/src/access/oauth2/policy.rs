//! Compiles and runs the `oauth2` policy.

use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Exchange, Outcome, Phase, PolicyKind, Progress, Protection, Services,
};

use super::{
    config::OAuth2Config,
    verifier::{OAuth2Verifier, introspection_failure, unauthorized},
};
use crate::access::bearer::bearer_token;

/// Name of the policy and of the kind of plan security.
pub const NAME: &str = "oauth2";

/// Error key used when the API has no such resource.
pub const MISSING_SERVER: &str = "OAUTH2_MISSING_SERVER";

/// Error key of a step when no token was sent.
pub const MISSING_HEADER: &str = "OAUTH2_MISSING_HEADER";

/// Error key of a step when the token is blank.
pub const MISSING_TOKEN: &str = "OAUTH2_MISSING_ACCESS_TOKEN";

/// Error key for an inactive token.
pub const INVALID_TOKEN: &str = "OAUTH2_INVALID_ACCESS_TOKEN";

/// Error key for an invalid response from the server.
pub const INVALID_RESPONSE: &str = "OAUTH2_INVALID_SERVER_RESPONSE";

/// Error key used when the token lacks scopes.
pub const INSUFFICIENT_SCOPE: &str = "OAUTH2_INSUFFICIENT_SCOPE";

/// Error key used when the server cannot be reached.
pub const SERVER_UNAVAILABLE: &str = "OAUTH2_SERVER_UNAVAILABLE";

/// The `oauth2` policy.
#[derive(Debug)]
pub struct OAuth2;

impl PolicyKind for OAuth2 {
    const NAME: &'static str = NAME;
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::Establishes,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = OAuth2Config;

    fn compile(config: OAuth2Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let verifier = OAuth2Verifier::compile(&config)?;
        let needs = verifier.needs();
        Ok(Compiled::asynchronous(Oauth2Step(verifier), needs))
    }
}

#[derive(Debug)]
struct Oauth2Step(OAuth2Verifier);

impl AsyncPolicy for Oauth2Step {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let token = match bearer_token(&exchange.request) {
            None => return Progress::Done(Outcome::Fail(unauthorized(MISSING_HEADER))),
            Some(blank) if blank.is_empty() => {
                return Progress::Done(Outcome::Fail(unauthorized(MISSING_TOKEN)));
            }
            Some(token) => token,
        };
        Progress::waiting(async move {
            let response = match self.0.introspect(&token, exchange, services).await {
                Ok(response) => response,
                Err(error) => return Outcome::Fail(introspection_failure(&error)),
            };
            match self.0.accept(token, &response, exchange) {
                Ok(()) => Outcome::Continue,
                Err(failure) => Outcome::Fail(failure),
            }
        })
    }
}
