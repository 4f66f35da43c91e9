//! The templates of messages.

use std::borrow::Cow;

use crate::{pointer, value::Value};

const MESSAGE_BYTES_MAX: usize = 4096;

/// What a template can name.
pub(crate) struct Variables<'a> {
    pub(crate) error: &'a str,
    pub(crate) description: Option<&'a str>,
    pub(crate) path: &'a [String],
    /// The part of the checked path that does not exist.
    pub(crate) missing: &'a [String],
    pub(crate) value: &'a Value,
}

/// Prints a scalar as JSON, and otherwise only the type.
pub(crate) fn print_value(value: &Value) -> String {
    match value {
        Value::Array(_) => "Array[]".to_owned(),
        Value::Object(_) => "Object{}".to_owned(),
        Value::String(text) => {
            serde_json::Value::from(&text[..text.floor_char_boundary(MESSAGE_BYTES_MAX)])
                .to_string()
        }
        scalar => scalar.to_text().into_owned(),
    }
}

/// Joins keys as in `paths./pets.get.tags[0]`.
pub(crate) fn dotted<'a>(path: impl IntoIterator<Item = &'a String>) -> String {
    path.into_iter().fold(String::new(), |text, key| match key {
        _ if key.is_empty() || key.contains(char::is_whitespace) => format!("{text}['{key}']"),
        _ if key.bytes().all(|byte| byte.is_ascii_digit()) => format!("{text}[{key}]"),
        _ if text.is_empty() => key.clone(),
        _ => format!("{text}.{key}"),
    })
}

impl Variables<'_> {
    /// Replaces `{{name}}` and `#{{expression}}`.
    pub(crate) fn render(&self, template: &str) -> String {
        let (mut message, mut rest) = (String::new(), template);
        while let Some((before, after)) = rest.split_once("{{")
            && let Some((name, after)) = after.split_once("}}")
            && message.len() < MESSAGE_BYTES_MAX
        {
            match before.strip_suffix('#') {
                Some(before) => message.extend(
                    [before.into()]
                        .into_iter()
                        .chain(name.split('+').map(|term| self.term(term.trim()))),
                ),
                None => message.extend([before.into(), self.variable(name)]),
            }
            rest = after;
        }
        message.push_str(rest);
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
        message
    }

    fn variable(&self, name: &str) -> Cow<'_, str> {
        match name {
            "error" => self.error.into(),
            "description" => self.description.unwrap_or("null").into(),
            "path" => pointer::to_fragment(self.path).into(),
            "value" => self.value.to_text(),
            "property" if self.missing.is_empty() => {
                self.path.last().map_or("", String::as_str).into()
            }
            "property" => dotted(self.path.last().into_iter().chain(self.missing)).into(),
            _ => "".into(),
        }
    }

    fn term<'t>(&'t self, term: &'t str) -> Cow<'t, str> {
        let unquoted = |text: &'t str| text.strip_circumfix(['"', '\''], ['"', '\'']);
        if let Some(inner) = term.strip_suffix(".toUpperCase()") {
            return self
                .term(inner.trim_end_matches(".toUpperCase()"))
                .to_uppercase()
                .into();
        }
        match term
            .strip_prefix("print(")
            .and_then(|rest| unquoted(rest.strip_suffix(')')?))
        {
            Some("value") => print_value(self.value).into(),
            Some("property") => match &*self.variable("property") {
                "" => "The document ".into(),
                property => format!("\"{property}\" property ").into(),
            },
            Some(name) => self.variable(name),
            None => unquoted(term).map_or_else(|| self.variable(term), Cow::from),
        }
    }
}
