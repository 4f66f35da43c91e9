//! JSON to XML by the rules of `org.json`: fields become elements, and `content` becomes text.

use std::fmt::Write as _;

use tidegate_expression::limits::TEXT_BYTES_MAX;
use tidegate_json::{Node, View};

use crate::support::xml_name::is_name;

/// Writes `value` as the element `name`.
pub(super) fn element(name: &str, value: Node<'_>, out: &mut String) -> Result<(), String> {
    open(name, out)?;
    match value.view() {
        View::Object => value.children().try_for_each(|field| member(field, out))?,
        View::Array => value
            .children()
            .try_for_each(|item| element("array", item, out))?,
        View::String("") => {
            out.insert(out.len() - 1, '/');
            return Ok(());
        }
        _ => text(value, out)?,
    }
    close(name, out);
    Ok(())
}

fn member(field: Node<'_>, out: &mut String) -> Result<(), String> {
    match (field.name(), field.view()) {
        ("content", View::Array) => {
            for (index, value) in field.children().enumerate() {
                if index > 0 {
                    out.push('\n');
                }
                text(value, out)?;
            }
            Ok(())
        }
        ("content", _) => text(field, out),
        // Every element of a list is an element of its own.
        (name, View::Array) => field
            .children()
            .try_for_each(|item| element(name, item, out)),
        (name, _) => element(name, field, out),
    }
}

fn open(name: &str, out: &mut String) -> Result<(), String> {
    if !is_name(name) {
        return Err(format!("{name:?} cannot be the name of an element"));
    }
    if out.len() > TEXT_BYTES_MAX {
        return Err("the XML is too long".to_owned());
    }
    out.push('<');
    out.push_str(name);
    out.push('>');
    Ok(())
}

fn close(name: &str, out: &mut String) {
    out.push_str("</");
    out.push_str(name);
    out.push('>');
}

/// Writes a value as text: objects and lists in it as JSON.
fn text(value: Node<'_>, out: &mut String) -> Result<(), String> {
    match value.view() {
        View::String(text) => escape(text, out),
        View::Number(number) => write!(out, "{number}").map_err(|error| error.to_string()),
        _ => escape(&value.to_value().to_string(), out),
    }
}

fn escape(text: &str, out: &mut String) -> Result<(), String> {
    if text.bytes().all(|byte| {
        matches!(byte, b' '..=b'~') && !matches!(byte, b'&' | b'<' | b'>' | b'"' | b'\'')
    }) {
        out.push_str(text);
        return Ok(());
    }
    for char in text.chars() {
        match char {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&apos;"),
            // A parser would normalise it to a line feed.
            '\r' => out.push_str("&#13;"),
            '\t' | '\n' => out.push(char),
            '\0'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => {
                return Err(format!("{char:?} is not allowed in XML"));
            }
            char => out.push(char),
        }
    }
    Ok(())
}
