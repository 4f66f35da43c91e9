//! XML to JSON by the rules of `org.json`: elements and attributes become fields, and text becomes
//! `content`.
//!
//! Document type declarations are rejected, so no entities are expanded and nothing is fetched.

use std::borrow::Cow;

use quick_xml::escape::resolve_predefined_entity;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use serde_json::map::Entry;
use serde_json::{Map, Number, Value};

/// Maximum nesting depth of elements.
const DEPTH_MAX: usize = 100;

/// Name of the field that holds text next to attributes or elements.
const CONTENT: &str = "content";

struct Element {
    name: String,
    fields: Map<String, Value>,
    text: String,
}

impl Element {
    /// Finishes a run of text, trimming surrounding whitespace.
    fn end_text(&mut self) {
        let text = std::mem::take(&mut self.text);
        let text = text.trim_matches(is_padding);
        if !text.is_empty() {
            accumulate(&mut self.fields, CONTENT, typed(text));
        }
    }

    /// Converts the element to a value. An element with only text becomes a scalar.
    fn into_value(mut self) -> Value {
        self.end_text();
        match self.fields.len() {
            0 => Value::from(""),
            1 => match self.fields.remove(CONTENT) {
                Some(content) => content,
                None => Value::Object(self.fields),
            },
            _ => Value::Object(self.fields),
        }
    }
}

/// Reads a document.
pub(super) fn parse(text: &str) -> Result<Value, String> {
    let mut reader = Reader::from_str(text);
    reader.config_mut().check_comments = true;
    let mut open: Vec<Element> = Vec::new();
    let mut root = Map::new();
    loop {
        let event = reader
            .read_event()
            .map_err(|error| format!("byte {}: {error}", reader.error_position()))?;
        match event {
            Event::Start(start) => {
                if open.len() >= DEPTH_MAX {
                    return Err("elements are nested too deep".to_owned());
                }
                begin(&mut open, &root, &start)?;
            }
            Event::Empty(start) => {
                begin(&mut open, &root, &start)?;
                end(&mut open, &mut root);
            }
            Event::End(_) => end(&mut open, &mut root),
            Event::Text(text) => append(&mut open, &text.xml10_content())?,
            Event::GeneralRef(reference) => {
                let char = reference
                    .resolve_char_ref()
                    .map_err(|error| error.to_string())?;
                let text = match (char, resolve_predefined_entity(&reference)) {
                    (Some(char), _) => Cow::Owned(char.to_string()),
                    (None, Some(text)) => Cow::Borrowed(text),
                    (None, None) if is_undefined_entity(&reference) => {
                        Cow::Owned(format!("&{};", &*reference))
                    }
                    (None, None) => return Err("a malformed entity".to_owned()),
                };
                append(&mut open, &text)?;
            }
            Event::CData(data) => match open.last_mut() {
                Some(element) => {
                    element.end_text();
                    let text = data.xml10_content();
                    if !text.is_empty() {
                        accumulate(&mut element.fields, CONTENT, Value::from(&*text));
                    }
                }
                None => return Err("text outside of the root element".to_owned()),
            },
            Event::DocType(_) => return Err("a document type declaration".to_owned()),
            Event::Comment(_) | Event::Decl(_) | Event::PI(_) => {}
            Event::Eof if !open.is_empty() => return Err("an element is not closed".to_owned()),
            Event::Eof if root.is_empty() => return Err("there is no element".to_owned()),
            Event::Eof => return Ok(Value::Object(root)),
        }
    }
}

fn begin(
    open: &mut Vec<Element>,
    root: &Map<String, Value>,
    start: &BytesStart<'_>,
) -> Result<(), String> {
    match open.last_mut() {
        Some(parent) => parent.end_text(),
        None if root.is_empty() => {}
        None => return Err("a second root element".to_owned()),
    }
    let mut fields = Map::new();
    for attribute in start.attributes() {
        let mut attribute = attribute.map_err(|error| error.to_string())?;
        if attribute.value.contains('&') {
            attribute.value = Cow::Owned(escape_undefined_entities(&attribute.value));
        }
        let value = attribute
            .normalized_value(XmlVersion::Implicit1_0)
            .map_err(|error| error.to_string())?;
        accumulate(&mut fields, attribute.key.into_inner(), typed(&value));
    }
    open.push(Element {
        name: start.name().into_inner().to_owned(),
        fields,
        text: String::new(),
    });
    Ok(())
}

fn end(open: &mut Vec<Element>, root: &mut Map<String, Value>) {
    // Closes the innermost element. The reader has already checked that the end tag matches.
    let Some(mut element) = open.pop() else {
        return;
    };
    let name = std::mem::take(&mut element.name);
    let fields = open.last_mut().map_or(root, |parent| &mut parent.fields);
    accumulate(fields, &name, element.into_value());
}

fn append(open: &mut [Element], text: &str) -> Result<(), String> {
    match open.last_mut() {
        Some(element) => {
            element.text.push_str(text);
            Ok(())
        }
        None if text.trim().trim_start_matches('\u{feff}').is_empty() => Ok(()),
        None => Err("text outside of the root element".to_owned()),
    }
}

/// Whether a character is dropped at the ends of a text. No-break spaces are content.
fn is_padding(char: char) -> bool {
    char.is_whitespace() && !matches!(char, '\u{a0}' | '\u{2007}' | '\u{202f}')
}

/// Whether a name is one such as HTML's `nbsp`, whose reference stays in the text as it is written.
fn is_undefined_entity(name: &str) -> bool {
    !name.is_empty()
        && name.chars().all(char::is_alphanumeric)
        && resolve_predefined_entity(name).is_none()
}

fn escape_undefined_entities(value: &str) -> String {
    let mut parts = value.split('&');
    let mut escaped = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_undefined = part
            .split_once(';')
            .is_some_and(|(name, _)| is_undefined_entity(name));
        escaped.push_str(if is_undefined { "&amp;" } else { "&" });
        escaped.push_str(part);
    }
    escaped
}

/// Adds a field; a repeated one becomes a list.
fn accumulate(fields: &mut Map<String, Value>, name: &str, value: Value) {
    match fields.entry(name) {
        Entry::Vacant(vacant) => {
            vacant.insert(value);
        }
        Entry::Occupied(mut occupied) => match occupied.get_mut() {
            Value::Array(values) => values.push(value),
            first => {
                let first_value = first.take();
                *first = Value::Array(vec![first_value, value]);
            }
        },
    }
}

/// Infers the type of a text. Integers are converted only if they round-trip.
fn typed(text: &str) -> Value {
    for (literal, value) in [
        ("true", Value::Bool(true)),
        ("false", Value::Bool(false)),
        ("null", Value::Null),
    ] {
        if text.eq_ignore_ascii_case(literal) {
            return value;
        }
    }
    let starts_like_number = text.starts_with(|char: char| char.is_ascii_digit() || char == '-');
    if !starts_like_number {
        return Value::from(text);
    }
    let number = if text.contains(['.', 'e', 'E']) {
        let is_numeric = text
            .bytes()
            .all(|byte| byte.is_ascii_digit() || b"+-.eE".contains(&byte));
        let number = text
            .parse::<f64>()
            .ok()
            .filter(|_| is_numeric && !tidegate_json::is_rounded(text));
        number.and_then(shortest)
    } else {
        let number = text.parse::<i64>().ok();
        number
            .filter(|number| number.to_string() == text)
            .map(Number::from)
    };
    number.map_or_else(|| Value::from(text), Value::Number)
}

/// Drops a fraction of zero, unless the number is too large to be an exact integer.
fn shortest(number: f64) -> Option<Number> {
    const EXACT_MAX: f64 = 9_007_199_254_740_992.0;
    if number.fract() != 0.0 || number.abs() >= EXACT_MAX {
        return Number::from_f64(number);
    }
    #[expect(
        clippy::cast_possible_truncation,
        reason = "range and fraction were checked"
    )]
    let whole = number as i64;
    Some(whole.into())
}
