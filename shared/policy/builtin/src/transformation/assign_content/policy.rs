//! Compiles and runs the `policy-assign-content` policy.

use bytes::Bytes;
use http::StatusCode;
use tidegate_expression::Escaping;
use tidegate_freemarker::Template;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::config::AssignContentConfig;
use crate::support::{
    escaping,
    freemarker::{body_blockers, body_error},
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
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Deployment(blockers)];
    type Config = AssignContentConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let template = Template::compile(&config.body).map_err(body_error)?;
        let mut needs = template.needs();
        let reads_response = needs.response_content;
        // The status and headers of a partial response would not fit the new body.
        needs.response_content |= ctx.phase == Phase::Response;
        // `Content-Type` describes the old body, and a client may have chosen it.
        let escaping = escaping::configured(config.escape_values, Escaping::Detected);
        Ok(Compiled::inline(
            AssignContentStep {
                template,
                escaping,
                reads_response,
            },
            needs,
        ))
    }
}

fn blockers(config: &AssignContentConfig) -> Vec<ConfigError> {
    body_blockers(&config.body, config.escape_values)
}

#[derive(Debug)]
struct AssignContentStep {
    template: Template,
    escaping: Escaping,
    reads_response: bool,
}

impl AssignContentStep {
    fn apply(&self, exchange: &mut Exchange, half: MessageSide) -> Outcome {
        match self.template.render_document(exchange, self.escaping) {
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
    fn ignores_body(&self, phase: Phase, _exchange: &Exchange) -> bool {
        phase == Phase::Response && !self.reads_response
    }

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
