//! Masks JSON text. All other bytes are copied, and each duplicate of a name is masked.

use std::borrow::Cow;

use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value};

use super::{
    declared::declares,
    error::MaskError,
    selection::{Position, Selection},
};

/// Appends the masked data to `out`.
pub(super) fn mask(
    schema: Option<&Value>,
    data: &[u8],
    selection: &mut Selection<'_>,
    out: &mut Vec<u8>,
) -> Result<(), MaskError> {
    let whole = str::from_utf8(data).map_err(|_encoding| MaskError::NotJson)?;
    let text = whole.trim_prefix('\u{feff}');
    serde_json::from_str::<IgnoredAny>(text)?;
    out.extend_from_slice(&data[..data.len() - text.len()]);
    let root = selection.root();
    let mut rewriter = Rewriter {
        rest: text,
        selection,
        out,
    };
    rewriter.copy(0);
    rewriter.value(root)?;
    if let Some(schema) = schema {
        selection.accept_missing(|path| declares(schema, &path.segments));
    }
    Ok(())
}

struct Rewriter<'a, 'p> {
    /// The end of a valid JSON text.
    rest: &'a str,
    selection: &'a mut Selection<'p>,
    out: &'a mut Vec<u8>,
}

impl<'a> Rewriter<'a, '_> {
    /// Copies `length` bytes, and the whitespace and separators after them.
    fn copy(&mut self, length: usize) {
        let all = self.rest;
        self.rest = all[length..].trim_start_matches([' ', '\t', '\r', '\n', ',', ':']);
        self.out
            .extend_from_slice(&all.as_bytes()[..all.len() - self.rest.len()]);
    }

    /// Returns the text of the next name or value.
    fn peek(&self) -> Result<&'a str, MaskError> {
        let mut values = Deserializer::from_str(self.rest).into_iter::<IgnoredAny>();
        values.next().ok_or(MaskError::NotJson)??;
        Ok(&self.rest[..values.byte_offset()])
    }

    fn value(&mut self, at: Position) -> Result<(), MaskError> {
        let at = self.selection.enter(at)?;
        let is_selected = at.is_open() || at.is_masked();
        if !is_selected || !self.rest.starts_with(['{', '[']) {
            return self.whole(at);
        }
        let is_object = self.rest.starts_with('{');
        self.copy(1);
        while !self.rest.starts_with(['}', ']']) {
            let inner = if is_object { self.name(at)? } else { at };
            let outer = self.selection.begin();
            self.value(inner)?;
            self.selection.end(outer);
        }
        self.copy(1);
        Ok(())
    }

    fn name(&mut self, object: Position) -> Result<Position, MaskError> {
        let quoted = self.peek()?;
        self.copy(quoted.len());
        let name = unquoted(quoted)?;
        self.selection.field(object, [&*name])
    }

    /// Rewrites a scalar, or copies a value that no path selects.
    fn whole(&mut self, at: Position) -> Result<(), MaskError> {
        let value = self.peek()?;
        if value != "null" {
            self.selection.scalar(at)?;
        }
        if value == "null" || !at.is_masked() {
            self.copy(value.len());
            return Ok(());
        }
        if value.starts_with('"') {
            let masked = self.selection.text(at, &unquoted(value)?)?;
            serde_json::to_writer(&mut *self.out, &masked)?;
        } else {
            let masked = match value {
                "true" | "false" => "false",
                _ => self.selection.number(at).unwrap_or("0"),
            };
            self.selection.charge(masked.len())?;
            self.out.extend_from_slice(masked.as_bytes());
        }
        self.rest = &self.rest[value.len()..];
        self.copy(0);
        Ok(())
    }
}

fn unquoted(string: &str) -> Result<Cow<'_, str>, MaskError> {
    Ok(if string.contains('\\') {
        Cow::Owned(serde_json::from_str::<String>(string)?)
    } else {
        Cow::Borrowed(string.trim_matches('"'))
    })
}
