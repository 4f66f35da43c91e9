//! Parses XML into a map: elements and attributes are entries, and every value is text.
//!
//! A repeated element becomes a list. Text next to attributes or child elements has an empty key.
//! Namespace prefixes are dropped. The prolog, including any DTD, is ignored, and entities other
//! than the five predefined ones are rejected, so there is no entity expansion.

use std::borrow::Cow;

use indexmap::IndexMap;
use quick_xml::escape::resolve_predefined_entity;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};

use super::{Text, Value, ValueMap};

/// Maximum element nesting depth, as for JSON.
const DEPTH_MAX: usize = 128;

struct Element {
    name: Text,
    entries: Entries,
    text: String,
}

/// Values by name. Repeated names become a list when the element is closed.
type Entries = IndexMap<Text, Vec<Value>>;

/// Parses XML into the form that expressions see.
///
/// # Errors
/// Describes the syntax error.
pub fn parse_xml(text: &str) -> Result<Value, String> {
    let mut reader = Reader::from_str(text.trim_start_matches('\u{feff}'));
    let mut open = vec![Element {
        name: Text::default(),
        entries: Entries::new(),
        text: String::new(),
    }];
    loop {
        let event = reader.read_event().map_err(|error| error.to_string())?;
        match event {
            Event::Start(start) if open.len() > DEPTH_MAX => {
                return Err(format!(
                    "{:?} is nested too deep",
                    start.name().into_inner()
                ));
            }
            Event::Start(start) => open.push(open_element(&start)?),
            Event::Empty(start) => {
                open.push(open_element(&start)?);
                close_element(&mut open);
            }
            Event::End(_) => close_element(&mut open),
            Event::Text(text) => append(&mut open, &text.xml10_content()),
            Event::CData(data) => append(&mut open, &data.xml10_content()),
            Event::GeneralRef(reference) => {
                let character = reference
                    .resolve_char_ref()
                    .map_err(|error| error.to_string())?;
                let text = match (character, resolve_predefined_entity(&reference)) {
                    (Some(character), _) => Cow::Owned(character.to_string()),
                    (None, Some(text)) => Cow::Borrowed(text),
                    (None, None) => return Err("undefined entity".to_owned()),
                };
                append(&mut open, &text);
            }
            Event::Comment(_) | Event::Decl(_) | Event::PI(_) | Event::DocType(_) => {}
            Event::Eof => break,
        }
    }
    match open.pop() {
        Some(root) if open.is_empty() => Ok(into_map(root.entries).into()),
        _ => Err("an element is not closed".to_owned()),
    }
}

fn append(open: &mut [Element], text: &str) {
    if let Some(element) = open.last_mut() {
        element.text.push_str(text);
    }
}

fn open_element(start: &BytesStart<'_>) -> Result<Element, String> {
    let mut entries = Entries::new();
    for attribute in start.attributes() {
        let attribute = attribute.map_err(|error| error.to_string())?;
        let name = attribute.key.into_inner();
        if name == "xmlns" || name.starts_with("xmlns:") {
            continue;
        }
        let value = attribute
            .normalized_value(XmlVersion::Implicit1_0)
            .map_err(|error| error.to_string())?;
        add(&mut entries, local_name(name).into(), Value::from(&*value));
    }
    Ok(Element {
        name: local_name(start.name().into_inner()).into(),
        entries,
        text: String::new(),
    })
}

/// Closes the innermost element. The reader has already checked that the end tag matches.
fn close_element(open: &mut Vec<Element>) {
    let Some(element) = open.pop() else {
        return;
    };
    let Element {
        name,
        entries,
        text,
    } = element;
    let value = if entries.is_empty() {
        Value::from(text)
    } else {
        let mut map = into_map(entries);
        if !text.trim().is_empty() {
            map.insert("", text);
        }
        Value::from(map)
    };
    if let Some(parent) = open.last_mut() {
        add(&mut parent.entries, name, value);
    }
}

fn local_name(name: &str) -> &str {
    name.split_once(':')
        .map_or(name, |(_prefix, local_name)| local_name)
}

fn add(entries: &mut Entries, name: Text, value: Value) {
    let values = entries.entry(name);
    // Most names occur once.
    values.or_insert_with(|| Vec::with_capacity(1)).push(value);
}

fn into_map(entries: Entries) -> ValueMap {
    let entries = entries.into_iter().map(|(name, mut values)| {
        let value = match values.len() {
            1 => values.pop().unwrap_or_default(),
            _ => Value::from(values),
        };
        (name, value)
    });
    entries.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::parse_json;

    #[track_caller]
    fn check(xml: &str, json: &str) {
        assert_eq!(
            parse_xml(xml).unwrap(),
            parse_json(json.as_bytes()).unwrap(),
            "{xml}"
        );
    }

    #[test]
    fn elements_and_attributes_are_entries() {
        check(
            "<?xml version='1.0'?><!DOCTYPE a><a>x &amp; y</a>",
            r#"{"a": "x & y"}"#,
        );
        check(
            "<o xmlns='urn:x' id='7'>\n <i>1</i><i p='2'>3</i><s:e xmlns:s='u'/>\n</o>",
            r#"{"o": {"id": "7", "i": ["1", {"p": "2", "": "3"}], "e": ""}}"#,
        );
    }

    /// Regression test: copying the list for each element took minutes.
    #[test]
    fn long_list_is_built_in_linear_time() {
        let xml = format!("<a>{}</a>", "<i/>".repeat(200_000));
        let Value::Map(root) = parse_xml(&xml).unwrap() else {
            panic!("no map");
        };
        let Some(Value::Map(list)) = root.get("a") else {
            panic!("no element");
        };
        assert!(matches!(list.get("i"), Some(Value::List(items)) if items.len() == 200_000));
    }

    #[test]
    fn rejects_invalid_xml() {
        for text in ["<a>", "<a></b>", "<a>&x;</a>", &"<a>".repeat(500)] {
            assert!(parse_xml(text).is_err(), "{text}");
        }
        check("", "{}");
    }
}
