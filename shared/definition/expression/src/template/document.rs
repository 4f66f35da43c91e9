//! Joins the operands of a document, so that a computed value cannot change the document's structure.

use std::borrow::Cow;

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
    /// JSON, XML or a form if the template begins like one of them, and else none.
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
        let text = text.trim_start();
        let is_in_name =
            |character: char| character.is_ascii_alphanumeric() || "_-.".contains(character);
        match text.chars().next() {
            Some('{' | '[') => Self::Json,
            Some('<') => Self::Xml,
            Some(first)
                if is_in_name(first) && text.trim_start_matches(is_in_name).starts_with('=') =>
            {
                Self::Form
            }
            _ => Self::None,
        }
    }
}

/// Follows the literals of a document, and escapes each value for the place that they have reached.
#[derive(Clone, Copy, Debug)]
pub struct Escaper {
    escaping: Escaping,
    /// Whether that place is in a JSON string or a CDATA section.
    is_quoted: bool,
}

impl Escaper {
    /// Creates an escaper at the start of a document.
    #[must_use]
    pub const fn new(escaping: Escaping) -> Self {
        Self {
            escaping,
            is_quoted: false,
        }
    }

    /// Returns the document's syntax. [`Escaping::Detected`] lasts until the first literal that is not blank.
    #[must_use]
    pub const fn escaping(self) -> Escaping {
        self.escaping
    }

    /// Moves past text that the template's author has written.
    pub fn advance(&mut self, literal: &str) {
        if self.escaping == Escaping::Detected && !literal.trim().is_empty() {
            self.escaping = Escaping::of_beginning(literal);
        }
        match self.escaping {
            Escaping::Json => self.is_quoted = ends_in_string(literal, self.is_quoted),
            Escaping::Xml => {
                let start = literal.rfind(CDATA_START);
                let end = literal.rfind(CDATA_END);
                if start.is_some() || end.is_some() {
                    self.is_quoted = start > end;
                }
            }
            Escaping::None | Escaping::Form | Escaping::Detected => {}
        }
    }

    /// Escapes a value. Outside a JSON string, a value that is JSON keeps its type, and any other becomes a string.
    ///
    /// `escaped_for` is the syntax for which the template has escaped the value itself. Such a value stays as it is, unless
    /// it could still change the structure.
    #[must_use]
    pub fn escape(self, value: &str, escaped_for: Escaping) -> Cow<'_, str> {
        let is_escaped = escaped_for == self.escaping;
        match self.escaping {
            Escaping::None | Escaping::Detected => value.into(),
            Escaping::Json if !self.is_quoted && serde_json::from_str::<Json>(value).is_ok() => {
                value.into()
            }
            Escaping::Json => {
                let quoted = if is_escaped && stays_in_string(value) {
                    format!("\"{value}\"")
                } else {
                    Json::from(value).to_string()
                };
                if self.is_quoted {
                    quoted[1..quoted.len() - 1].to_owned().into()
                } else {
                    quoted.into()
                }
            }
            Escaping::Xml if is_escaped && !value.contains(['<', '>', '"', '\'']) => value.into(),
            // A section has no escapes, so the value stands between two of them.
            Escaping::Xml if self.is_quoted && value.contains([']', '>']) => {
                format!("{CDATA_END}{}{CDATA_START}", escape(value)).into()
            }
            Escaping::Xml if self.is_quoted => value.into(),
            Escaping::Xml => escape(value),
            // As in a query, a value from the request may be percent-encoded already.
            Escaping::Form => {
                let mut encoded = String::new();
                push_encoded(&mut encoded, value, "&;");
                encoded.into()
            }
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
    let mut escaper = Escaper::new(escaping);
    let mut document = String::new();
    for operand in operands {
        let text = operand.text.as_str();
        match (operand.production, escaping) {
            (Production::Literal, _) => {
                escaper.advance(text);
                document.push_str(text);
            }
            (Production::XmlEscaped, Escaping::Xml) => document.push_str(text),
            (_, Escaping::Form) if operand.origin == Origin::Claim => {
                push_encoded(&mut document, text, "&;=%+");
            }
            _ => document.push_str(&escaper.escape(text, Escaping::None)),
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

/// Returns whether text can neither end a JSON string nor escape its closing quote, and has no control character.
fn stays_in_string(text: &str) -> bool {
    let mut is_after_backslash = false;
    for byte in text.bytes() {
        if byte < b' ' || (byte == b'"' && !is_after_backslash) {
            return false;
        }
        is_after_backslash = byte == b'\\' && !is_after_backslash;
    }
    !is_after_backslash
}
