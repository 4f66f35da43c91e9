//! Log records in Gravitee's JSON.

use std::collections::{BTreeMap, HashMap};

use schemars::JsonSchema;
use serde::Serialize;
use tidegate_proto::analytics::v1::{LogRecord, LoggedContent, LoggedHeader};

use super::query::{unless_empty, whole};
use crate::{response::Entity, timestamp::Timestamp};

/// The methods that Gravitee names.
const METHODS: [&str; 9] = [
    "CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "TRACE",
];

/// The values of each header.
pub(super) type Headers = BTreeMap<String, Vec<String>>;

/// An HTTP request, a Kafka or TCP connection, or a webhook call. A field that does not apply is absent.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct ApiLog {
    id: String,
    /// When it ended.
    timestamp: Timestamp,
    request_id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    transaction_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    api_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    api_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    plan: Option<LogReference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    application: Option<LogReference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    entrypoint_id: Option<String>,
    /// A standard method, or `OTHER`.
    #[serde(skip_serializing_if = "Option::is_none")]
    method: Option<&'static str>,
    /// The path, without the query.
    #[serde(skip_serializing_if = "Option::is_none")]
    uri: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<u32>,
    /// Always true.
    request_ended: bool,
    /// Milliseconds to the response head.
    #[serde(skip_serializing_if = "Option::is_none")]
    gateway_response_time: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error_key: Option<String>,
    /// The message of the error.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    remote_address: Option<String>,
    /// The URL that was called.
    #[serde(skip_serializing_if = "Option::is_none")]
    endpoint: Option<String>,
    /// Name of the edge.
    gateway: String,
}

/// A plan or application.
#[derive(Debug, Serialize, JsonSchema)]
struct LogReference {
    id: String,
    /// The ID, if it is deleted.
    name: String,
}

impl ApiLog {
    /// `names` has those of APIs, applications and plans, by ID.
    pub(super) fn new(record: LogRecord, names: &HashMap<String, String>) -> Self {
        let reference = |id: String| {
            let name = names.get(&id).unwrap_or(&id).clone();
            unless_empty(id).map(|id| LogReference { id, name })
        };
        let latency_us = record.latency_us;
        Self {
            id: record.id,
            timestamp: Timestamp(record.time_ms),
            request_id: record.request_id,
            transaction_id: unless_empty(record.transaction_id),
            api_name: names.get(&record.api_id).cloned(),
            api_id: unless_empty(record.api_id),
            plan: reference(record.plan_id),
            application: reference(record.application_id),
            entrypoint_id: unless_empty(record.entrypoint),
            method: method(&record.method),
            uri: unless_empty(record.path),
            status: (record.status > 0).then_some(record.status),
            request_ended: true,
            gateway_response_time: (latency_us > 0).then(|| whole(latency_us as f64 / 1000.0)),
            error_key: unless_empty(record.error_key),
            message: unless_empty(record.error_message),
            remote_address: unless_empty(record.remote_address),
            endpoint: unless_empty(record.endpoint),
            gateway: record.edge,
        }
    }
}

/// A request with what the API's logging settings have captured.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct ApiLogDetail {
    #[serde(flatten)]
    log: ApiLog,
    #[serde(skip_serializing_if = "Option::is_none")]
    client_identifier: Option<String>,
    /// Further fields, under their names in the access log.
    attributes: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    entrypoint_request: Option<ApiLogContent>,
    #[serde(skip_serializing_if = "Option::is_none")]
    endpoint_request: Option<ApiLogContent>,
    #[serde(skip_serializing_if = "Option::is_none")]
    endpoint_response: Option<ApiLogContent>,
    #[serde(skip_serializing_if = "Option::is_none")]
    entrypoint_response: Option<ApiLogContent>,
    /// Nodes that did not respond.
    missing_nodes: Vec<u64>,
}

impl Entity for ApiLogDetail {}

impl ApiLogDetail {
    pub(super) fn new(
        mut record: LogRecord,
        names: &HashMap<String, String>,
        missing_nodes: Vec<u64>,
    ) -> Self {
        let mut parts = std::mem::take(&mut record.content);
        let mut part = |name: &str| {
            let index = parts.iter().position(|content| content.part == name)?;
            Some(parts.swap_remove(index).into())
        };
        Self {
            client_identifier: record.attributes.remove("client-identifier"),
            attributes: record.attributes.drain().collect(),
            entrypoint_request: part("entrypoint-request"),
            endpoint_request: part("endpoint-request"),
            endpoint_response: part("endpoint-response"),
            entrypoint_response: part("entrypoint-response"),
            log: ApiLog::new(record, names),
            missing_nodes,
        }
    }
}

/// A logged request or response.
#[derive(Debug, Serialize, JsonSchema)]
struct ApiLogContent {
    #[serde(skip_serializing_if = "Option::is_none")]
    method: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    uri: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<u32>,
    headers: Headers,
    /// Its first 64 KiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    body: Option<String>,
}

impl From<LoggedContent> for ApiLogContent {
    fn from(content: LoggedContent) -> Self {
        Self {
            method: method(&content.method),
            uri: unless_empty(content.uri),
            status: (content.status > 0).then_some(content.status),
            headers: headers(content.headers),
            body: unless_empty(content.body),
        }
    }
}

pub(super) fn headers(logged: Vec<LoggedHeader>) -> Headers {
    let mut headers = Headers::new();
    for header in logged {
        headers.entry(header.name).or_default().push(header.value);
    }
    headers
}

fn method(name: &str) -> Option<&'static str> {
    let known = METHODS.into_iter().find(|known| *known == name);
    (!name.is_empty()).then_some(known.unwrap_or("OTHER"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_detail_has_gravitees_fields() {
        let header = |value: &str| LoggedHeader {
            name: "accept".to_owned(),
            value: value.to_owned(),
        };
        let record = LogRecord {
            time_ms: 1000,
            request_id: "r".to_owned(),
            plan_id: "p1".to_owned(),
            method: "PURGE".to_owned(),
            attributes: [("client-identifier".to_owned(), "c".to_owned())].into(),
            content: vec![LoggedContent {
                part: "endpoint-response".to_owned(),
                status: 200,
                headers: vec![header("a"), header("b")],
                ..LoggedContent::default()
            }],
            ..LogRecord::default()
        };
        let names = [("p1".to_owned(), "Gold".to_owned())].into();
        let expected = json!({
            "id": "", "timestamp": "1970-01-01T00:00:01Z", "requestId": "r", "gateway": "",
            "plan": {"id": "p1", "name": "Gold"}, "method": "OTHER", "requestEnded": true,
            "clientIdentifier": "c", "attributes": {}, "missingNodes": [3],
            "endpointResponse": {"status": 200, "headers": {"accept": ["a", "b"]}},
        });
        assert_eq!(json!(ApiLogDetail::new(record, &names, vec![3])), expected);
    }
}
