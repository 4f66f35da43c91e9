//! The requests and responses that their protocol keeps out of a cache.

use http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use tidegate_json::RawObject;
use tidegate_llm::{ID_SEPARATOR, Route, split_signed_id};
use tidegate_policy::{AiCall, CostEstimate, Exchange, ExchangeRequest, Services};

/// Returns whether a stored response can serve the request. `custom` is the value of the option `key`.
pub(super) fn is_cacheable(exchange: &Exchange, custom: &str) -> bool {
    let request = &exchange.request;
    match exchange.ai.as_deref() {
        _ if request.is_stream() => false,
        // Buffering would decode the body, and reject a coding that only the endpoint knows.
        None => request.headers.find(&CONTENT_ENCODING).is_none(),
        // All prompts have the same URL.
        Some(AiCall::Llm(_)) => request.method.is_safe() || !custom.is_empty(),
        // A server's response belongs to one message, but the edge may have turned a tool call into a plain GET.
        Some(AiCall::Mcp(call)) => request.method.is_safe() && call.message.tool().is_some(),
    }
}

/// Returns whether the method or the head of a request allows for a body.
pub(super) fn may_have_body(request: &ExchangeRequest) -> bool {
    !request.method.is_safe()
        || request.has_unsized_body
        || request
            .headers
            .find_text(&CONTENT_LENGTH)
            .is_some_and(|length| length != "0")
}

/// Returns whether the request calls a model.
pub(super) fn is_model_call(exchange: &Exchange) -> bool {
    matches!(exchange.ai.as_deref(), Some(AiCall::Llm(_))) && !exchange.request.method.is_safe()
}

/// Returns whether the request is for a response that a provider stores, which changes and belongs to one caller.
pub(super) fn is_stored_route(exchange: &Exchange) -> bool {
    let request = &exchange.request;
    exchange.llm().is_some()
        && matches!(
            Route::parse(request.method.as_str(), request.path.info()),
            Some(Route::Stored { .. })
        )
}

/// Returns the model of a call; `None` if the call is invalid or needs a response of its own, or the edge is too busy to tell.
pub(super) async fn cacheable_model(exchange: &Exchange, services: &Services) -> Option<String> {
    let body = exchange.request.content.bytes()?;
    let reading = services.run_or_offload(CostEstimate::for_bytes(body.len()), body, |body| {
        let call = RawObject::parse_body(body)
            .ok()
            .filter(can_share_response)?;
        call.text("model").ok()?
    });
    reading.await.ok()?
}

/// Returns whether a model has failed after its provider has sent a successful head, the response has an ID that is signed for
/// one caller, or the edge is too busy to tell.
pub(super) async fn is_unfit_for_reuse(exchange: &Exchange, services: &Services) -> bool {
    let response = &exchange.response;
    let applies = is_model_call(exchange) && response.status.is_success();
    let Some(body) = response.content.bytes().filter(|_| applies) else {
        return false;
    };
    let reading = services.run_or_offload(CostEstimate::for_bytes(body.len()), body, |body| {
        RawObject::parse(body)
            .is_ok_and(|object| is_set(&object, "error") || has_signed_id(&object))
    });
    reading.await.unwrap_or(true)
}

/// The edge verifies a signed ID only on a miss.
fn can_share_response(call: &RawObject<'_>) -> bool {
    let fields = ["stream", "background", "thread"];
    !has_signed_id(call)
        && !fields.iter().any(|field| is_set(call, field))
        && !is_signed(call, "previous_response_id")
}

fn has_signed_id(object: &RawObject<'_>) -> bool {
    object
        .members()
        .filter(|(_, value)| value.contains(ID_SEPARATOR))
        .any(|(_, value)| value.split('"').any(|text| split_signed_id(text).is_some()))
}

fn is_signed(object: &RawObject<'_>, field: &'static str) -> bool {
    matches!(object.text(field), Ok(Some(id)) if split_signed_id(&id).is_some())
}

fn is_set(object: &RawObject<'_>, field: &'static str) -> bool {
    !matches!(object.raw(field), Ok(None | Some("false")))
}
