//! The logged messages of a request. A message has a record for each side, and is listed once.

use std::{
    collections::{BTreeMap, HashMap},
    ops::Range,
};

use schemars::JsonSchema;
use serde::Serialize;
use tidegate_proto::analytics::v1::LogRecord;

use super::log_entries::{Headers, headers};
use crate::{paging::Paging, timestamp::Timestamp};

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct ApiMessageLog {
    request_id: String,
    timestamp: Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    client_identifier: Option<String>,
    correlation_id: String,
    /// `PUBLISH` or `SUBSCRIBE`.
    operation: String,
    /// The message as the client has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    entrypoint: Option<ApiMessageLogContent>,
    /// The message as the broker has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    endpoint: Option<ApiMessageLogContent>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct ApiMessageLogContent {
    id: String,
    connector_id: String,
    timestamp: Timestamp,
    /// Its first 64 KiB; empty unless payloads are logged.
    payload: String,
    is_error: bool,
    headers: Headers,
    metadata: BTreeMap<String, String>,
}

/// Groups records into messages. It counts all, and keeps only those of one page.
#[derive(Debug)]
pub(super) struct MessagePage {
    wanted: Range<usize>,
    /// The position of each message in the list, by correlation ID.
    positions: HashMap<String, usize>,
    messages: Vec<ApiMessageLog>,
}

impl MessagePage {
    pub(super) fn new(paging: Paging) -> Self {
        let start = paging.skip() as usize;
        Self {
            wanted: start..start + paging.size() as usize,
            positions: HashMap::new(),
            messages: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, mut record: LogRecord) {
        let mut attribute = |name: &str| record.attributes.remove(name);
        let correlation_id = attribute("correlation-id").unwrap_or(record.id);
        let next = self.positions.len();
        let position = *self.positions.entry(correlation_id.clone()).or_insert(next);
        if !self.wanted.contains(&position) {
            return;
        }
        let timestamp = Timestamp(record.time_ms);
        if position == next {
            self.messages.push(ApiMessageLog {
                request_id: record.request_id,
                timestamp,
                client_identifier: attribute("client-identifier"),
                correlation_id,
                operation: attribute("operation").unwrap_or_default().to_uppercase(),
                entrypoint: None,
                endpoint: None,
            });
        }
        let content = record.content.pop().unwrap_or_default();
        let message = &mut self.messages[position - self.wanted.start];
        let side = match attribute("connector-type") {
            Some(kind) if kind.eq_ignore_ascii_case("endpoint") => &mut message.endpoint,
            _ => &mut message.entrypoint,
        };
        *side = Some(ApiMessageLogContent {
            id: attribute("id").unwrap_or_default(),
            connector_id: attribute("connector-id").unwrap_or_default(),
            timestamp,
            payload: content.body,
            is_error: record.failed,
            headers: headers(content.headers),
            metadata: content.metadata.into_iter().collect(),
        });
    }

    /// Returns the messages of the page, and the number of all.
    pub(super) fn finish(self) -> (Vec<ApiMessageLog>, u32) {
        let total = u32::try_from(self.positions.len()).unwrap_or(u32::MAX);
        (self.messages, total)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_of_a_message_are_one_entry_of_a_page() {
        let mut page = MessagePage::new(Paging {
            page: 2,
            per_page: 1,
        });
        for (correlation, side) in [
            ("a", "entrypoint"),
            ("b", "entrypoint"),
            ("a", "endpoint"),
            ("c", "endpoint"),
            ("b", "endpoint"),
        ] {
            let attributes = [
                ("correlation-id", correlation),
                ("connector-type", side),
                ("connector-id", side),
            ];
            let attributes = attributes.map(|(name, value)| (name.to_owned(), value.to_owned()));
            page.add(LogRecord {
                attributes: attributes.into(),
                ..LogRecord::default()
            });
        }
        let (messages, total) = page.finish();
        assert_eq!((messages.len(), total), (1, 3));
        let message = serde_json::json!(messages[0]);
        assert_eq!(message["correlationId"], "b");
        assert_eq!(message["entrypoint"]["connectorId"], "entrypoint");
        assert_eq!(message["endpoint"]["connectorId"], "endpoint");
    }
}
