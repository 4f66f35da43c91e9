//! The error keys of the edge, which response templates, logs and analytics use. Policies declare their own keys.
//!
//! `cargo xtask docs` makes `docs/reference/errors.md` from this file. A line comment becomes a heading, and a doc comment
//! ends with the status if the client gets an error response.

// HTTP requests

/// No plan accepts the request. Status: 401.
pub const PLAN_UNRESOLVABLE: &str = "GATEWAY_PLAN_UNRESOLVABLE";
/// No plan accepts the request, and a plan could not be evaluated, as when an authorisation server is down. Status: 503.
pub const PLAN_RESOLUTION_FAILURE: &str = "GATEWAY_PLAN_RESOLUTION_FAILURE";
/// A condition or filter cannot be evaluated, and its step must not be skipped. The log has its path and the cause. Status: 500.
pub const CONDITION_EVALUATION_FAILED: &str = "CONDITION_EVALUATION_FAILED";
/// The API key exists but has expired. Status: 401.
pub const API_KEY_INVALID: &str = "API_KEY_INVALID";
/// A preflight request names an origin, a method or a header that is not allowed. Status: 400.
pub const CORS_PREFLIGHT_FAILED: &str = "CORS_PREFLIGHT_FAILED";
/// No flow matches the request, and `flowExecution.matchRequired` is set. Status: 404.
pub const NO_FLOW_MATCHES: &str = "FLOW_EXECUTION_FLOW_MATCHED_FAILURE";
/// The edge cannot read a secret that the API needs. Status: 503.
pub const SECRET_UNAVAILABLE: &str = "SECRET_UNAVAILABLE";
/// A step has chosen a method for the endpoint that is not a valid HTTP method. Status: 400.
pub const INVALID_HTTP_METHOD: &str = "INVALID_HTTP_METHOD";
/// A step must read the request body, whose `Content-Encoding` the edge does not support. Status: 415.
pub const CONTENT_ENCODING_UNSUPPORTED: &str = "REQUEST_CONTENT_ENCODING_UNSUPPORTED";
/// A step must read the request body, which is not valid in its `Content-Encoding`. Status: 400.
pub const CONTENT_ENCODING_INVALID: &str = "REQUEST_CONTENT_ENCODING_INVALID";
/// A step must read the request body, which is too large once decoded. Status: 413.
pub const CONTENT_DECODED_TOO_LARGE: &str = "REQUEST_CONTENT_DECODED_TOO_LARGE";
/// A request to an HTTP/2 endpoint exceeded its size limit after the response had begun. A gRPC client gets `RESOURCE_EXHAUSTED`.
pub const TOO_LARGE_DURING_RESPONSE: &str = "REQUEST_TOO_LARGE_DURING_RESPONSE";
/// A condition depends on a field of a request body that is not one JSON value.
pub const CONTENT_AMBIGUOUS: &str = "REQUEST_CONTENT_AMBIGUOUS";
/// No endpoint is healthy, has the name that a step chose, or is enabled for the message operation. Status: 503.
pub const NO_ENDPOINT_FOUND: &str = "NO_ENDPOINT_FOUND";
/// The edge could not get the token of the endpoint's `oauth2`. The log has the cause. Status: 502.
pub const ENDPOINT_TOKEN_FAILED: &str = "ENDPOINT_TOKEN_FAILED";
/// The endpoint of an HTTP or TCP API cannot be reached, or closed the connection before its response. Status: 502.
pub const ENDPOINT_CONNECTION_ERROR: &str = "GATEWAY_CLIENT_CONNECTION_ERROR";
/// The endpoint or the whole request took too long. Status: 504, unless the response has begun.
pub const REQUEST_TIMEOUT: &str = "REQUEST_TIMEOUT";
/// The API has used up its share of the edge, or its connections to an endpoint. The record names the resource. Status: 503.
pub const OVERLOADED: &str = "GATEWAY_OVERLOADED";
/// The client disconnected before the exchange was complete.
pub const CLIENT_ABORTED: &str = "CLIENT_ABORTED_DURING_RESPONSE_ERROR";
/// The endpoint aborted its response after the headers.
pub const UPSTREAM_ABORTED: &str = "UPSTREAM_ABORTED_DURING_RESPONSE";
/// The endpoint closed its WebSocket with the code of a server error.
pub const WEBSOCKET_SERVER_ERROR: &str = "WEBSOCKET_SERVER_ERROR";

// Routes

/// The rule of a route, or the backend that was chosen for the request, is invalid. The route's status has the cause. Status: 500.
pub const ROUTE_RULE_INVALID: &str = "ROUTE_RULE_INVALID";
/// The API that a rule names does not run on this edge, or does not allow the route's namespace. Status: 500.
pub const ROUTE_API_UNAVAILABLE: &str = "ROUTE_API_UNAVAILABLE";
/// A backend could read the request as one of another API than the rule that matches it has. Status: 404.
pub const ROUTE_REQUEST_AMBIGUOUS: &str = "ROUTE_REQUEST_AMBIGUOUS";

// LLM and MCP APIs

/// An LLM API does not serve this method and path. Status: 404.
pub const LLM_ROUTE_NOT_FOUND: &str = "LLM_ROUTE_NOT_FOUND";
/// No endpoint lists the model. Status: 404.
pub const LLM_MODEL_NOT_FOUND: &str = "LLM_MODEL_NOT_FOUND";
/// An `llm-acl` step does not allow the model. Status: 403.
pub const LLM_MODEL_NOT_ALLOWED: &str = "LLM_MODEL_NOT_ALLOWED";
/// A budget of money applies, and the model lacks a price that the call needs. Status: 403.
pub const LLM_PRICE_UNKNOWN: &str = "LLM_PRICE_UNKNOWN";
/// The ID of a stored response is not signed for this caller, or its endpoint is gone. Status: 404.
pub const LLM_RESPONSE_NOT_FOUND: &str = "LLM_RESPONSE_NOT_FOUND";
/// The body has no model, or a field that decides its cost is invalid. Status: 400.
pub const LLM_REQUEST_INVALID: &str = "LLM_REQUEST_INVALID";
/// The provider has rejected the endpoint's key. Status: 502.
pub const LLM_PROVIDER_KEY_REJECTED: &str = "LLM_PROVIDER_KEY_REJECTED";
/// The provider has reported an error inside a stream. Status: 200.
pub const LLM_STREAM_FAILED: &str = "LLM_STREAM_FAILED";
/// The request is not one valid MCP message, or its method or tool is unknown. Status: 200, 400, 404, 405 or 415.
pub const MCP_MESSAGE_INVALID: &str = "MCP_MESSAGE_INVALID";
/// The header `Origin` names a site that the API does not allow. Status: 403.
pub const MCP_ORIGIN_DENIED: &str = "MCP_ORIGIN_DENIED";
/// The token was issued for another resource. Status: 401.
pub const MCP_AUDIENCE_INVALID: &str = "MCP_AUDIENCE_INVALID";
/// The session belongs to another caller, or its endpoint is gone. Status: 404.
pub const MCP_SESSION_NOT_FOUND: &str = "MCP_SESSION_NOT_FOUND";
/// The ID of a task is not signed for this caller, or its endpoint is gone. The client gets the error -32602. Status: 200.
pub const MCP_TASK_NOT_FOUND: &str = "MCP_TASK_NOT_FOUND";
/// The server has responded with the internal error of JSON-RPC, -32603. Status: 200.
pub const MCP_SERVER_ERROR: &str = "MCP_SERVER_ERROR";
/// The server has rejected the gateway's credential, or has no public challenge for the client. The edge's log has the cause and its remedy. Status: 502.
pub const MCP_SERVER_UNAUTHORIZED: &str = "MCP_SERVER_UNAUTHORIZED";
/// The server's list cannot be read, and so cannot be filtered. Status: 502.
pub const MCP_LIST_UNREADABLE: &str = "MCP_LIST_UNREADABLE";
/// The request of a tool call got a server error, which the client receives as the result. Status: 200.
pub const MCP_TOOL_FAILED: &str = "MCP_TOOL_FAILED";

// Message APIs

/// The broker cannot be reached, rejects the login, or does not respond in time. A published message may have been stored.
/// Status: 500, or 502 with failover.
pub const BROKER_CONNECTION_FAILED: &str = "FAILURE_ENDPOINT_CONNECTION_FAILED";
/// The broker rejects the operation, as for a missing permission. Status: 500.
pub const BROKER_REJECTED: &str = "FAILURE_ENDPOINT_REJECTED";
/// The endpoint's settings cannot be used, as when the topic is missing or invalid. Status: 500.
pub const ENDPOINT_CONFIGURATION_INVALID: &str = "FAILURE_ENDPOINT_CONFIGURATION_INVALID";
/// No queue takes the published message. Status: 500.
pub const MESSAGE_UNROUTABLE: &str = "MESSAGE_UNROUTABLE";
/// The message, or its Kafka batch, cannot be decoded. Status: 500.
pub const MESSAGE_UNREADABLE: &str = "MESSAGE_UNREADABLE";
/// The message exceeds the broker's limit, or the edge's `content-max`. Status: 413.
pub const MESSAGE_TOO_LARGE: &str = "MESSAGE_TOO_LARGE";
/// The edge dropped a message instead of delivering it. The log record has the position and the cause.
pub const MESSAGE_DROPPED: &str = "MESSAGE_DROPPED";
/// The key, subscription or plan of an open stream, or the token of a message stream, is no longer valid. Status: 401.
pub const NO_LONGER_AUTHORIZED: &str = "NO_LONGER_AUTHORIZED";
/// Another request has subscribed with the same client identifier. Status: 409.
pub const SESSION_TAKEN_OVER: &str = "SESSION_TAKEN_OVER";
/// The edge's worker thread has reached its limit of open subscriptions. Status: 503.
pub const TOO_MANY_SUBSCRIBERS: &str = "TOO_MANY_SUBSCRIBERS";
/// The endpoint does not support the entrypoint's quality of service. Status: 400.
pub const INCOMPATIBLE_QOS: &str = "INCOMPATIBLE_QOS";
/// The cursor or `Last-Event-ID` is not a position of this endpoint. Status: 400.
pub const INVALID_CURSOR: &str = "INVALID_CURSOR";
/// The query parameter `limit` is not a whole number from 1. Status: 400.
pub const INVALID_LIMIT: &str = "INVALID_LIMIT";
/// The header `X-Gravitee-Client-Identifier` is too long, or not ASCII. Status: 400.
pub const INVALID_CLIENT_IDENTIFIER: &str = "INVALID_CLIENT_IDENTIFIER";
/// The request asks for a tombstone in a way that is not valid. The response says why. Status: 400.
pub const INVALID_TOMBSTONE: &str = "INVALID_TOMBSTONE";
/// The header `Accept` allows neither JSON, XML nor plain text. Status: 406.
pub const UNSUPPORTED_MEDIA_TYPE: &str = "UNSUPPORTED_MEDIA_TYPE";
/// The WebSocket handshake lacks its key, or names another version than 13. Status: 400 or 426.
pub const WEBSOCKET_HANDSHAKE_INVALID: &str = "WEBSOCKET_HANDSHAKE_INVALID";

// Webhook calls

/// The receiver responded with a status that is not a success.
pub const WEBHOOK_REJECTED: &str = "WEBHOOK_REJECTED";
/// The receiver could not be reached, or did not respond in time.
pub const WEBHOOK_NO_RESPONSE: &str = "WEBHOOK_NO_RESPONSE";
/// The webhook's settings do not allow a call.
pub const WEBHOOK_MISCONFIGURED: &str = "WEBHOOK_MISCONFIGURED";
/// The edge could not get the OAuth2 token for the call.
pub const WEBHOOK_TOKEN_FAILED: &str = "WEBHOOK_TOKEN_FAILED";

// TCP connections

/// The connection was idle for too long.
pub const TCP_IDLE_TIMEOUT: &str = "TCP_IDLE_TIMEOUT";
/// The connection to the client or to the endpoint failed.
pub const TCP_CONNECTION_BROKEN: &str = "TCP_CONNECTION_BROKEN";
/// The API was undeployed while the connection was open.
pub const TCP_API_UNDEPLOYED: &str = "TCP_API_UNDEPLOYED";

// Kafka requests

/// A policy denied a request of a Kafka client.
pub const KAFKA_REQUEST_DENIED: &str = "KAFKA_REQUEST_DENIED";
