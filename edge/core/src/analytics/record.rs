//! A log record before it is masked and encoded.

use std::{collections::BTreeMap, time::Duration};

use crate::access_log::{AccessRecord, LoggedMessage};

/// What a record is about.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum RecordKind {
    /// An HTTP request, or a Kafka or TCP connection.
    #[default]
    Request,
    /// A sampled message.
    Message,
    /// One call of a webhook.
    Webhook,
    /// A health check that changed the state of an endpoint.
    Health,
}

/// A record of the access log, with what that lacks.
#[derive(Debug, Default)]
pub struct Record {
    /// What it is about.
    pub kind: RecordKind,
    /// When it ended, in Unix milliseconds.
    pub time_ms: u64,
    /// Type of the entrypoint.
    pub entrypoint: &'static str,
    /// Whether it counts as an error.
    pub is_error: bool,
    /// Time to the response head.
    pub latency: Duration,
    /// Time to the end.
    pub duration: Duration,
    /// Bytes from the client.
    pub request_bytes: u64,
    /// Bytes to the client.
    pub response_bytes: u64,
    /// Further fields.
    pub attributes: Vec<(&'static str, String)>,
    /// The fields that the access log has.
    pub access: Box<AccessRecord>,
}

/// Allowance for the fields of a record whose length no client chooses.
const FIXED_BYTES: usize = 1024;
/// Allowance for the allocations of one header or other entry of a map.
const ENTRY_BYTES: usize = 128;

impl Record {
    /// Estimates the memory that it holds.
    pub(super) fn bytes(&self) -> usize {
        let access = &self.access;
        let optional = [
            &access.endpoint,
            &access.error_key,
            &access.error_message,
            &access.client_identifier,
        ];
        let texts = optional.into_iter().flatten();
        let texts = texts.chain([&access.uri, &access.host]).map(String::len);
        let metrics = access.custom_metrics.values();
        let metrics = metrics.map(|value| ENTRY_BYTES + value.as_str().map_or(0, str::len));
        let parts = access.log.iter().flat_map(|log| log.parts());
        let parts = parts.map(|(_, part)| content_bytes(part));
        let message = access.message.iter().map(|message| {
            let metadata = message.metadata.iter().flat_map(BTreeMap::values);
            let metadata = metadata.map(|value| ENTRY_BYTES + value.len());
            content_bytes(&message.content) + metadata.sum::<usize>()
        });
        FIXED_BYTES
            + texts
                .chain(metrics)
                .chain(parts)
                .chain(message)
                .sum::<usize>()
    }

    /// Removes the logged headers and payloads. Returns false if there were none.
    pub(super) fn remove_content(&mut self) -> bool {
        let mut is_removed = self.access.log.take().is_some();
        if let Some(message) = &mut self.access.message {
            is_removed |= message.has_content();
            (message.content, message.metadata) = Default::default();
        }
        is_removed
    }
}

fn content_bytes(content: &LoggedMessage) -> usize {
    let headers = content.headers.iter().flat_map(BTreeMap::values).flatten();
    let texts = headers.chain(&content.body).chain(&content.uri);
    texts.map(|text| ENTRY_BYTES + text.len()).sum()
}
