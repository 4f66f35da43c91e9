//! Templates that give the bytes of a key or header.

use bytes::Bytes;
use tidegate_expression::{EvalError, EvalErrorKind, Template, Value, limits::TEXT_BYTES_MAX};
use tidegate_policy::{ConfigError, KafkaConnection, KafkaRecord};

use super::{binary_text, message::Message, read_error::ReadError};

/// The template in one field of a step.
#[derive(Debug)]
pub(crate) struct RecordTemplate {
    policy: &'static str,
    field: String,
    template: Template,
    may_convert: bool,
}

/// The result of a template. A null expression beside other parts adds no bytes.
#[derive(Debug)]
pub(crate) enum Rendered {
    /// The template is one expression, which is null.
    Null(ReadError),
    Complete(Bytes),
    /// Some data is missing or cannot be decoded, so different records can have this result.
    Partial(Bytes, ReadError),
    /// The template reads nothing of the record but its key, which is null.
    WithoutKey(Bytes),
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
        })
    }

    pub(crate) fn template(&self) -> &Template {
        &self.template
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
            Some(error) => {
                error.mark(record, self.policy, &self.field);
                // A default stands for a field that the record lacks, not for one that the edge cannot decode.
                result = result.map(|rendered| match rendered {
                    Rendered::Complete(bytes) if error.is_unusable_schema() => {
                        Rendered::Partial(bytes, error)
                    }
                    Rendered::Partial(bytes, _) => Rendered::Partial(bytes, error),
                    Rendered::Null(_) => Rendered::Null(error),
                    other => other,
                });
            }
            None => {}
        }
        result.inspect_err(|error| error.mark(record, self.policy, &self.field))
    }

    fn join(&self, message: &Message<'_>) -> Result<Rendered, ReadError> {
        let mut bytes = Vec::new();
        let mut is_complete = true;
        for part in self.template.evaluate_parts(message) {
            let part = part.map_err(|error| message.cause(&error))?;
            is_complete &= part.is_complete;
            self.append(&part.value, message, &mut bytes)?;
            if part.value.is_null() && !self.template.is_mixed() {
                return Ok(Rendered::Null(ReadError::Null));
            }
            if bytes.len() > TEXT_BYTES_MAX {
                let kind = EvalErrorKind::Limit("length of text");
                return Err(message.cause(&EvalError { position: 0, kind }));
            }
        }
        let bytes = Bytes::from(bytes);
        Ok(if is_complete {
            Rendered::Complete(bytes)
        } else if message.reads.has_null_key.get() && !message.reads.has_record_data.get() {
            Rendered::WithoutKey(bytes)
        } else {
            Rendered::Partial(bytes, ReadError::Null)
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
        if matches!(value, Value::Float(number) if number.abs() >= 2_f64.powi(63)) {
            return Err(ReadError::Rounded);
        }
        let text = value.to_text().unwrap_or_default();
        if (self.may_convert || is_repaired) && text.contains(char::REPLACEMENT_CHARACTER) {
            return Err(ReadError::NotText);
        }
        if is_escaped {
            binary_text::unescape(&text, out);
        } else {
            out.extend_from_slice(text.as_bytes());
        }
        Ok(())
    }
}
