//! The routes of an LLM API.

use std::{collections::BTreeSet, rc::Rc};

use http::{HeaderName, StatusCode, header::CONTENT_TYPE};
use percent_encoding::percent_decode_str;
use tidegate_edge_core::error_keys::{
    LLM_MODEL_NOT_FOUND, LLM_REQUEST_INVALID, LLM_ROUTE_NOT_FOUND,
};
use tidegate_llm::{Format, Operation, Request, Route};
use tidegate_policy::{AiCall, CostEstimate, Exchange, ExchangeRequest, Failure};

use super::{
    llm_call::ModelCall,
    llm_provider,
    responses::{JSON, failure},
    transfer::{AiTransfer, LlmTransfer},
};
use crate::{
    compile::CompiledApi,
    exchange::{Gateway, call::Transfer, content_coding::decode_request, failures::no_endpoint},
};

const ANTHROPIC_VERSION: HeaderName = HeaderName::from_static("anthropic-version");

pub(super) fn begin<'s>(exchange: &mut Exchange, models: &'s BTreeSet<String>) -> LlmTransfer<'s> {
    exchange.ai = Some(Box::new(AiCall::Llm(Vec::new())));
    let request = &mut exchange.request;
    let path = request.path.info();
    let is_anthropic =
        path.ends_with("/messages") || request.headers.find(&ANTHROPIC_VERSION).is_some();
    // Otherwise a client could avoid the flow of a route, and its budget, by the other spelling.
    let alias = path
        .strip_prefix("/v1/")
        .map_or_else(|| format!("/v1{path}"), |rest| format!("/{rest}"));
    request.path.add_interpretation(alias);
    LlmTransfer {
        models,
        model: "",
        format: if is_anthropic {
            Format::Anthropic
        } else {
            Format::OpenAi
        },
        client_credentials: llm_provider::credentials(&request.headers),
        account: Rc::default(),
    }
}

/// Other routes of a provider could use tokens that no budget counts, or read what other clients have stored.
pub(super) fn route(request: &ExchangeRequest) -> Result<Route<'_>, Box<Failure>> {
    const SERVED: &str =
        "This API serves only chat completions, responses, embeddings, messages and models";
    Route::parse(request.method.as_str(), request.path.info())
        .ok_or_else(|| failure(StatusCode::NOT_FOUND, LLM_ROUTE_NOT_FOUND, SERVED))
}

/// Returns the `code` of an error: OpenAI's own where clients look for that, and otherwise the error key.
pub(super) fn error_code(key: &str) -> &str {
    if key == LLM_MODEL_NOT_FOUND {
        "model_not_found"
    } else {
        key
    }
}

/// Responds to the request as its steps have left it.
pub(in crate::exchange) async fn serve_llm<'s>(
    exchange: &mut Exchange,
    transfer: &mut Transfer<'s>,
    gateway: &Gateway,
    api: &'s CompiledApi,
) -> Result<(), Box<Failure>> {
    let LlmTransfer { models, format, .. } = *state(transfer)?;
    let description = match route(&exchange.request)? {
        Route::Models => format.models(&Vec::from_iter(models.iter().map(String::as_str))),
        Route::Model(name) => format.model(listed(
            models,
            &percent_decode_str(name).decode_utf8_lossy(),
        )?),
        Route::Call(operation) => {
            let request = parse(operation, exchange, transfer, gateway).await?;
            let llm = state(transfer)?;
            llm.model = listed(models, &request.model)?;
            llm_provider::prepare_request(exchange, &llm.client_credentials);
            let account = Rc::clone(&llm.account);
            return ModelCall {
                exchange,
                transfer,
                gateway,
                api,
                request,
                account,
            }
            .run()
            .await;
        }
    };
    exchange.response.headers.set(CONTENT_TYPE, JSON);
    exchange
        .response
        .content
        .set(description.to_string().into());
    Ok(())
}

fn state<'a, 's>(transfer: &'a mut Transfer<'s>) -> Result<&'a mut LlmTransfer<'s>, Box<Failure>> {
    match transfer.ai.as_deref_mut() {
        Some(AiTransfer::Llm(llm)) => Ok(llm),
        _ => Err(no_endpoint()),
    }
}

fn listed<'s>(models: &'s BTreeSet<String>, name: &str) -> Result<&'s str, Box<Failure>> {
    const UNKNOWN: &str =
        "The field `model` names none of this API's models, which /v1/models lists";
    models
        .get(name)
        .map(String::as_str)
        .ok_or_else(|| failure(StatusCode::NOT_FOUND, LLM_MODEL_NOT_FOUND, UNKNOWN))
}

async fn parse(
    operation: Operation,
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
    gateway: &Gateway,
) -> Result<Request, Box<Failure>> {
    let (bytes_max, services) = (
        gateway.context.settings.content_bytes_max,
        transfer.services,
    );
    transfer.read_request(exchange, bytes_max).await?;
    decode_request(&mut exchange.request, bytes_max, services).await?;
    let body = exchange
        .request
        .content
        .bytes()
        .cloned()
        .unwrap_or_default();
    let parsing =
        services.run_or_offload(CostEstimate::for_bytes(body.len()), &body, move |body| {
            Request::parse(operation, body)
        });
    parsing.await?.map_err(|error| {
        failure(
            StatusCode::BAD_REQUEST,
            LLM_REQUEST_INVALID,
            error.to_string(),
        )
    })
}
