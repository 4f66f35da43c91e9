//! The requests and responses that an access-log record includes if its API logs them.

use std::collections::BTreeMap;

use serde::Serialize;

/// Messages of one exchange, as a record carries them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct ExchangeLog {
    /// The request as the client sent it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entrypoint_request: Option<LoggedMessage>,
    /// The request sent to the endpoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint_request: Option<LoggedMessage>,
    /// The endpoint's response.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint_response: Option<LoggedMessage>,
    /// The response sent to the client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entrypoint_response: Option<LoggedMessage>,
}

/// One logged message, with credential headers redacted and policy masks applied.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct LoggedMessage {
    /// Method of a request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Path of a request; without its query in logs, which may carry a key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uri: Option<String>,
    /// Status of a response.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// Headers by lower-case name, if they are logged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub headers: Option<BTreeMap<String, Vec<String>>>,
    /// The start of the body, if it is logged and is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
}
