//! Compiles and runs the `xml-json` policy.

use http::{HeaderValue, StatusCode};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, CostEstimate,
    Declaration, Exchange, Failure, Outcome, PolicyKind, Progress, Protection, Services,
};

use super::{config::XmlJsonConfig, parse};
use crate::support::{
    failures::offload_failure,
    half::{EitherHalf, MessageSide, WITH_MESSAGES, on_either_half},
    xml_text::decode,
};

/// Error key for a body that is not valid XML.
pub const FAILURE_KEY: &str = "XML_INVALID_PAYLOAD";

/// The `xml-json` policy.
#[derive(Debug)]
pub struct XmlJson;

impl PolicyKind for XmlJson {
    const NAME: &'static str = "xml-json";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Reads,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = XmlJsonConfig;

    fn compile(_config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        Ok(on_either_half(
            XmlJsonStep,
            MessageSide::needs_in(ctx.phase),
        ))
    }
}

#[derive(Debug)]
struct XmlJsonStep;

impl EitherHalf for XmlJsonStep {
    fn run<'a>(
        &'a self,
        half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let Some(body) = half.body(exchange).cloned() else {
            return Progress::CONTINUE;
        };
        let content_type = half.content_type(exchange).map(str::to_owned);
        Progress::waiting(async move {
            let converting =
                services.run_or_offload(CostEstimate::for_bytes(body.len()), &(), move |()| {
                    converted(&body, content_type.as_deref())
                });
            let media_type = HeaderValue::from_static("application/json");
            match converting.await {
                Ok(json) => json
                    .or_else(|cause| replace_error_page(half, exchange, cause))
                    .and_then(|json| half.convert_body(exchange, json, media_type))
                    .map_or_else(|cause| failure(half, cause), |()| Outcome::Continue),
                Err(error) => offload_failure(error),
            }
        })
    }
}

fn converted(body: &[u8], content_type: Option<&str>) -> Result<String, String> {
    let text = decode(body, content_type)?;
    parse::parse(&text).map(|json| json.to_string())
}

/// Returns an empty object for a redirect or an error that is not XML, so that the client still gets its status.
fn replace_error_page(
    half: MessageSide,
    exchange: &mut Exchange,
    cause: String,
) -> Result<String, String> {
    if half == MessageSide::Request
        || exchange.message.is_some()
        || exchange.response.status.is_success()
    {
        return Err(cause);
    }
    let error = format!("{FAILURE_KEY}: {cause}");
    exchange.reporting_mut().tolerated_errors.push(error);
    Ok("{}".to_owned())
}

fn failure(half: MessageSide, cause: String) -> Outcome {
    let status = match half {
        MessageSide::Request => StatusCode::BAD_REQUEST,
        MessageSide::Response => StatusCode::INTERNAL_SERVER_ERROR,
    };
    Outcome::fail(
        Failure::new(status)
            .with_key(FAILURE_KEY)
            .with_message("Unable to transform invalid XML to Json")
            .with_cause(cause),
    )
}
