//! The requests and responses that their protocol keeps out of a cache.

use tidegate_json::RawObject;
use tidegate_policy::{AiCall, Content, CostEstimate, Exchange, Services};

/// Returns whether a stored response can serve the request. `custom` is the value of the option `key`.
pub(super) fn is_cacheable(exchange: &Exchange, custom: &str) -> bool {
    let request = &exchange.request;
    match exchange.ai.as_deref() {
        None => !request.is_stream(),
        // All prompts have the same URL.
        Some(AiCall::Llm(_)) => request.method.is_safe() || !custom.is_empty(),
        // A server's response belongs to one message, but the edge may have turned a tool call into a plain GET.
        Some(AiCall::Mcp(call)) => request.method.is_safe() && call.message.tool().is_some(),
    }
}

/// Returns whether a call of a model asks for a stream, which its key may not show.
pub(super) async fn asks_for_stream(exchange: &Exchange, services: &Services) -> bool {
    is_llm(exchange) && may_have(&exchange.request.content, "stream", services).await
}

/// Returns whether a model has failed after its provider has sent a successful head.
pub(super) async fn reports_error(exchange: &Exchange, services: &Services) -> bool {
    let response = &exchange.response;
    is_llm(exchange)
        && response.status.is_success()
        && may_have(&response.content, "error", services).await
}

fn is_llm(exchange: &Exchange) -> bool {
    matches!(exchange.ai.as_deref(), Some(AiCall::Llm(_)))
}

/// Returns whether a JSON body has `field` with a value other than null and false, or the edge is too busy to tell.
async fn may_have(content: &Content, field: &'static str, services: &Services) -> bool {
    let Some(body) = content.bytes() else {
        return false;
    };
    let finding = services.run_or_offload(CostEstimate::for_bytes(body.len()), body, move |body| {
        RawObject::parse(body)
            .is_ok_and(|object| !matches!(object.raw(field), Ok(None | Some("false"))))
    });
    finding.await.unwrap_or(true)
}
