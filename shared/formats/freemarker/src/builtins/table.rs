//! The built-ins, which are written after `?`.

use std::fmt::Write as _;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tidegate_expression::{Value, ValueMap, limits::TEXT_BYTES_MAX, parse_json};

use super::signatures;
use crate::{
    RenderError,
    date::{Date, DateKind},
    formats::Formats,
    number,
    objects::{Special, downcast, items, object, scalar},
    sequences, strings,
    type_error::type_error,
};

/// Characters that `?url` leaves unescaped, besides letters and digits.
const URL: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'_')
    .remove(b'-')
    .remove(b'.')
    .remove(b'!')
    .remove(b'~')
    .remove(b'\'')
    .remove(b'(')
    .remove(b')')
    .remove(b'*');

/// A built-in's name and allowed number of arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Builtin {
    pub(crate) name: &'static str,
    pub(crate) arguments_min: usize,
    pub(crate) arguments_max: usize,
}

impl Builtin {
    pub(crate) fn find(name: &str) -> Result<Self, String> {
        let name = signatures::snake_case(name);
        signatures::all()
            .find(|builtin| builtin.name == name)
            .ok_or_else(|| {
                let nearest = signatures::all()
                    .min_by_key(|builtin| strsim::levenshtein(builtin.name, &name));
                let nearest = nearest.map_or("c", |builtin| builtin.name);
                format!("a built-in that policy-assign-content lists, such as ?{nearest}")
            })
    }

    pub(crate) fn accepts_argument_count(self, arguments: usize) -> bool {
        (self.arguments_min..=self.arguments_max).contains(&arguments)
    }

    /// Applies the built-in to a non-missing value.
    pub(crate) fn apply(
        self,
        value: &Value,
        arguments: &[Value],
        formats: &Formats,
    ) -> Result<Value, RenderError> {
        let name = self.name;
        if name == "string" {
            return formats.string(value, arguments);
        }
        let typed_result = match (
            value,
            items(value),
            number::decimal(value),
            downcast::<Date>(value),
        ) {
            (Value::Map(map), ..) => map_builtin(name, map),
            (_, Some(items), ..) => list_builtin(name, &items, arguments, formats)?,
            (_, _, Some(number), _) => match DateKind::named(name).zip(number::integer(value)) {
                Some((kind, epoch_ms)) if name.starts_with("number_to") => {
                    Some(object(Date { kind, epoch_ms }))
                }
                _ => number::builtin(name, &number)?,
            },
            (.., Some(date)) => date.builtin(name)?,
            _ => None,
        };
        if let Some(result) = typed_result.or_else(|| any_builtin(name, value)) {
            return Ok(result);
        }
        // String built-ins accept any printable value.
        let result = match formats.print(value) {
            Ok(text) => string_builtin(name, &text, arguments, formats)?,
            Err(_) => None,
        };
        result.ok_or_else(|| type_error(format!("?{name}"), value))
    }
}

fn any_builtin(name: &str, value: &Value) -> Option<Value> {
    let (plain, special) = (scalar(value), downcast::<Special>(value));
    Some(Value::from(match (name, &plain, special) {
        ("c", Value::Bool(flag), _) => return Some(flag.to_string().into()),
        ("keys" | "values", _, Some(Special::Empty)) => return Some(Value::list([])),
        ("groups", _, Some(Special::Matches { groups, .. } | Special::Match(groups))) => {
            return Some(Value::List(groups.clone()));
        }
        ("is_string", ..) => matches!(plain, Value::Text(_)),
        ("is_number", ..) => number::decimal(value).is_some(),
        ("is_boolean", ..) => matches!(plain, Value::Bool(_)),
        ("is_date" | "is_date_like", ..) => downcast::<Date>(value).is_some(),
        ("is_sequence" | "is_enumerable" | "is_indexable", ..) => items(value).is_some(),
        ("is_hash" | "is_hash_ex", ..) => {
            matches!(value, Value::Map(_))
                || matches!(special, Some(Special::Empty | Special::Root(_)))
        }
        ("has_content", ..) => plain.as_text() != Some(""),
        _ => return None,
    }))
}

fn string_builtin(
    name: &str,
    text: &str,
    arguments: &[Value],
    formats: &Formats,
) -> Result<Option<Value>, RenderError> {
    if let Some(escaped) = escaped(name, text) {
        return Ok(Some(escaped.into()));
    }
    if let Some(kind) = DateKind::named(name).filter(|_| !name.contains('_')) {
        let format = arguments.first().and_then(Value::as_text);
        return Date::parse(kind, text, format.unwrap_or(formats.date(kind))).map(Some);
    }
    Ok(Some(match name {
        "upper_case" | "c_upper_case" => text.to_uppercase().into(),
        "lower_case" | "c_lower_case" => text.to_lowercase().into(),
        "cap_first" => first_letter(text, char::to_uppercase),
        "uncap_first" => first_letter(text, char::to_lowercase),
        "trim" => text.trim().into(),
        "length" => text.chars().count().into(),
        "number" => {
            number::parse(text.trim()).ok_or_else(|| type_error("?number", &text.into()))?
        }
        "boolean" if text == "true" => true.into(),
        "boolean" if text == "false" => false.into(),
        "eval_json" => parse_json(text.as_bytes()).map_err(|error| {
            RenderError::Type(format!("?{name}: text that is not valid JSON ({error})"))
        })?,
        "substring" => substring(text, arguments)
            .ok_or_else(|| RenderError::Type("?substring: index out of bounds".to_owned()))?,
        _ => return strings::builtin(name, text, arguments),
    }))
}

fn first_letter<I: Iterator<Item = char>>(text: &str, change: fn(char) -> I) -> Value {
    let indent = text.len() - text.trim_start().len();
    let mut chars = text[indent..].chars();
    let mut out = text[..indent].to_owned();
    out.extend(chars.next().into_iter().flat_map(change));
    out.push_str(chars.as_str());
    out.into()
}

fn substring(text: &str, arguments: &[Value]) -> Option<Value> {
    let position = |value: &Value| {
        number::integer(value)
            .or_else(|| value.to_i64())
            .and_then(|at| usize::try_from(at).ok())
    };
    let length = text.chars().count();
    let begin = position(arguments.first()?)?;
    let end = match arguments.get(1) {
        Some(end) => position(end)?,
        None => length,
    };
    if begin > end || end > length {
        return None;
    }
    Some(
        text.chars()
            .skip(begin)
            .take(end - begin)
            .collect::<String>()
            .into(),
    )
}

fn escaped(name: &str, text: &str) -> Option<String> {
    Some(match name {
        "url" => utf8_percent_encode(text, URL).to_string(),
        "url_path" => utf8_percent_encode(text, URL)
            .to_string()
            .replace("%2F", "/"),
        "html" | "xhtml" | "xml" => {
            let text = text
                .replace('&', "&amp;")
                .replace('<', "&lt;")
                .replace('>', "&gt;");
            let apostrophe = if name == "xml" { "&apos;" } else { "&#39;" };
            text.replace('"', "&quot;").replace('\'', apostrophe)
        }
        "json_string" | "js_string" | "j_string" => string_literal(name, text),
        "c" => format!("\"{}\"", string_literal("json_string", text)),
        _ => return None,
    })
}

/// Escapes for JSON, JavaScript or Java. The first two also escape what could form `</`, `<!`, `<?`, `]]>` or `-->`, if need be
/// together with the text around the string.
fn string_literal(name: &str, text: &str) -> String {
    let (is_js, is_java) = (name == "js_string", name == "j_string");
    let mut out = String::with_capacity(text.len());
    for (at, char) in text.char_indices() {
        if matches!(char, ' '..='~') && !matches!(char, '"' | '\\' | '\'' | '/' | '<' | '>') {
            out.push(char);
            continue;
        }
        let (before, after) = (&text[..at], &text[at + char.len_utf8()..]);
        let is_escaped = match char {
            '"' | '\\' | '\0'..='\u{1f}' => true,
            _ if is_java => false,
            '\'' => is_js,
            '/' => before.is_empty() || before.ends_with('<'),
            '<' => after.is_empty() || after.starts_with(['!', '?']),
            '>' => ["]]", "--"]
                .iter()
                .any(|end| before.ends_with(end) || end.ends_with(before)),
            other => matches!(other, '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}'),
        };
        // Writing to a `String` cannot fail.
        let _ = match (char, u32::from(char)) {
            _ if !is_escaped => out.write_char(char),
            ('\n', _) => out.write_str("\\n"),
            ('\r', _) => out.write_str("\\r"),
            ('\t', _) => out.write_str("\\t"),
            ('\u{8}', _) => out.write_str("\\b"),
            ('\u{c}', _) => out.write_str("\\f"),
            ('"' | '\\' | '\'' | '/', _) => {
                out.write_char('\\').and_then(|()| out.write_char(char))
            }
            ('>', _) if is_js => out.write_str("\\>"),
            (_, code) if is_js && code < 0x100 => write!(out, "\\x{code:02X}"),
            (_, code) if is_java => write!(out, "\\u{code:04x}"),
            (_, code) => write!(out, "\\u{code:04X}"),
        };
    }
    out
}

fn list_builtin(
    name: &str,
    items: &[Value],
    arguments: &[Value],
    formats: &Formats,
) -> Result<Option<Value>, RenderError> {
    Ok(Some(match name {
        "size" => items.len().into(),
        "has_content" => (!items.is_empty()).into(),
        "first" => items.first().cloned().into(),
        "last" => items.last().cloned().into(),
        "reverse" => Value::list(items.iter().rev().cloned()),
        "join" => join(items, arguments, formats)?,
        _ => return sequences::builtin(name, items, arguments),
    }))
}

/// `?join(separator, whenEmpty, end)`
fn join(items: &[Value], arguments: &[Value], formats: &Formats) -> Result<Value, RenderError> {
    let printed = |value: &Value| formats.print(value);
    let argument = |index: usize| arguments.get(index).map(printed).transpose();
    let separator = argument(0)?.unwrap_or_default();
    if items.iter().all(Value::is_null) {
        return Ok(argument(1)?.unwrap_or_default().into());
    }
    let mut out = String::new();
    for (index, item) in items.iter().filter(|item| !item.is_null()).enumerate() {
        if index > 0 {
            out.push_str(&separator);
        }
        out.push_str(&printed(item)?);
        if out.len() > TEXT_BYTES_MAX {
            return Err(RenderError::Limit);
        }
    }
    out.push_str(&argument(2)?.unwrap_or_default());
    Ok(out.into())
}

fn map_builtin(name: &str, map: &ValueMap) -> Option<Value> {
    Some(match name {
        "size" => map.len().into(),
        "has_content" => (!map.is_empty()).into(),
        "keys" => Value::list(map.iter().map(|(key, _)| key.clone().into())),
        "values" => Value::list(map.iter().map(|(_, value)| value.clone())),
        _ => return None,
    })
}
