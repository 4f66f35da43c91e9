//! Compiles and runs the `xml-validation` policy.

use std::sync::Arc;

use http::StatusCode;
use tidegate_expression::{Template, Text};
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Declaration, Exchange, Failure, Outcome, Phase, PolicyKind, Progress, Protection,
    Services,
};
use tidegate_xsd::Schema;

use super::config::XmlValidationConfig;
use crate::support::failures::offload_failure;
use crate::support::half::MessageSide;
use crate::support::xml_text::decode;
use crate::validation::threat::{has_other_type, unsupported_media_type};

/// Error key for an invalid body.
pub const INVALID_PAYLOAD: &str = "XML_INVALID_PAYLOAD";

/// Maximum number of characters of a violation in the log.
const CAUSE_CHARACTERS_MAX: usize = 500;

/// The `xml-validation` policy.
#[derive(Debug)]
pub struct XmlValidation;

impl PolicyKind for XmlValidation {
    const NAME: &'static str = "xml-validation";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Reads,
        protection: Protection::Validation,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = XmlValidationConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let schema = Schema::compile(&config.xsd_schema).map_err(|error| {
            let line = line_of(&config.xsd_schema, error.position);
            let found = format!("line {line}: {}", error.found);
            ConfigError::new("xsdSchema", found, error.expected)
        })?;
        let error_message = config
            .error_message
            .as_deref()
            .filter(|message| !message.is_empty())
            .map(|message| ConfigError::template("errorMessage", message))
            .transpose()?;
        let mut needs = MessageSide::needs_in(ctx.phase);
        if let Some(message) = &error_message {
            needs |= message.needs();
        }
        let policy = Validation {
            schema: Arc::new(schema),
            error_message,
            rejects_other_types: config.reject_other_types == Some(true),
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

/// Returns the one-based line number of a byte offset.
fn line_of(text: &str, position: u64) -> usize {
    let position = usize::try_from(position).unwrap_or(usize::MAX);
    let before = text.bytes().take(position);
    before.filter(|byte| *byte == b'\n').count() + 1
}

#[derive(Debug)]
struct Validation {
    schema: Arc<Schema>,
    error_message: Option<Template>,
    rejects_other_types: bool,
}

fn check(schema: &Schema, body: &[u8], content_type: Option<&str>) -> Result<(), String> {
    let text = decode(body, content_type)?;
    schema.check(&text).map_err(|error| error.to_string())
}

impl AsyncPolicy for Validation {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        if self.rejects_other_types && has_other_type(&exchange.request, &["xml"]) {
            return Progress::Done(unsupported_media_type("XML"));
        }
        let half = MessageSide::Request;
        let body = half.body(exchange).cloned().unwrap_or_default();
        let content_type = half.content_type(exchange).map(str::to_owned);
        Progress::waiting(async move {
            let checking = services.run_or_offload(
                CostEstimate::for_bytes(body.len()),
                &self.schema,
                move |schema| check(schema, &body, content_type.as_deref()),
            );
            match checking.await {
                Ok(Ok(())) => Outcome::Continue,
                Ok(Err(cause)) => self.reject(exchange, &cause),
                Err(error) => offload_failure(error),
            }
        })
    }
}

impl Validation {
    fn reject(&self, exchange: &Exchange, cause: &str) -> Outcome {
        let cause: String = cause.chars().take(CAUSE_CHARACTERS_MAX).collect();
        let mut failure = Failure::new(StatusCode::BAD_REQUEST)
            .with_key(INVALID_PAYLOAD)
            .with_cause(cause);
        let configured = self
            .error_message
            .as_ref()
            .and_then(|template| template.evaluate_text(exchange).ok().flatten());
        match configured {
            Some(text) => {
                failure.message = Some(Text::from(text.into_owned()));
                failure.content_type = Some(Text::constant("application/xml"));
            }
            None => failure.message = Some(Text::constant("Bad Request")),
        }
        Outcome::fail(failure)
    }
}
