//! How results reach the terminal: tables for people, JSON and YAML for programs; and the one question that is asked there.

use std::io::{self, IsTerminal as _, Write as _};

use comfy_table::{ContentArrangement, Table, presets};
use serde_json::{Value, json};

use crate::{
    args::{Format, Global},
    failure::Failure,
};

/// A column of a table: its heading, the member it shows, and whether only `-o wide` shows it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Column {
    pub heading: &'static str,
    pub member: &'static str,
    pub wide: bool,
}

impl Column {
    /// What a row shows; people need no fractions of seconds.
    fn cell(&self, value: &Value) -> String {
        match value {
            Value::String(time) if self.member.ends_with("At") => {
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
pub(crate) const fn column(heading: &'static str, member: &'static str) -> Column {
    Column {
        heading,
        member,
        wide: false,
    }
}

/// A column shown by `-o wide` only.
pub(crate) const fn wide(heading: &'static str, member: &'static str) -> Column {
    Column {
        heading,
        member,
        wide: true,
    }
}

/// Prints many things of one kind.
pub(crate) fn list(format: Format, columns: &[Column], rows: Vec<Value>) -> Result<(), Failure> {
    match format {
        Format::Table | Format::Wide if rows.is_empty() => {
            remark("none found");
            Ok(())
        }
        Format::Table => line(&table(columns, &rows, false)),
        Format::Wide => line(&table(columns, &rows, true)),
        Format::Json | Format::Yaml => one(format, &Value::Array(rows)),
    }
}

/// Prints one thing with all its members.
pub(crate) fn one(format: Format, value: &Value) -> Result<(), Failure> {
    match format {
        Format::Json => line(&pretty(value)),
        Format::Yaml => {
            // Further trailing white space belongs to a literal block.
            let yaml = tidegate_model::document::to_yaml(value);
            line(yaml.strip_suffix('\n').unwrap_or(&yaml))
        }
        Format::Table | Format::Wide => line(&members(value)),
    }
}

/// Prints what became of something that is no more.
pub(crate) fn done(format: Format, kind: &str, name: &str, what: &str) -> Result<(), Failure> {
    let value = json!({"kind": kind, "name": name, "outcome": what});
    outcome(format, &format!("{kind} {name} {what}"), &value)
}

/// Prints a sentence for people, and what it says as a value for programs.
pub(crate) fn outcome(format: Format, sentence: &str, value: &Value) -> Result<(), Failure> {
    match format {
        Format::Table | Format::Wide => line(sentence),
        Format::Json | Format::Yaml => one(format, value),
    }
}

/// Asks a person before what cannot be undone, such as `delete api "Orders"`. A script has decided already.
pub(crate) fn confirm(global: &Global, what: &str) -> Result<(), Failure> {
    if global.yes || !can_ask() {
        return Ok(());
    }
    ask(what)
}

/// As [`confirm`], for what the command does not name: a script decides that with `--yes`.
pub(crate) fn approve(global: &Global, what: &str) -> Result<(), Failure> {
    if global.yes {
        return Ok(());
    }
    if !can_ask() {
        let message = format!("this would {what}: with --yes it does");
        return Err(Failure::refused(message));
    }
    ask(what)
}

/// True when there is a person to ask.
fn can_ask() -> bool {
    io::stdin().is_terminal() && is_watched()
}

fn ask(what: &str) -> Result<(), Failure> {
    let question = format!("{what}? This cannot be undone. [y/N] ");
    io::stderr().lock().write_all(question.as_bytes())?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(Failure::refused("nothing was changed")),
    }
}

/// Prints one line, or several, to standard output.
pub(crate) fn line(text: &str) -> Result<(), Failure> {
    event(text).map(|_is_read| ())
}

/// Prints one line; false when nobody reads any more.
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
        // A reader such as `head` that has seen enough is not a failure.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Failure::refused(format!(
            "cannot print the result: {error}"
        ))),
    }
}

/// Prints a remark for people, which programs reading standard output do not see.
pub(crate) fn remark(text: &str) {
    // Nothing sensible can be done when standard error is gone.
    let _ = writeln!(io::stderr().lock(), "{text}");
}

/// Prints why a command failed.
pub(crate) fn complain(failure: &Failure) {
    remark(&format!("error: {failure}"));
}

/// True when a person watches standard error, so that progress makes sense.
pub(crate) fn is_watched() -> bool {
    io::stderr().is_terminal()
}

/// JSON with two-space indentation.
pub(crate) fn pretty(value: &Value) -> String {
    serde_json::to_string_pretty(value).unwrap_or_else(|_unprintable| value.to_string())
}

fn table(columns: &[Column], rows: &[Value], all: bool) -> String {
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
        table.add_row(shown.iter().map(|column| column.cell(&row[column.member])));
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

fn members(value: &Value) -> String {
    let Some(members) = value.as_object() else {
        return cell(value);
    };
    let width = members.keys().map(String::len).max().unwrap_or(0);
    let lines = members.iter().map(|(name, value)| {
        if is_nested(value) {
            let block = tidegate_model::document::to_yaml(value);
            let lines: Vec<_> = block.lines().map(|line| format!("  {line}")).collect();
            return format!("{name}:\n{}", lines.join("\n"));
        }
        let name = format!("{name}:");
        format!("{name:<pad$} {}", cell(value), pad = width + 1)
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// True for what does not fit a line.
fn is_nested(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(|item| item.is_object() || item.is_array()),
        Value::Object(members) => !members.is_empty(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

fn flat(value: &Value) -> String {
    let Some(members) = value.as_object() else {
        return cell(value);
    };
    let shown = members.iter().filter(|(_, value)| !value.is_null());
    shown
        .map(|(name, value)| format!("{name}={}", cell(value)))
        .collect::<Vec<_>>()
        .join(" ")
}

/// A value in one line; a dash for nothing.
pub(crate) fn cell(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) if text.is_empty() => "-".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(items) if items.is_empty() => "-".to_owned(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(","),
        Value::Object(members) if members.is_empty() => "-".to_owned(),
        Value::Object(_) => flat(value),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLUMNS: &[Column] = &[column("NAME", "name"), wide("TAGS", "tags")];

    #[test]
    fn wide_columns_show_only_when_asked_for() {
        let rows = [json!({"name": "echo", "tags": ["eu", "us"]})];
        assert!(!table(COLUMNS, &rows, false).contains("TAGS"));
        assert!(table(COLUMNS, &rows, true).contains("eu,us"));
    }

    #[test]
    fn tables_begin_at_the_margin_and_times_end_at_the_second() {
        const TIMES: &[Column] = &[column("CREATED", "createdAt"), column("NAME", "name")];
        let rows = [json!({"createdAt": "2027-01-31T12:00:00.123Z", "name": "a.b"})];
        let text = table(TIMES, &rows, false);
        assert_eq!(
            text,
            "CREATED               NAME\n2027-01-31T12:00:00Z  a.b"
        );
    }

    #[test]
    fn missing_members_show_as_a_dash() {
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
        let text = members(&json!({"id": "a", "plans": [{"name": "free"}, {"name": "gold"}]}));
        assert_eq!(text, "id:    a\nplans:\n  - name: free\n  - name: gold");
    }
}
