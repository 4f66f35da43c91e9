//! Joins the operands of a document, so that a computed value cannot change the document's structure.

use quick_xml::escape::escape;
use serde_json::Value as Json;

use super::url::push_encoded;
use crate::program::{Operand, Origin, Production};

const CDATA_START: &str = "<![CDATA[";
const CDATA_END: &str = "]]>";

/// The syntax for which the values in a template are escaped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Escaping {
    /// Values are inserted as they are.
    None,
    /// JSON.
    Json,
    /// XML or HTML.
    Xml,
    /// `application/x-www-form-urlencoded`.
    Form,
    /// JSON or XML if the template begins like one of them, and else none.
    Detected,
}

impl Escaping {
    /// Returns the escaping for a `Content-Type`.
    #[must_use]
    pub fn of_media_type(content_type: &str) -> Self {
        let essence = content_type.split(';').next().unwrap_or_default();
        match essence.trim().to_ascii_lowercase().as_str() {
            "application/x-www-form-urlencoded" => Self::Form,
            name if name.ends_with("json") => Self::Json,
            name if name.ends_with("xml") || name.ends_with("html") => Self::Xml,
            _ => Self::None,
        }
    }

    fn of_beginning(text: &str) -> Self {
        match text.trim_start().chars().next() {
            Some('{' | '[') => Self::Json,
            Some('<') => Self::Xml,
            _ => Self::None,
        }
    }
}

/// Joins operands. Without a literal there is no structure, and the values are the document.
pub(super) fn join(operands: &[Operand], escaping: Escaping) -> String {
    let first_literal = operands.iter().find(|operand| {
        operand.production == Production::Literal && !operand.text.trim().is_empty()
    });
    let escaping = match (first_literal, escaping) {
        (None, _) => Escaping::None,
        (Some(literal), Escaping::Detected) => Escaping::of_beginning(&literal.text),
        (Some(_), stated) => stated,
    };
    match escaping {
        Escaping::Json => join_json(operands),
        Escaping::Xml => join_xml(operands),
        Escaping::Form => join_form(operands),
        Escaping::None | Escaping::Detected => operands
            .iter()
            .map(|operand| operand.text.as_str())
            .collect(),
    }
}

/// Outside a string, a value that is JSON keeps its type, and any other becomes a string.
fn join_json(operands: &[Operand]) -> String {
    let mut document = String::new();
    let mut is_in_string = false;
    for operand in operands {
        let text = operand.text.as_str();
        if operand.production == Production::Literal {
            is_in_string = ends_in_string(text, is_in_string);
            document.push_str(text);
        } else if is_in_string {
            let quoted = Json::from(text).to_string();
            document.push_str(&quoted[1..quoted.len() - 1]);
        } else if serde_json::from_str::<Json>(text).is_ok() {
            document.push_str(text);
        } else {
            document.push_str(&Json::from(text).to_string());
        }
    }
    document
}

fn ends_in_string(literal: &str, mut is_in_string: bool) -> bool {
    let mut bytes = literal.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' if is_in_string => {
                bytes.next();
            }
            _ => {}
        }
    }
    is_in_string
}

fn join_xml(operands: &[Operand]) -> String {
    let mut document = String::new();
    let mut is_in_cdata = false;
    for operand in operands {
        let text = operand.text.as_str();
        match operand.production {
            Production::Literal => {
                let start = text.rfind(CDATA_START);
                let end = text.rfind(CDATA_END);
                if start.is_some() || end.is_some() {
                    is_in_cdata = start > end;
                }
                document.push_str(text);
            }
            Production::XmlEscaped => document.push_str(text),
            // A section has no escapes, so the value stands between two of them.
            Production::Computed if is_in_cdata && text.contains([']', '>']) => {
                document.push_str(CDATA_END);
                document.push_str(&escape(text));
                document.push_str(CDATA_START);
            }
            Production::Computed if is_in_cdata => document.push_str(text),
            Production::Computed => document.push_str(&escape(text)),
        }
    }
    document
}

/// As in a query, a value from the request may be percent-encoded already.
fn join_form(operands: &[Operand]) -> String {
    let mut document = String::new();
    for operand in operands {
        let encoded = match (operand.production, operand.origin) {
            (Production::Literal, _) => "",
            (_, Origin::Claim) => "&;=%+",
            _ => "&;",
        };
        push_encoded(&mut document, &operand.text, encoded);
    }
    document
}
