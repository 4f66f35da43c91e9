//! The `html-json` policy: replaces the response body by the selected texts.

use std::sync::Arc;

use bytes::Bytes;
use http::HeaderValue;
use http::header::CONTENT_TYPE;
use serde_json::{Map, Value};
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Declaration, Exchange, Outcome, Phase, PolicyKind, Progress, Protection,
    Services,
};

use super::config::HtmlJsonConfig;
use super::document::Document;
use super::selector::Selector;
use super::text::{WORK_MAX, text_of};
use super::tree;
use crate::support::failures::{internal_error, offload_failure};
use crate::support::half::MessageSide;

/// The `html-json` policy.
#[derive(Debug)]
pub struct HtmlJson;

impl PolicyKind for HtmlJson {
    const NAME: &'static str = "html-json";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Response],
        body: BodyUse::Reads,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = HtmlJsonConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let fields = config.selectors.iter().enumerate().map(|(index, field)| {
            let path = format!("selectors[{index}].selector");
            let selector = Selector::parse(&field.selector)
                .map_err(|found| ConfigError::new(path, found, "a CSS selector of level 3"))?;
            Ok(OutputField {
                name: field.json_name.clone(),
                selector,
                is_list: field.array == Some(true),
            })
        });
        let policy = Extraction(fields.collect::<Result<_, ConfigError>>()?);
        Ok(Compiled::asynchronous(
            policy,
            MessageSide::needs_in(ctx.phase),
        ))
    }
}

#[derive(Debug)]
struct Extraction(Arc<[OutputField]>);

#[derive(Debug)]
struct OutputField {
    name: String,
    selector: Selector,
    is_list: bool,
}

/// Extracts the configured fields from a document as JSON.
fn extract(fields: &[OutputField], text: &str) -> Result<String, String> {
    let tree = tree::parse(text)?;
    let document = Document::new(&tree);
    let mut work_left = WORK_MAX;
    let mut json = Map::new();
    for field in fields {
        let mut texts = Vec::new();
        for element in document.find(&field.selector)? {
            texts.push(text_of(element, &mut work_left)?);
        }
        let value = if field.is_list {
            texts.into()
        } else {
            texts.join(" ").into()
        };
        json.insert(field.name.clone(), value);
    }
    Ok(Value::Object(json).to_string())
}

impl AsyncPolicy for Extraction {
    fn on_response<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let half = MessageSide::Response;
        let body = half.body(exchange).cloned().unwrap_or_default();
        Progress::waiting(async move {
            let extracting = services.run_or_offload(
                CostEstimate::for_bytes(body.len()),
                &self.0,
                move |fields| extract(fields, &String::from_utf8_lossy(&body)),
            );
            match extracting.await {
                Ok(Ok(json)) => {
                    half.replace_body(exchange, Bytes::from(json));
                    let value = HeaderValue::from_static("application/json; charset=UTF-8");
                    exchange.response.headers.set(CONTENT_TYPE, value);
                    Outcome::Continue
                }
                Ok(Err(cause)) => internal_error(cause),
                Err(error) => offload_failure(error),
            }
        })
    }
}
