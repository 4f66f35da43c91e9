//! Templates that give the bytes of a key or header.

use bytes::Bytes;
use tidegate_expression::{EvalError, EvalErrorKind, Template, Value, limits::TEXT_BYTES_MAX};
use tidegate_policy::{ConfigError, KafkaConnection, KafkaRecord};

use super::{
    binary_text,
    message::{Message, is_rounded},
    read_error::ReadError,
};

/// The template in one field of a step.
#[derive(Debug)]
pub(crate) struct RecordTemplate {
    policy: &'static str,
    field: String,
    template: Template,
    may_convert: bool,
    /// Whether a string literal looks like absent data, as in `?: 'null'`.
    spells_absence: bool,
}

/// The result of a template. A null expression beside other parts adds no bytes.
#[derive(Debug)]
pub(crate) enum Rendered {
    /// The template is one expression, which is null.
    Null,
    Complete(Bytes),
    /// Some expressions are null.
    Partial(Bytes),
    /// All expressions about the record are null, so many records can have this result.
    WithoutRecord {
        bytes: Bytes,
        has_null_key: bool,
    },
}

/// Returns whether the text has what `+` makes of null, or of the empty map that stands for unreadable JSON.
fn shows_absence(text: &str) -> bool {
    text.contains("null") || text.contains("{}")
}

impl RecordTemplate {
    pub(crate) fn compile(
        policy: &'static str,
        field: String,
        source: &str,
    ) -> Result<Self, ConfigError> {
        let template = ConfigError::template(field.as_str(), source)?;
        Ok(Self {
            policy,
            field,
            template,
            may_convert: binary_text::may_convert(source),
            spells_absence: source
                .split(['\'', '"'])
                .skip(1)
                .step_by(2)
                .any(shows_absence),
        })
    }

    /// Evaluates the template, and marks a record that it cannot read, even if there is a result.
    ///
    /// # Errors
    /// An expression fails, would corrupt bytes, or must wait for a schema.
    pub(crate) fn render(
        &self,
        record: &mut KafkaRecord,
        connection: &KafkaConnection,
    ) -> Result<Rendered, ReadError> {
        let message = Message::new(record, connection);
        let mut result = self.join(&message);
        match message.reads.error.take() {
            Some(error) if error.is_pending() => result = Err(error),
            Some(error) => error.mark(record, self.policy, &self.field),
            None => {}
        }
        result.inspect_err(|error| error.mark(record, self.policy, &self.field))
    }

    fn join(&self, message: &Message<'_>) -> Result<Rendered, ReadError> {
        let mut bytes = Vec::new();
        let (mut has_null, mut reads_record, mut has_record_data) = (false, false, false);
        for part in self.template.evaluate_parts(message) {
            let value = part.map_err(|error| message.cause(&error))?;
            let is_of_record = message.reads.has_record_data.take();
            let has_value = message.reads.has_value.take();
            let may_hide_null = is_of_record && !has_value && !self.spells_absence;
            let is_null = value.is_null()
                || (may_hide_null && value.to_text().is_some_and(|text| shows_absence(&text)));
            has_null |= is_null;
            reads_record |= is_of_record;
            has_record_data |= is_of_record && !is_null;
            self.append(&value, message, &mut bytes)?;
            if bytes.len() > TEXT_BYTES_MAX {
                let kind = EvalErrorKind::Limit("length of text");
                return Err(message.cause(&EvalError { position: 0, kind }));
            }
        }
        let bytes = Bytes::from(bytes);
        Ok(if !has_null {
            Rendered::Complete(bytes)
        } else if !self.template.is_mixed() && bytes.is_empty() {
            Rendered::Null
        } else if reads_record && !has_record_data {
            Rendered::WithoutRecord {
                bytes,
                has_null_key: message.reads.has_null_key.get(),
            }
        } else {
            Rendered::Partial(bytes)
        })
    }

    /// Appends the part that has just been evaluated.
    fn append(
        &self,
        value: &Value,
        message: &Message<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), ReadError> {
        let is_escaped = message.reads.escaped.take() > 0;
        let is_repaired = message.reads.has_repaired_json.take();
        if self.may_convert && (is_escaped || is_repaired) {
            return Err(ReadError::NotText);
        }
        if let Value::Object(object) = value
            && let Some(bytes) = object.as_bytes()
        {
            out.extend_from_slice(bytes);
            return Ok(());
        }
        let text = value.to_text().unwrap_or_default();
        if is_rounded(value)
            || message
                .reads
                .rounded
                .take()
                .is_some_and(|number| text.contains(number.as_str()))
        {
            return Err(ReadError::Rounded);
        }
        if (self.may_convert || is_repaired) && text.contains(char::REPLACEMENT_CHARACTER) {
            return Err(ReadError::NotText);
        }
        match is_escaped {
            true => binary_text::unescape(&text, out),
            false => out.extend_from_slice(text.as_bytes()),
        }
        Ok(())
    }
}
