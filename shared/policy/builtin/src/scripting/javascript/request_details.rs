//! The data behind `request.sslSession` and `request.metrics`.

use http::header::USER_AGENT;
use serde_json::{Map, Value as Json, json};
use tidegate_policy::{Exchange, ExchangeRequest};

use crate::support::json::to_json;

/// Metrics that are known only when the exchange is complete.
const PENDING_NUMBERS: [&str; 5] = [
    "proxyResponseTimeMs",
    "proxyLatencyMs",
    "apiResponseTimeMs",
    "requestContentLength",
    "responseContentLength",
];
const PENDING_TEXTS: [&str; 8] = [
    "clientIdentifier",
    "endpoint",
    "errorKey",
    "log",
    "mappedPath",
    "message",
    "securityToken",
    "securityType",
];

/// Returns the TLS session and the subject of the client's certificate; null without TLS.
pub(super) fn tls(request: &ExchangeRequest) -> Json {
    let Some(tls) = &request.tls else {
        return Json::Null;
    };
    let ssl = request.ssl.as_ref().map(to_json).unwrap_or_default();
    json!({
        "session": {
            "protocol": tls.version,
            "cipherSuite": tls.cipher_suite,
            "peerHost": request.remote_address.to_string(),
        },
        "subject": ssl["client"]["dn"],
    })
}

/// Returns the metrics of the exchange so far.
pub(super) fn metrics(exchange: &Exchange) -> Json {
    let request = &exchange.request;
    let attribute = |name: &str| to_json(&exchange.attribute(name));
    let custom = exchange.reporting.iter().flat_map(|known| &known.metrics);
    let custom = custom.map(|(name, value)| (name.to_string(), to_json(value)));
    let mut metrics = json!({
        "requestId": request.id.as_str(),
        "transactionId": request.transaction_id.as_str(),
        "api": attribute("api"),
        "apiName": attribute("api.name"),
        "plan": attribute("plan"),
        "application": attribute("application"),
        "subscription": attribute("user-id"),
        "user": attribute("user"),
        "tenant": exchange.node.tenant.as_deref(),
        "zone": exchange.node.zone.as_deref(),
        "host": request.host(),
        "uri": request.path.uri(),
        "path": request.path.info(),
        "httpMethod": request.method.as_str(),
        "userAgent": request.headers.find_text(&USER_AGENT),
        "localAddress": request.local_address.ip().to_string(),
        "remoteAddress": request.remote_address.to_string(),
        "status": exchange.response.status.as_u16(),
        "customMetrics": custom.collect::<Map<_, _>>(),
    });
    for name in PENDING_NUMBERS {
        metrics[name] = json!(0);
    }
    for name in PENDING_TEXTS {
        metrics[name] = Json::Null;
    }
    metrics
}
