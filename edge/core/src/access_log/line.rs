//! Formats a record as a line of JSON.
//!
//! The bytes are those of `serde_json`, which takes several times as long: it checks every byte of
//! every name for an escape.

use serde::Serialize;
use tidegate_model::timestamp;
use tidegate_policy::any_byte;

use super::AccessRecord;
use crate::outcome::Outcome;

/// Most lines fit.
const LINE_BYTES: usize = 1024;

/// Returns the line without its line break, or `None` if the timestamp is after the year 9999.
/// It overwrites `buffer`.
pub(super) fn format(record: &AccessRecord, buffer: Vec<u8>) -> Option<Vec<u8>> {
    let mut line = Line::begin(record.timestamp, buffer)?;
    line.text("request-id", Some(&record.request_id));
    line.text("transaction-id", Some(&record.transaction_id));
    let trace_id = record.trace_id.map(|id| id.to_string());
    line.text("trace-id", trace_id.as_deref());
    let span_id = record.span_id.map(|id| id.to_string());
    line.text("span-id", span_id.as_deref());
    line.text("api-id", record.api_id.as_deref());
    line.text("api-name", record.api_name.as_deref());
    line.text("api-type", record.api_type);
    line.text("plan-id", record.plan_id.as_deref());
    line.text("application-id", record.application_id.as_deref());
    line.text("subscription-id", record.subscription_id.as_deref());
    line.text("client-identifier", record.client_identifier.as_deref());
    line.text("security-type", record.security_type);
    line.text("security-token", record.security_token.as_deref());
    line.text("user", record.user.as_deref());
    line.text("http-method", Some(&record.http_method));
    line.text("host", Some(&record.host));
    line.text("uri", Some(&record.uri));
    line.text("mapped-path", record.mapped_path.as_deref());
    line.text("http-version", Some(record.http_version));
    line.text("scheme", Some(record.scheme));
    line.value("status", Some(record.status));
    line.text("remote-address", record.remote_address.as_deref());
    line.value("local-address", record.local_address);
    line.text("endpoint", record.endpoint.as_deref());
    let endpoint_ms = record.endpoint_response_time_ms;
    line.value("endpoint-response-time-ms", endpoint_ms);
    let gateway_ms = record.gateway_response_time_ms;
    line.value("gateway-response-time-ms", Some(gateway_ms));
    line.value("gateway-latency-ms", Some(record.gateway_latency_ms));
    line.value("request-content-length", record.request_content_length);
    line.value("response-content-length", record.response_content_length);
    line.text("outcome", record.outcome.map(Outcome::as_str));
    line.text("error-key", record.error_key.as_deref());
    line.text("error-message", record.error_message.as_deref());
    let failed = Some(&record.failed_conditions).filter(|all| !all.is_empty());
    line.value("failed-conditions", failed);
    let metrics = Some(&record.custom_metrics).filter(|all| !all.is_empty());
    line.value("custom-metrics", metrics);
    line.value("llm", record.llm.as_deref());
    line.value("log", record.log.as_deref());
    line.value("message", record.message.as_deref());
    line.text("gateway", Some(&record.gateway));
    line.end()
}

/// An open JSON object. A field without a value is omitted, and names must need no escapes.
///
/// The methods that take a name are inlined, so that it is copied as a constant and an omitted field costs no call.
struct Line {
    bytes: Vec<u8>,
    has_failed: bool,
}

impl Line {
    /// Opens the object with its timestamp.
    fn begin(millis: u64, mut bytes: Vec<u8>) -> Option<Self> {
        // Whole seconds avoid 128-bit division.
        let time = timestamp::utc(millis - millis % 1000)?;
        let wide = |part: i8| u64::from(part.unsigned_abs());
        bytes.clear();
        bytes.reserve(LINE_BYTES);
        bytes.extend_from_slice(br#"{"timestamp":""#);
        push_padded::<4>(&mut bytes, time.year().unsigned_abs().into(), b'-');
        push_padded::<2>(&mut bytes, wide(time.month()), b'-');
        push_padded::<2>(&mut bytes, wide(time.day()), b'T');
        push_padded::<2>(&mut bytes, wide(time.hour()), b':');
        push_padded::<2>(&mut bytes, wide(time.minute()), b':');
        push_padded::<2>(&mut bytes, wide(time.second()), b'.');
        push_padded::<3>(&mut bytes, millis % 1000, b'Z');
        bytes.push(b'"');
        Some(Self {
            bytes,
            has_failed: false,
        })
    }

    #[inline(always)]
    fn name(&mut self, name: &'static str) {
        self.bytes.extend_from_slice(b",\"");
        self.bytes.extend_from_slice(name.as_bytes());
        self.bytes.extend_from_slice(b"\":");
    }

    #[inline(always)]
    fn text(&mut self, name: &'static str, text: Option<&str>) {
        if let Some(text) = text {
            self.name(name);
            self.quote(text);
        }
    }

    #[inline(always)]
    fn value(&mut self, name: &'static str, value: Option<impl Serialize>) {
        if let Some(value) = value {
            self.name(name);
            self.serialize(&value);
        }
    }

    fn quote(&mut self, text: &str) {
        if needs_escapes(text) {
            return self.serialize(&text);
        }
        self.bytes.push(b'"');
        self.bytes.extend_from_slice(text.as_bytes());
        self.bytes.push(b'"');
    }

    fn serialize(&mut self, value: &impl Serialize) {
        self.has_failed |= serde_json::to_writer(&mut self.bytes, value).is_err();
    }

    fn end(mut self) -> Option<Vec<u8>> {
        self.bytes.push(b'}');
        (!self.has_failed).then_some(self.bytes)
    }
}

fn needs_escapes(text: &str) -> bool {
    any_byte(text.as_bytes(), |byte| {
        (byte < b' ') | (byte == b'"') | (byte == b'\\')
    })
}

/// Appends the last `WIDTH` digits of a number, and a separator.
fn push_padded<const WIDTH: usize>(bytes: &mut Vec<u8>, mut number: u64, separator: u8) {
    let mut digits = [b'0'; WIDTH];
    for digit in digits.iter_mut().rev() {
        *digit += (number % 10) as u8;
        number /= 10;
    }
    bytes.extend_from_slice(&digits);
    bytes.push(separator);
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;
    use tidegate_tracer::{SpanId, TraceId};

    use super::*;
    use crate::access_log::{ExchangeLog, LoggedMessage, MessageLog};

    /// The last millisecond of the year 9999.
    const TIMESTAMP_MAX: u64 = 253_402_300_799_999;

    /// Every field has a value of its own. The literal is exhaustive, so that none is forgotten.
    fn full_record(timestamp: u64, text: &str, millis: f64) -> AccessRecord {
        let owned = |number: u8| format!("{text}{number}");
        let shared = |number| Some(Arc::from(owned(number)));
        AccessRecord {
            outcome: Some(Outcome::ClientError),
            timestamp,
            request_id: owned(1),
            transaction_id: owned(2),
            trace_id: Some(TraceId::from(3)),
            span_id: Some(SpanId::from(4)),
            api_id: shared(5),
            api_name: shared(6),
            api_type: Some("HTTP_PROXY"),
            plan_id: shared(7),
            application_id: shared(8),
            subscription_id: shared(9),
            client_identifier: Some(owned(10)),
            security_type: Some("JWT"),
            security_token: shared(11),
            user: shared(12),
            http_method: owned(13),
            host: owned(14),
            uri: owned(15),
            mapped_path: shared(16),
            http_version: "HTTP/2",
            scheme: "https",
            status: 502,
            remote_address: Some(owned(17)),
            local_address: Some([10, 0, 0, 1].into()),
            endpoint: Some(owned(18)),
            endpoint_response_time_ms: Some(millis),
            gateway_response_time_ms: 19.0,
            gateway_latency_ms: 20.5,
            request_content_length: Some(21),
            response_content_length: Some(22),
            error_key: Some(owned(23)),
            error_message: Some(owned(24)),
            failed_conditions: vec![owned(25)],
            custom_metrics: [(owned(26), true.into())].into(),
            llm: Some(Box::default()),
            log: Some(Box::new(ExchangeLog::default())),
            message: Some(Box::new(MessageLog {
                correlation_id: owned(27),
                operation: "PUBLISH",
                connector_type: "ENDPOINT",
                connector_id: "kafka",
                id: None,
                content_length: 28,
                content: LoggedMessage::default(),
                metadata: None,
            })),
            gateway: Arc::from(owned(29)),
        }
    }

    proptest! {
        #[test]
        fn line_equals_the_serialised_record(
            timestamp in 0..=TIMESTAMP_MAX,
            text in "[a-z]{0,40}(?s:.)?[\\x00-\\x7f]?",
            millis: f64,
        ) {
            for record in [full_record(timestamp, &text, millis), AccessRecord::default()] {
                let line = String::from_utf8(format(&record, b"old".to_vec()).unwrap()).unwrap();
                prop_assert_eq!(line, serde_json::to_string(&record).unwrap());
            }
        }
    }

    #[test]
    fn timestamp_out_of_range_is_rejected() {
        assert!(format(&full_record(TIMESTAMP_MAX + 1, "", 0.0), Vec::new()).is_none());
    }
}
