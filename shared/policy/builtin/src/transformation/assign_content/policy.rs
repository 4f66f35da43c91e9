//! Compiles and runs the `policy-assign-content` policy.

use bytes::Bytes;
use http::StatusCode;
use tidegate_freemarker::Template;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, PolicyKind, Protection,
};

use super::config::AssignContentConfig;
use crate::support::{
    freemarker::body_error,
    half::{MessageSide, WITH_MESSAGES},
};

/// The `policy-assign-content` policy.
#[derive(Debug)]
pub struct AssignContent;

impl PolicyKind for AssignContent {
    const NAME: &'static str = "policy-assign-content";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Configurable,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Deployment(unsupported_format)];
    type Config = AssignContentConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let template = Template::compile(&config.body).map_err(body_error)?;
        let needs = template.needs();
        Ok(Compiled::inline(AssignContentStep(template), needs))
    }
}

fn unsupported_format(config: &AssignContentConfig) -> Vec<ConfigError> {
    Vec::from_iter(Template::undeployable(&config.body).map(body_error))
}

#[derive(Debug)]
struct AssignContentStep(Template);

impl AssignContentStep {
    fn apply(&self, exchange: &mut Exchange, half: MessageSide) -> Outcome {
        match self.0.render(exchange) {
            Ok(text) => {
                half.replace_body(exchange, Bytes::from(text));
                Outcome::Continue
            }
            Err(cause) => Outcome::fail(
                Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                    .with_message("Unable to assign body content")
                    .with_cause(cause),
            ),
        }
    }
}

impl InlinePolicy for AssignContentStep {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        self.apply(exchange, MessageSide::Request)
    }

    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        self.apply(exchange, MessageSide::Response)
    }

    fn on_message(&self, exchange: &mut Exchange) -> Outcome {
        self.on_request(exchange)
    }
}
