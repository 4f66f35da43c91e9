//! Kafka requests and records in the result of `stats`.

use serde_json::{Value, json};
use tidegate_proto::analytics::v1::KafkaCounts;
use tidegate_wire::analytics::kafka::KafkaRequest;

use crate::output::{Column, column, wide};

const COLUMNS: &[Column] = &[
    column("PRODUCE", "produceRequests"),
    wide("PRODUCE ERRORS", "produceErrors"),
    wide("PRODUCE REJECTED", "produceRejected"),
    column("FETCH", "fetchRequests"),
    wide("FETCH ERRORS", "fetchErrors"),
    wide("FETCH REJECTED", "fetchRejected"),
    wide("RECORDS FILTERED", "recordsFiltered"),
    wide("RECORDS REJECTED", "recordsRejected"),
    wide("RECORDS UNREADABLE", "recordsUnreadable"),
];

/// Returns the columns of [`fields`], if a row has any counts.
pub(super) fn columns(rows: &[Value]) -> &'static [Column] {
    let has_counts = rows.iter().any(|row| !row["produceRequests"].is_null());
    if has_counts { COLUMNS } else { &[] }
}

/// Every field is null for a row without Kafka traffic.
pub(super) fn fields(counts: Option<KafkaCounts>) -> Value {
    let [produce, fetch] = KafkaRequest::ALL.map(|kind| kind.of(counts));
    let records = counts.and_then(|all| all.records).unwrap_or_default();
    let fields = [
        ("produceRequests", produce.requests),
        ("produceErrors", produce.errors),
        ("produceRejected", produce.rejected),
        ("produceClientErrors", produce.client_errors),
        ("produceAbandoned", produce.abandoned),
        ("fetchRequests", fetch.requests),
        ("fetchErrors", fetch.errors),
        ("fetchRejected", fetch.rejected),
        ("fetchClientErrors", fetch.client_errors),
        ("fetchAbandoned", fetch.abandoned),
        ("recordsPassed", records.passed),
        ("recordsChanged", records.changed),
        ("recordsFiltered", records.filtered),
        ("recordsRejected", records.rejected),
        ("recordsUnreadable", records.unreadable),
    ];
    Value::from_iter(fields.map(|(name, count)| (name, json!(counts.map(|_| count)))))
}

/// Returns the lines of the summary, by label.
pub(super) fn summary(counts: Option<KafkaCounts>) -> Value {
    let requests = KafkaRequest::ALL.map(|kind| {
        let own = kind.of(counts);
        let parts = [
            (own.errors, "failed"),
            (own.rejected, "rejected"),
            (own.client_errors, "client errors"),
            (own.abandoned, "abandoned"),
        ];
        (kind.plural(), describe(own.requests, &parts))
    });
    let records = counts.and_then(|all| all.records).unwrap_or_default();
    let parts = [
        (records.passed, "passed"),
        (records.changed, "changed"),
        (records.filtered, "filtered"),
        (records.rejected, "rejected"),
        (records.unreadable, "unreadable"),
    ];
    let total = parts
        .iter()
        .map(|(count, _)| *count)
        .fold(0, u64::saturating_add);
    let lines = requests
        .into_iter()
        .chain([("records", describe(total, &parts))]);
    lines
        .filter_map(|(label, text)| Some((label, text?)))
        .collect()
}

/// Writes a total with those of its parts that are not 0.
fn describe(total: u64, parts: &[(u64, &str)]) -> Option<String> {
    let parts = parts.iter().filter(|(count, _)| *count > 0);
    let parts: Vec<_> = parts
        .map(|(count, name)| format!("{count} {name}"))
        .collect();
    (total > 0).then(|| {
        if parts.is_empty() {
            total.to_string()
        } else {
            format!("{total} ({})", parts.join(", "))
        }
    })
}
