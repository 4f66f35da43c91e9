//! Removes from lists what a caller may not see.

use std::sync::Arc;

use memchr::memchr2_iter;
use serde_json::{Value, json};

use crate::{AccessList, Action};

/// The lists of results, each with the field that names an entry.
const LISTS: [(&str, &str, Action); 4] = [
    ("tools", "name", Action::ToolsList),
    ("prompts", "name", Action::PromptsList),
    ("resources", "uri", Action::ResourcesList),
    (
        "resourceTemplates",
        "uriTemplate",
        Action::ResourcesTemplatesList,
    ),
];

/// A response cannot be filtered, and so must not be forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a message of the MCP server is too large, or is not a JSON object")]
pub struct UnreadableList;

/// Keeps the entries that each of several access lists allows.
#[derive(Clone, Debug, Default)]
pub struct ListFilter(pub Vec<Arc<dyn AccessList>>);

impl ListFilter {
    /// Filters a response. Returns whether it has a list, or offers that of tasks, which cannot be filtered.
    pub fn apply(&self, response: &mut Value) -> bool {
        let Some(result) = response.get_mut("result").and_then(Value::as_object_mut) else {
            return false;
        };
        let mut has_list = result
            .get_mut("capabilities")
            .and_then(|offered| offered.get_mut("tasks")?.as_object_mut()?.remove("list"))
            .is_some();
        for (field, name, action) in LISTS {
            if let Some(Value::Array(entries)) = result.get_mut(field) {
                entries.retain(|entry| {
                    entry[name]
                        .as_str()
                        .is_some_and(|name| self.0.iter().all(|access| access.allows(action, name)))
                });
                has_list = true;
            }
        }
        if has_list && let Some(scope) = result.get_mut("cacheScope") {
            *scope = json!("private");
        }
        has_list
    }

    /// Filters the text of a message; `None` if it has no list.
    ///
    /// # Errors
    /// The text is neither blank nor a JSON object.
    pub fn apply_to_text(&self, text: &[u8]) -> Result<Option<String>, UnreadableList> {
        if text.trim_ascii().is_empty() {
            return Ok(None);
        }
        let mut message = serde_json::from_slice(text)
            .ok()
            .filter(Value::is_object)
            .ok_or(UnreadableList)?;
        Ok(self.apply(&mut message).then(|| message.to_string()))
    }
}

/// Filters the messages in a stream of server-sent events.
#[derive(Debug)]
pub struct EventFilter {
    filter: ListFilter,
    event_bytes_max: usize,
    line: Vec<u8>,
    /// The data of the current event, each line with its line feed.
    data: Vec<u8>,
    is_after_return: bool,
}

impl EventFilter {
    /// Creates a filter for events of at most `event_bytes_max`.
    #[must_use]
    pub fn new(filter: ListFilter, event_bytes_max: usize) -> Self {
        Self {
            filter,
            event_bytes_max,
            line: Vec::new(),
            data: Vec::new(),
            is_after_return: false,
        }
    }

    /// Reads the next bytes, and returns those for the client.
    ///
    /// # Errors
    /// An event is too large, or its data cannot be read.
    pub fn feed(&mut self, chunk: &[u8]) -> Result<Vec<u8>, UnreadableList> {
        let (mut output, mut start) = (Vec::new(), 0);
        for end in memchr2_iter(b'\n', b'\r', chunk) {
            self.line.extend_from_slice(&chunk[start..end]);
            let ends_crlf = self.is_after_return && self.line.is_empty() && chunk[end] == b'\n';
            if !ends_crlf {
                self.end_line(&mut output)?;
            }
            (start, self.is_after_return) = (end + 1, chunk[end] == b'\r');
        }
        self.line.extend_from_slice(&chunk[start..]);
        (self.line.len() + self.data.len() <= self.event_bytes_max)
            .then_some(output)
            .ok_or(UnreadableList)
    }

    fn end_line(&mut self, output: &mut Vec<u8>) -> Result<(), UnreadableList> {
        let line = std::mem::take(&mut self.line);
        let line = line.trim_prefix(b"\xEF\xBB\xBF");
        if let Some(data) = line.strip_prefix(b"data:") {
            self.data.extend_from_slice(data);
            self.data.push(b'\n');
            return Ok(());
        }
        if line.is_empty() {
            let data = std::mem::take(&mut self.data);
            let data = self
                .filter
                .apply_to_text(&data)?
                .map_or(data, |filtered| format!(" {filtered}\n").into());
            for line in data.split_inclusive(|byte| *byte == b'\n') {
                output.extend_from_slice(b"data:");
                output.extend_from_slice(line);
            }
        }
        output.extend_from_slice(line);
        output.push(b'\n');
        Ok(())
    }
}
