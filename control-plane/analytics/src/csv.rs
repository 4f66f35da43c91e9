//! Log records as CSV.

use std::{borrow::Cow, collections::HashMap};

use tidegate_model::timestamp;
use tidegate_proto::analytics::v1::LogRecord;

const HEADER: [&str; 19] = [
    "time",
    "type",
    "request_id",
    "transaction_id",
    "api",
    "plan",
    "application",
    "entrypoint",
    "method",
    "path",
    "status",
    "latency_ms",
    "request_bytes",
    "response_bytes",
    "error_key",
    "error_message",
    "remote_address",
    "endpoint",
    "edge",
];

/// Writes a header and one line per record, with the `names` of IDs that have one.
///
/// # Errors
/// Fails only if the writer does, which writes to memory.
pub fn to_csv(records: &[LogRecord], names: &HashMap<String, String>) -> csv::Result<String> {
    // A spreadsheet that splits at semicolons must not find the start of a cell inside a value.
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::NonNumeric)
        .from_writer(Vec::new());
    writer.write_record(HEADER)?;
    for record in records {
        let name = |id| names.get(id).unwrap_or(id).as_str();
        let kind = record.r#type().as_str_name();
        let cells: [&str; HEADER.len()] = [
            &time(record.time_ms),
            &kind.trim_start_matches("LOG_TYPE_").to_lowercase(),
            &record.request_id,
            &record.transaction_id,
            name(&record.api_id),
            name(&record.plan_id),
            name(&record.application_id),
            &record.entrypoint,
            &record.method,
            &record.path,
            &record.status.to_string(),
            &(record.latency_us as f64 / 1000.0).to_string(),
            &record.request_bytes.to_string(),
            &record.response_bytes.to_string(),
            &record.error_key,
            &record.error_message,
            &record.remote_address,
            &record.endpoint,
            &record.edge,
        ];
        writer.write_record(cells.map(as_text).iter().map(|cell| cell.as_bytes()))?;
    }
    let bytes = writer
        .into_inner()
        .map_err(csv::IntoInnerError::into_error)?;
    Ok(String::from_utf8_lossy_owned(bytes))
}

/// Puts an apostrophe before what a spreadsheet would run as a formula: at the start of the cell,
/// and after a character at which it may split the line.
fn as_text(cell: &str) -> Cow<'_, str> {
    const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    if !cell.contains(FORMULA_STARTS) {
        return cell.into();
    }
    let mut text = String::new();
    for part in cell.split_inclusive([';', '\t', '\r', '\n']) {
        let start = part.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
        if start.starts_with(FORMULA_STARTS) {
            text.push('\'');
        }
        text.push_str(part);
    }
    text.into()
}

fn time(time_ms: u64) -> String {
    timestamp::to_text(time_ms).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_cell_becomes_a_formula() {
        let record = LogRecord {
            time_ms: 1500,
            transaction_id: "=1+1".to_owned(),
            api_id: "id".to_owned(),
            path: "/a-b;=cmd".to_owned(),
            error_message: " @x, \"y\"\n-1".to_owned(),
            ..LogRecord::default()
        };
        let names = HashMap::from([("id".to_owned(), "+api".to_owned())]);
        let text = to_csv(&[record], &names).unwrap();
        let mut reader = csv::Reader::from_reader(text.as_bytes());
        let row = reader.records().next().unwrap().unwrap();
        let cells = [0, 3, 4, 9, 15].map(|column| &row[column]);
        let message = "' @x, \"y\"\n'-1";
        let time = "1970-01-01T00:00:01.500Z";
        assert_eq!(cells, [time, "'=1+1", "'+api", "/a-b;'=cmd", message]);
    }
}
