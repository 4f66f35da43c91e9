//! The text of `logs --details`. Clients have chosen most of it, so every line passes through [`printable`].

use serde_json::Value;

use crate::output::{self, cell, printable};

/// Fields that are shown as sections, after the others.
const SECTIONS: [&str; 4] = ["attributes", "content", "messages", "hasOlderMessages"];

/// Formats a record that `render::log_details` has rendered, with its messages.
pub(super) fn text(record: &Value) -> String {
    let mut fields = record.as_object().cloned().unwrap_or_default();
    fields.retain(|name, value| !value.is_null() && !SECTIONS.contains(&name.as_str()));
    let mut lines = vec![output::fields(&Value::Object(fields))];
    let attributes = pairs(&record["attributes"], "  ");
    if !attributes.is_empty() {
        lines.push("attributes:".to_owned());
        lines.extend(attributes);
    }
    for content in items(&record["content"]) {
        lines.push(format!("{}:", one_line(&content["part"])));
        add_content(&mut lines, content);
    }
    if record["hasOlderMessages"] == true {
        lines.push("(older messages are left out: list them with --type message)".to_owned());
    }
    for message in items(&record["messages"]) {
        let attribute = |name: &str| one_line(&message["attributes"][name]);
        lines.push(format!(
            "message {} {} at {} {}, {}:",
            attribute("id"),
            attribute("operation"),
            attribute("connector-type"),
            attribute("connector-id"),
            one_line(&message["time"]),
        ));
        for content in items(&message["content"]) {
            add_content(&mut lines, content);
        }
    }
    lines.join("\n")
}

/// Adds a request, response or message, indented so that a payload cannot pass for a field.
fn add_content(lines: &mut Vec<String>, content: &Value) {
    let start = ["method", "uri", "status"].map(|name| &content[name]);
    let start: Vec<_> = start.into_iter().filter(|part| !part.is_null()).collect();
    if !start.is_empty() {
        let words: Vec<_> = start.into_iter().map(one_line).collect();
        lines.push(format!("  {}", words.join(" ")));
    }
    for header in items(&content["headers"]) {
        let (name, value) = (one_line(&header["name"]), one_line(&header["value"]));
        lines.push(format!("  {name}: {value}"));
    }
    lines.extend(pairs(&content["metadata"], "  metadata "));
    let body = content["body"].as_str().unwrap_or_default();
    lines.extend(body.lines().map(|line| format!("  | {}", printable(line))));
}

fn pairs(object: &Value, prefix: &str) -> Vec<String> {
    let pairs = object.as_object().into_iter().flatten();
    pairs
        .map(|(name, value)| format!("{prefix}{}: {}", printable(name), one_line(value)))
        .collect()
}

fn items(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

fn one_line(value: &Value) -> String {
    printable(&cell(value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn logged_text_cannot_control_the_terminal_or_forge_fields() {
        let hostile = "a\u{1b}[2J\u{9b}\rb\nstatus: 200";
        let content = json!({
            "part": "entrypoint-request", "method": hostile, "uri": hostile, "body": hostile,
            "headers": [{"name": hostile, "value": hostile}], "metadata": {hostile: hostile},
        });
        let message = json!({"attributes": {"id": hostile}, "content": [content]});
        let text = text(&json!({
            "path": hostile, "attributes": {hostile: hostile}, "content": [content], "messages": [message],
        }));
        assert!(!text.contains(|c: char| c.is_control() && c != '\n'));
        assert!(!text.contains("\nstatus:"), "{text}");
        assert!(text.contains("\n  | status: 200"), "{text}");
    }

    #[test]
    fn content_reads_like_http() {
        let content = json!({
            "part": "endpoint-response", "status": 201, "body": "{\n}",
            "headers": [{"name": "etag", "value": "1"}],
        });
        let text = text(&json!({"path": "/a", "plan": null, "content": [content]}));
        let expected = "path: /a\nendpoint-response:\n  201\n  etag: 1\n  | {\n  | }";
        assert_eq!(text, expected);
    }
}
