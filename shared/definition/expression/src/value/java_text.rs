//! Java's `toString()` for lists and maps. It differs from the conversion to text, which joins a
//! list with commas.

use super::Value;
use crate::limits::TEXT_BYTES_MAX;

/// List formatting style.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ListStyle {
    /// `[a, b]`
    Java,
    /// `["a","b"]`, for lists returned by `#jsonPath`. Only maps inside such lists are formatted as
    /// JSON too.
    Json,
}

impl Value {
    /// Returns the result of `toString()`, stopping once the text size limit is exceeded.
    pub(crate) fn java_text(&self, style: ListStyle) -> String {
        let mut out = String::new();
        self.write_java(style, &mut out);
        out
    }

    pub(super) fn write_java(&self, style: ListStyle, out: &mut String) {
        match self {
            Self::List(_) if style == ListStyle::Json => self.write_json(out),
            Self::List(items) => enclosed(["[", ", ", "]"], items.iter(), out, |item, out| {
                item.write_java(style, out);
            }),
            Self::Map(map) => enclosed(["{", ", ", "}"], map.iter(), out, |(key, value), out| {
                out.push_str(key);
                out.push('=');
                value.write_java(style, out);
            }),
            other => other.write_text(out),
        }
    }

    fn write_json(&self, out: &mut String) {
        match self {
            Self::List(items) => enclosed(["[", ",", "]"], items.iter(), out, Self::write_json),
            Self::Map(map) => enclosed(["{", ",", "}"], map.iter(), out, |(key, value), out| {
                write_quoted(key, out);
                out.push(':');
                value.write_json(out);
            }),
            Self::Text(text) => write_quoted(text, out),
            other => other.write_text(out),
        }
    }
}

fn enclosed<T>(
    [open, separator, close]: [&str; 3],
    items: impl Iterator<Item = T>,
    out: &mut String,
    write: impl Fn(T, &mut String),
) {
    out.push_str(open);
    for (index, item) in items.enumerate() {
        if out.len() > TEXT_BYTES_MAX {
            return;
        }
        out.push_str(if index > 0 { separator } else { "" });
        write(item, out);
    }
    out.push_str(close);
}

/// Writes a JSON string as json-smart does, which also escapes slashes.
fn write_quoted(text: &str, out: &mut String) {
    let quoted = serde_json::Value::from(text).to_string();
    out.push_str(&quoted.replace('/', "\\/"));
}
