//! Reads the headers and the body of a message as a client would.

use std::io::{self, Read};

use serde_json::Value;
use tidegate_proto::report::v1::HeaderField;
use tidegate_wire::sandbox::BODY_BYTES_MAX;

/// Returns the values of a header, joined by commas.
pub(super) fn header(headers: &[HeaderField], name: &str) -> Option<String> {
    let fields = headers
        .iter()
        .filter(|one| one.name.eq_ignore_ascii_case(name));
    let values: Vec<_> = fields.map(|one| one.value.as_str()).collect();
    (!values.is_empty()).then(|| values.join(", "))
}

/// Decompresses a body. Bytes that are not UTF-8 are replaced.
pub(super) fn text(headers: &[HeaderField], body: &[u8]) -> io::Result<String> {
    let coding = header(headers, "content-encoding").filter(|_| !body.is_empty());
    let coding = coding.unwrap_or_default().to_ascii_lowercase();
    let reader: Box<dyn Read + '_> = match coding.as_str() {
        "" | "identity" => Box::new(body),
        _ => tidegate_coding::decoder(&coding, body)?
            .ok_or_else(|| io::Error::other(format!("unsupported content coding {coding:?}")))?,
    };
    let mut decoded = Vec::new();
    reader
        .take(BODY_BYTES_MAX as u64 + 1)
        .read_to_end(&mut decoded)?;
    if decoded.len() > BODY_BYTES_MAX {
        return Err(io::Error::other(format!(
            "more than {BODY_BYTES_MAX} bytes"
        )));
    }
    Ok(String::from_utf8_lossy(&decoded).into_owned())
}

/// Parses a body as JSON. A stream of server-sent events gives the list of their data.
pub(super) fn json(headers: &[HeaderField], text: &str) -> Option<Value> {
    let text = text.trim_start_matches('\u{feff}');
    let media_type = header(headers, "content-type").unwrap_or_default();
    if !media_type
        .to_ascii_lowercase()
        .starts_with("text/event-stream")
    {
        return serde_json::from_str(text).ok();
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    Some(text.split("\n\n").filter_map(event_data).collect())
}

fn event_data(event: &str) -> Option<Value> {
    let lines = event.lines().filter_map(|line| line.strip_prefix("data:"));
    let lines: Vec<_> = lines.map(|line| line.trim_prefix(' ')).collect();
    let data = lines.join("\n");
    // Comments keep a connection alive, and an MCP server starts a stream with an empty event.
    if data.is_empty() {
        return None;
    }
    Some(serde_json::from_str(&data).unwrap_or_else(|_not_json| Value::from(data.as_str())))
}
