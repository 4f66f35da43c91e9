//! Terminal output: tables, JSON and YAML, and confirmation prompts.

use std::{
    cell::Cell,
    io::{self, IsTerminal as _, Write as _},
};

use comfy_table::{ContentArrangement, Table, presets};
use serde_json::{Value, json};

use crate::{
    args::{Format, Global},
    failure::Failure,
};

/// A table column: its heading, the JSON field it shows, and whether only `-o wide` shows it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Column {
    pub heading: &'static str,
    pub field: &'static str,
    pub wide: bool,
}

impl Column {
    /// Formats a cell. Timestamps are truncated to seconds.
    fn cell(&self, value: &Value) -> String {
        match value {
            Value::String(time) if self.field.ends_with("At") => {
                let seconds = time
                    .split_once('.')
                    .map(|(seconds, _)| format!("{seconds}Z"));
                seconds.unwrap_or_else(|| cell(value))
            }
            value => cell(value),
        }
    }
}

/// A column that is always shown.
pub(crate) const fn column(heading: &'static str, field: &'static str) -> Column {
    Column {
        heading,
        field,
        wide: false,
    }
}

/// A column shown by `-o wide` only.
pub(crate) const fn wide(heading: &'static str, field: &'static str) -> Column {
    Column {
        heading,
        field,
        wide: true,
    }
}

/// Prints a list of resources.
pub(crate) fn list(format: Format, columns: &[Column], rows: Vec<Value>) -> Result<(), Failure> {
    match format {
        Format::Table | Format::Wide if rows.is_empty() => {
            note("none found");
            Ok(())
        }
        Format::Table => line(&table(columns, &rows, false)),
        Format::Wide => line(&table(columns, &rows, true)),
        Format::Json | Format::Yaml => one(format, &Value::Array(rows)),
    }
}

tokio::task_local! {
    static DEFERRED: Cell<Option<Value>>;
}

/// Runs a command, and returns its last JSON or YAML object instead of printing it, so that the caller can add fields.
pub(crate) async fn defer<T>(command: impl Future<Output = T>) -> (T, Option<Value>) {
    let run = async { (command.await, DEFERRED.with(Cell::take)) };
    DEFERRED.scope(Cell::new(None), run).await
}

/// Prints one value with all its fields.
pub(crate) fn one(format: Format, value: &Value) -> Result<(), Failure> {
    if matches!(format, Format::Json | Format::Yaml)
        && value.is_object()
        && let Ok(earlier) = DEFERRED.try_with(|last| last.replace(Some(value.clone())))
    {
        return earlier.map_or(Ok(()), |earlier| print(format, &earlier));
    }
    print(format, value)
}

fn print(format: Format, value: &Value) -> Result<(), Failure> {
    match format {
        Format::Json => line(&pretty(value)),
        Format::Yaml => {
            // Further trailing white space belongs to a literal block.
            let yaml = tidegate_model::document::to_yaml(value);
            line(yaml.trim_suffix('\n'))
        }
        Format::Table | Format::Wide => line(&fields(value)),
    }
}

/// A list in a resource that is shown as a table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NestedTable {
    pub field: &'static str,
    pub columns: &'static [Column],
}

/// Like [`one`], but table formats show the `nested` list last, as a table.
pub(crate) fn one_with_table(
    format: Format,
    mut value: Value,
    nested: NestedTable,
) -> Result<(), Failure> {
    let rows = value[nested.field]
        .as_array()
        .filter(|rows| !rows.is_empty());
    let (Some(rows), Format::Table | Format::Wide) = (rows, format) else {
        return one(format, &value);
    };
    let table = table(nested.columns, rows, matches!(format, Format::Wide));
    if let Some(fields) = value.as_object_mut() {
        fields.retain(|name, _| name != nested.field);
    }
    one(format, &value)?;
    line(&format!(
        "{}:\n  {}",
        nested.field,
        table.replace('\n', "\n  ")
    ))
}

/// Prints the outcome of an action on a resource, such as `deleted`.
pub(crate) fn done(format: Format, kind: &str, name: &str, what: &str) -> Result<(), Failure> {
    let value = json!({"kind": kind, "name": name, "outcome": what});
    outcome(format, &format!("{kind} {name} {what}"), &value)
}

/// Prints `sentence` in table formats, and `value` in JSON and YAML.
pub(crate) fn outcome(format: Format, sentence: &str, value: &Value) -> Result<(), Failure> {
    match format {
        Format::Table | Format::Wide => line(sentence),
        Format::Json | Format::Yaml => one(format, value),
    }
}

/// Prompts before an irreversible action, such as `delete api "Orders"`. Non-interactive runs
/// proceed.
pub(crate) fn confirm(global: &Global, what: &str) -> Result<(), Failure> {
    if global.yes || !is_interactive() {
        return Ok(());
    }
    prompt(what)
}

/// Like [`confirm`], but non-interactive runs need `--yes`. For effects that the command line does
/// not name.
pub(crate) fn require_confirmation(global: &Global, what: &str) -> Result<(), Failure> {
    if global.yes {
        return Ok(());
    }
    if !is_interactive() {
        let message = format!("this would {what}: pass --yes to confirm");
        return Err(Failure::failed(message));
    }
    prompt(what)
}

/// Returns whether the user can be prompted.
pub(crate) fn is_interactive() -> bool {
    io::stdin().is_terminal() && is_stderr_terminal()
}

fn prompt(what: &str) -> Result<(), Failure> {
    let question = format!("{what}? This cannot be undone. [y/N] ");
    io::stderr().lock().write_all(question.as_bytes())?;
    let mut response = String::new();
    io::stdin().read_line(&mut response)?;
    match response.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::failed("nothing was changed")),
    }
}

/// Prints one line, or several, to standard output.
pub(crate) fn line(text: &str) -> Result<(), Failure> {
    event(text).map(|_is_read| ())
}

/// Prints one line. Returns `false` if the reader has closed standard output.
pub(crate) fn event(text: &str) -> Result<bool, Failure> {
    write(format!("{text}\n").as_bytes())
}

/// Prints bytes exactly as they are.
pub(crate) fn raw(bytes: &[u8]) -> Result<(), Failure> {
    write(bytes).map(|_is_read| ())
}

fn write(bytes: &[u8]) -> Result<bool, Failure> {
    let mut out = io::stdout().lock();
    match out.write_all(bytes).and_then(|()| out.flush()) {
        Ok(()) => Ok(true),
        // A reader such as `head` closing the pipe is not an error.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Failure::failed(format!("cannot print the result: {error}"))),
    }
}

/// Prints a message to standard error.
pub(crate) fn note(text: &str) {
    // Nothing sensible can be done when standard error is gone.
    let _ = writeln!(io::stderr().lock(), "{text}");
}

/// Prints why a command failed.
pub(crate) fn print_error(failure: &Failure) {
    // Without a message, the exit code says it all.
    if !failure.to_string().is_empty() {
        note(&format!("error: {failure}"));
    }
}

/// Returns whether standard error is a terminal, so that progress is worth showing.
pub(crate) fn is_stderr_terminal() -> bool {
    io::stderr().is_terminal()
}

/// Returns whether standard output is a terminal.
pub(crate) fn is_stdout_terminal() -> bool {
    io::stdout().is_terminal()
}

/// Appends the fields of `second`, if it is an object, to those of `first`.
pub(crate) fn merge(mut first: Value, second: impl serde::Serialize) -> Value {
    if let (Some(fields), Value::Object(more)) = (first.as_object_mut(), json!(second)) {
        fields.extend(more);
    }
    first
}

/// JSON with two-space indentation.
pub(crate) fn pretty(value: &Value) -> String {
    escape_controls(format!("{value:#}"))
}

/// JSON on one line.
pub(crate) fn compact(value: &Value) -> String {
    escape_controls(value.to_string())
}

/// Escapes DEL and the C1 controls, which JSON allows in strings and some terminals obey.
fn escape_controls(json: String) -> String {
    let is_unescaped = |c: char| ('\u{7f}'..='\u{9f}').contains(&c);
    if !json.contains(is_unescaped) {
        return json;
    }
    let mut escaped = String::with_capacity(json.len());
    for c in json.chars() {
        if is_unescaped(c) {
            escaped.push_str(&format!("\\u{:04x}", u32::from(c)))
        } else {
            escaped.push(c)
        }
    }
    escaped
}

/// Formats rows as a table; with `all`, also the wide columns.
pub(crate) fn table(columns: &[Column], rows: &[Value], all: bool) -> String {
    let shown: Vec<&Column> = columns
        .iter()
        .filter(|column| all || !column.wide)
        .collect();
    let mut table = Table::new();
    table
        .load_style(presets::NOTHING)
        .set_content_arrangement(ContentArrangement::Disabled);
    table.set_header(shown.iter().map(|column| column.heading));
    for row in rows {
        table.add_row(
            shown
                .iter()
                .map(|column| printable(&column.cell(&row[column.field]))),
        );
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    table
        .to_string()
        .lines()
        .map(str::trim_end)
        .collect::<Vec<_>>()
        .join("\n")
}

/// Formats an object with one field per line.
pub(crate) fn fields(value: &Value) -> String {
    let Some(fields) = value.as_object() else {
        return cell(value);
    };
    let width = fields.keys().map(String::len).max().unwrap_or(0);
    let lines = fields.iter().map(|(name, value)| {
        if is_nested(value) {
            let block = tidegate_model::document::to_yaml(value);
            let lines: Vec<_> = block
                .lines()
                .map(|line| format!("  {}", printable(line)))
                .collect();
            return format!("{name}:\n{}", lines.join("\n"));
        }
        let name = format!("{name}:");
        // Further lines are indented, so that they cannot be taken for fields.
        let lines: Vec<_> = cell(value).lines().map(printable).collect();
        let text = lines.join(&format!("\n{}", " ".repeat(width + 2)));
        format!("{name:<pad$} {text}", pad = width + 1)
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns `true` if the value does not fit on one line.
fn is_nested(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|item| item.is_object() || item.is_array()),
        Value::Object(fields) => !fields.is_empty(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

fn flat(value: &Value) -> String {
    let Some(fields) = value.as_object() else {
        return cell(value);
    };
    let shown = fields.iter().filter(|(_, value)| !value.is_null());
    shown
        .map(|(name, value)| format!("{name}={}", cell(value)))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Replaces control characters with spaces, so that text from others cannot forge lines or control the terminal.
pub(crate) fn printable(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// Formats a value on one line, or a dash if it is empty.
pub(crate) fn cell(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) if text.is_empty() => "-".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(items) if items.is_empty() => "-".to_owned(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(","),
        Value::Object(fields) if fields.is_empty() => "-".to_owned(),
        Value::Object(_) => flat(value),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLUMNS: &[Column] = &[column("NAME", "name"), wide("TAGS", "tags")];

    #[test]
    fn wide_columns_are_opt_in() {
        let rows = [json!({"name": "echo", "tags": ["eu", "us"]})];
        assert!(!table(COLUMNS, &rows, false).contains("TAGS"));
        assert!(table(COLUMNS, &rows, true).contains("eu,us"));
    }

    #[test]
    fn tables_are_unindented_and_truncate_times() {
        const TIMES: &[Column] = &[column("CREATED", "createdAt"), column("NAME", "name")];
        let rows = [json!({"createdAt": "2027-01-31T12:00:00.123Z", "name": "a.b"})];
        let text = table(TIMES, &rows, false);
        assert_eq!(
            text,
            "CREATED               NAME\n2027-01-31T12:00:00Z  a.b"
        );
    }

    #[test]
    fn text_cannot_control_the_terminal_or_forge_lines() {
        let row = json!({"name": "a\u{1b}b\nc"});
        assert_eq!(fields(&row), "name: a b\n      c");
        assert_eq!(table(COLUMNS, &[row], false), "NAME\na b c");
    }

    #[test]
    fn json_and_yaml_escape_all_control_characters() {
        for control in ('\0'..='\u{9f}').filter(|c| c.is_control() && !"\n\t".contains(*c)) {
            let (line, lines) = (format!("a{control}b"), format!("a\n{control}b\n"));
            let value = json!({&line: [&line, lines]});
            let yaml = tidegate_model::document::to_yaml(&value);
            for text in [pretty(&value), compact(&value), yaml] {
                assert!(!text.contains(control), "{text:?}");
            }
            assert_eq!(compact(&value).parse::<Value>().unwrap(), value);
        }
    }

    #[test]
    fn missing_fields_show_as_dash() {
        let text = table(COLUMNS, &[json!({})], true);
        assert_eq!(
            text.lines()
                .nth(1)
                .unwrap()
                .split_whitespace()
                .collect::<Vec<_>>(),
            ["-", "-"]
        );
    }

    #[test]
    fn nested_objects_are_blocks_of_yaml() {
        let text = fields(&json!({"id": "a", "plans": [{"name": "free"}, {"name": "gold"}]}));
        assert_eq!(text, "id:    a\nplans:\n  - name: free\n  - name: gold");
    }
}
