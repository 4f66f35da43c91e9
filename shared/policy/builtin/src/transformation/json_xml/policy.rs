//! Compiles and runs the `json-xml` policy.

use std::{borrow::Cow, sync::Arc};

use http::{HeaderValue, StatusCode};
use tidegate_json::{Document, LazyDocument, View, quote_rounded};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, CostEstimate,
    Declaration, Exchange, Failure, Outcome, PolicyKind, Progress, Protection, Services,
};

use super::{config::JsonXmlConfig, write};
use crate::support::{
    failures::offload_failure,
    half::{EitherHalf, MessageSide, WITH_MESSAGES, on_either_half},
    xml_name::is_name,
    xml_text::decode,
};

/// Error key for a body that is not a JSON object or cannot be represented as XML.
pub const FAILURE_KEY: &str = "JSON_INVALID_PAYLOAD";

/// The `json-xml` policy.
#[derive(Debug)]
pub struct JsonXml;

impl PolicyKind for JsonXml {
    const NAME: &'static str = "json-xml";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Reads,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = JsonXmlConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let root = config.root_element.unwrap_or_else(|| "root".to_owned());
        if !is_name(&root) {
            let expected = "the name of an element";
            return Err(ConfigError::new(
                "rootElement",
                format!("{root:?}"),
                expected,
            ));
        }
        let step = JsonXmlStep { root: root.into() };
        Ok(on_either_half(step, MessageSide::needs_in(ctx.phase)))
    }
}

#[derive(Debug)]
struct JsonXmlStep {
    root: Arc<str>,
}

impl EitherHalf for JsonXmlStep {
    fn run<'a>(
        &'a self,
        half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let Some(body) = half.json_body(exchange) else {
            return Progress::CONTINUE;
        };
        let content_type = half.content_type(exchange).map(str::to_owned);
        Progress::waiting(async move {
            let effort = CostEstimate::for_bytes(body.text().len());
            let converting = services.run_or_offload(effort, &self.root, move |root| {
                converted(&decoded(body, content_type.as_deref())?, root)
            });
            let media_type = HeaderValue::from_static("application/xml;charset=UTF-8");
            match converting.await {
                Ok(xml) => xml
                    .and_then(|xml| half.convert_body(exchange, xml, media_type))
                    .map_or_else(|cause| failure(half, cause), |()| Outcome::Continue),
                Err(error) => offload_failure(error),
            }
        })
    }
}

/// Reads a body that is not UTF-8 in the charset of its content type.
fn decoded(body: LazyDocument, content_type: Option<&str>) -> Result<LazyDocument, String> {
    if body.parsed().is_ok() {
        return Ok(body);
    }
    let text = decode(body.text(), content_type)?.into_owned();
    Ok(LazyDocument::new(text.into()))
}

fn converted(body: &LazyDocument, root: &str) -> Result<String, String> {
    let document = body.parsed().map_err(ToString::to_string)?;
    let object = document.root();
    if object.view() != View::Object {
        return Err("the body is not a JSON object".to_owned());
    }
    let exact = match document.has_floats().then(|| quote_rounded(body.text())) {
        Some(Cow::Owned(quoted)) => {
            Some(Document::parse(&quoted).map_err(|error| error.to_string())?)
        }
        _ => None,
    };
    let object = exact.as_ref().map_or(object, Document::root);
    // An element has its name twice.
    let mut xml = String::with_capacity(2 * body.text().len());
    write::element(root, object, &mut xml)?;
    Ok(xml)
}

fn failure(half: MessageSide, cause: String) -> Outcome {
    let status = match half {
        MessageSide::Request => StatusCode::BAD_REQUEST,
        MessageSide::Response => StatusCode::INTERNAL_SERVER_ERROR,
    };
    Outcome::fail(
        Failure::new(status)
            .with_key(FAILURE_KEY)
            .with_message("Unable to transform invalid JSON payload to XML")
            .with_cause(cause),
    )
}
