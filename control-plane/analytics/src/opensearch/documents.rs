//! Rollups and log records as documents. A record is in the JSON form of its message.

use std::{fmt::Write as _, sync::LazyLock};

use prost_reflect::{
    DescriptorPool, DeserializeOptions, DynamicMessage, MessageDescriptor, SerializeOptions,
};
use serde_json::{Value, json};
use tidegate_proto::analytics::v1::{Dimension, LogRecord, Measures};
use tidegate_wire::analytics::{measures, measures::SUM_NAMES};

use super::indices::Kind;
use crate::{
    StoreError,
    rows::{RowKey, Rows},
    schema,
};

/// Size from which the lines of a batch continue in another bulk request.
const BULK_BYTES: usize = 5 * 1024 * 1024;

static RECORD: LazyLock<Option<MessageDescriptor>> = LazyLock::new(|| {
    let pool = DescriptorPool::decode(tidegate_proto::FILE_DESCRIPTOR_SET).ok()?;
    pool.get_message_by_name("tidegate.analytics.v1.LogRecord")
});

/// Returns the bodies of the bulk requests that store a batch.
pub(super) fn bulk_bodies(rows: &Rows, prefix: &str) -> Result<Vec<String>, StoreError> {
    let (mut bodies, mut body) = (Vec::new(), String::new());
    let mut add = |index: String, id: String, document: Value| {
        let action = json!({"create": {"_index": index, "_id": id}});
        // Writing to a String cannot fail.
        let _ = writeln!(body, "{action}\n{document}");
        if body.len() >= BULK_BYTES {
            bodies.push(std::mem::take(&mut body));
        }
    };
    for (key, total) in &rows.rollups {
        // Not its position, which changes when a row before it expires.
        let (batch, table) = (&rows.id, schema::name(key.table));
        let id = json!([
            [batch.edge, batch.process_id, batch.sequence],
            [table, key.time_ms, key.api_id, key.values, key.status],
        ]);
        let id = blake3::hash(id.to_string().as_bytes()).to_hex()[..32].to_owned();
        add(
            Kind::Rollups.index(prefix, key.time_ms),
            id,
            rollup(key, &rows.region, total),
        );
    }
    for record in &rows.records {
        let document = from_record(record).ok_or_else(malformed)?;
        let id = format!("{}-{}", record.id, record.edge);
        add(Kind::Logs.index(prefix, record.time_ms), id, document);
    }
    bodies.extend((!body.is_empty()).then_some(body));
    Ok(bodies)
}

fn rollup(key: &RowKey, region: &str, total: &Measures) -> Value {
    let bins = measures::bins(total).map(|(bin, count)| json!({"bin": bin, "count": count}));
    let mut document = json!({
        "table": schema::name(key.table),
        "time_ms": key.time_ms,
        "environment": key.environment,
        "region": region,
        "api_id": key.api_id,
        "status": key.status,
        "status_class": schema::status_key(Dimension::StatusClass, key.status.into()),
        "histogram": bins.collect::<Value>(),
    });
    for (dimension, value) in schema::dimensions(key.table).iter().zip(&key.values) {
        document[schema::column(*dimension)] = json!(value);
    }
    for (name, sum) in SUM_NAMES.into_iter().zip(measures::sums(total)) {
        if sum > 0 {
            document[name] = json!(sum.min(i64::MAX.unsigned_abs()));
        }
    }
    document
}

fn from_record(record: &LogRecord) -> Option<Value> {
    let mut message = DynamicMessage::new(RECORD.clone()?);
    message.transcode_from(record).ok()?;
    let options = SerializeOptions::new()
        .use_proto_field_name(true)
        .use_enum_numbers(true)
        .stringify_64_bit_integers(false)
        .skip_default_fields(false);
    let json = message.serialize_with_options(serde_json::value::Serializer, &options);
    json.ok()
}

pub(super) fn to_record(document: &Value) -> Result<LogRecord, StoreError> {
    // A newer release may have written it.
    let options = DeserializeOptions::new().deny_unknown_fields(false);
    let record = RECORD.clone().and_then(|descriptor| {
        let message = DynamicMessage::deserialize_with_options(descriptor, document, &options);
        message.ok()?.transcode_to().ok()
    });
    record.ok_or_else(malformed)
}

fn malformed() -> StoreError {
    StoreError::Unavailable("a log record is malformed".to_owned())
}
