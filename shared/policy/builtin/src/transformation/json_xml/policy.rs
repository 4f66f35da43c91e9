//! Compiles and runs the `json-xml` policy.

use std::sync::Arc;

use http::{HeaderValue, StatusCode};
use tidegate_json::{LazyDocument, View};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, CostEstimate,
    Declaration, Exchange, Failure, Outcome, PolicyKind, Progress, Protection, Services,
};

use super::{config::JsonXmlConfig, write};
use crate::support::{
    failures::offload_failure,
    half::{EitherHalf, MessageSide, WITH_MESSAGES, on_either_half},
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
        if !write::is_name(&root) {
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
        Progress::waiting(async move {
            let effort = CostEstimate::for_bytes(body.text().len());
            let converting =
                services.run_or_offload(effort, &self.root, move |root| converted(&body, root));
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

fn converted(body: &LazyDocument, root: &str) -> Result<String, String> {
    let object = body.parsed().map_err(ToString::to_string)?.root();
    if object.view() != View::Object {
        return Err("the body is not a JSON object".to_owned());
    }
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
            .with_message("Unable to transform invalid JSON to XML")
            .with_cause(cause),
    )
}
