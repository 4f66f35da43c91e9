//! Compiles and runs the `mock` policy.

use std::sync::Arc;

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, StatusCode, header::CONTENT_TYPE};
use tidegate_expression::{Requirements, Template};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Invoker, MockResponse, Outcome, Phase, Placement, PolicyKind,
    Protection, Responder, StepReport,
};

use super::config::MockConfig;
use crate::support::{
    escaping,
    header::{CompiledHeader, compile_headers},
};

/// The `mock` policy.
#[derive(Debug)]
pub struct Mock;

impl PolicyKind for Mock {
    const NAME: &'static str = "mock";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Routing,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement)];
    type Config = MockConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (headers, mut needs) = compile_headers(&config.headers, "headers")?;
        let template = ConfigError::template("content", config.content.as_deref().unwrap_or(""))?;
        needs |= template.needs();
        let content = match template.as_literal() {
            Some(text) => Content::Literal {
                bytes: Bytes::copy_from_slice(text.as_bytes()),
                content_type: content_type(text),
            },
            None => Content::Computed(template),
        };
        let step = MockStep(Arc::new(MockResponder {
            status: config.status.0,
            headers,
            content,
            escape_values: config.escape_values,
            needs,
        }));
        Ok(Compiled::inline(step, needs.without_cost()))
    }
}

fn check_placement(config: &MockConfig, _: &Placement<'_>, report: &mut StepReport) {
    if config.status.0.is_client_error() {
        report.protection = Protection::Access;
    }
}

/// The step only sets the invoker, which evaluates the expressions after the last request step.
#[derive(Debug)]
struct MockStep(Arc<dyn Responder>);

#[derive(Debug)]
struct MockResponder {
    status: StatusCode,
    headers: Box<[CompiledHeader]>,
    content: Content,
    escape_values: bool,
    needs: Requirements,
}

#[derive(Debug)]
enum Content {
    Literal {
        bytes: Bytes,
        content_type: Option<HeaderValue>,
    },
    Computed(Template),
}

impl InlinePolicy for MockStep {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        exchange.invoker = Invoker::Computed(Arc::clone(&self.0));
        Outcome::Continue
    }
}

impl Responder for MockResponder {
    fn needs(&self) -> Requirements {
        self.needs
    }

    fn respond(&self, exchange: &Exchange) -> Result<MockResponse, Box<Failure>> {
        self.response(exchange).map_err(|cause| {
            let failure = Failure::new(StatusCode::INTERNAL_SERVER_ERROR);
            Box::new(
                failure
                    .with_message("Internal Server Error")
                    .with_cause(cause),
            )
        })
    }
}

impl MockResponder {
    fn response(&self, exchange: &Exchange) -> Result<MockResponse, String> {
        let mut headers = HeaderMap::new();
        for header in &self.headers {
            // As in the reference engine, a header whose value fails to evaluate is omitted.
            if let Ok(Some(value)) = header.value(exchange) {
                header.put(value, &mut headers)?;
            }
        }
        let (content, guessed) = match &self.content {
            Content::Literal {
                bytes,
                content_type,
            } => (bytes.clone(), content_type.clone()),
            Content::Computed(template) => {
                let escaping = escaping::for_headers(self.escape_values, &headers);
                let text = template
                    .evaluate_document(exchange, escaping)
                    .map_err(|error| format!("content: {error}"))?
                    .ok_or("content: the expression is null")?;
                let guessed = content_type(&text);
                (Bytes::from(text.into_owned()), guessed)
            }
        };
        if let Some(guessed) = guessed
            && !headers.contains_key(CONTENT_TYPE)
        {
            headers.insert(CONTENT_TYPE, guessed);
        }
        Ok(MockResponse {
            status: self.status,
            headers,
            content,
        })
    }
}

/// Guesses the content type from how the text begins; empty text has none.
fn content_type(text: &str) -> Option<HeaderValue> {
    let text = text.trim_start();
    let begins_with = |tag: &str| {
        text.get(..tag.len())
            .is_some_and(|begin| begin.eq_ignore_ascii_case(tag))
    };
    Some(HeaderValue::from_static(match text.bytes().next()? {
        b'{' | b'[' => "application/json",
        b'<' if begins_with("<!doctype html") || begins_with("<html") => "text/html",
        b'<' => "text/xml",
        _ => "text/plain",
    }))
}
