//! Reads one field of a message, skipping the others without decoding them.

use bytes::Bytes;

use crate::{
    ApiKey, RequestHead, Value,
    frame::response_body_offset,
    read::{ReadError, Reader},
    schema::{Direction, Field, FieldRole, Layout, Shape, layout},
};

impl RequestHead {
    /// The value of one field of the body; `None` if the version has no such field, or its tag was left out.
    ///
    /// # Errors
    /// [`ReadError::Unknown`] for an unknown kind or version, else what is wrong up to the field.
    pub fn peek(&self, frame: &Bytes, field: &str) -> Result<Option<Value>, ReadError> {
        let layout =
            layout(Direction::Request, self.key, self.version).ok_or(ReadError::Unknown)?;
        layout.peek(frame, self.body, field)
    }
}

/// The value of one field of the response to a request of a kind and version; `None` if the version has no such field, or
/// its tag was left out.
///
/// # Errors
/// [`ReadError::Unknown`] for an unknown kind or version, else what is wrong up to the field.
pub fn peek_response(
    frame: &Bytes,
    key: ApiKey,
    version: i16,
    field: &str,
) -> Result<Option<Value>, ReadError> {
    let layout = layout(Direction::Response, key, version).ok_or(ReadError::Unknown)?;
    layout.peek(frame, response_body_offset(frame, key, version)?, field)
}

/// Returns true if a well-formed response holds nothing but numbers and IDs: no string, no bytes and no tagged field. Nothing
/// is decoded.
#[must_use]
pub fn has_only_numbers(frame: &Bytes, key: ApiKey, version: i16) -> bool {
    let (Some(layout), Ok(at)) = (
        layout(Direction::Response, key, version),
        response_body_offset(frame, key, version),
    ) else {
        return false;
    };
    let mut reader = Reader::new(frame, at);
    layout.skip_numbers(&mut reader).is_some() && reader.at() == frame.len()
}

/// Calls `found` with each error code of a response other than 0, at any depth. Nothing else is decoded or allocated.
///
/// # Errors
/// [`ReadError::Unknown`] for an unknown kind or version, else what is wrong with the response.
pub fn peek_errors(
    frame: &Bytes,
    key: ApiKey,
    version: i16,
    found: &mut dyn FnMut(i16),
) -> Result<(), ReadError> {
    let layout = layout(Direction::Response, key, version).ok_or(ReadError::Unknown)?;
    layout.find_errors(
        &mut Reader::new(frame, response_body_offset(frame, key, version)?),
        found,
    )
}

impl Layout {
    fn find_errors(
        &self,
        reader: &mut Reader<'_>,
        found: &mut dyn FnMut(i16),
    ) -> Result<(), ReadError> {
        for field in &self.fields[..self.tagged] {
            match &field.shape {
                Shape::Int16 if field.role == Some(FieldRole::Error) => match reader.int16()? {
                    0 => {}
                    code => found(code),
                },
                Shape::Structs(layout) => {
                    for _ in 0..reader.length(self.is_flexible, false)?.unwrap_or_default() {
                        layout.find_errors(reader, found)?;
                    }
                }
                _ => field.skip(reader, self.is_flexible)?,
            }
        }
        if self.is_flexible {
            reader.tags(|_, reader, length| reader.skip(length))?;
        }
        Ok(())
    }

    /// Skips a structure; `None` as soon as it has anything but numbers, nulls and arrays of such structures.
    fn skip_numbers(&self, reader: &mut Reader<'_>) -> Option<()> {
        for field in &self.fields[..self.tagged] {
            match &field.shape {
                Shape::Text if reader.length(self.is_flexible, true).ok()?.is_none() => {}
                Shape::Structs(layout) => {
                    let count = reader.length(self.is_flexible, false).ok()?;
                    (0..count.unwrap_or_default()).try_for_each(|_| layout.skip_numbers(reader))?;
                }
                shape => reader.skip(shape.width()?).ok()?,
            }
        }
        (!self.is_flexible || reader.int8().ok()? == 0).then_some(())
    }

    fn peek(
        &'static self,
        bytes: &Bytes,
        at: usize,
        name: &str,
    ) -> Result<Option<Value>, ReadError> {
        let Some(index) = self.position(name) else {
            return Ok(None);
        };
        let mut reader = Reader::new(bytes, at);
        for field in &self.fields[..index.min(self.tagged)] {
            field.skip(&mut reader, self.is_flexible)?;
        }
        let field = &self.fields[index];
        if field.tag.is_none() {
            return field.read(&mut reader, self.is_flexible).map(Some);
        }
        let mut found = None;
        reader.tags(|tag, reader, length| {
            if field.tag != Some(tag) {
                return reader.skip(length);
            }
            found = Some(field.read(reader, true)?);
            Ok(())
        })?;
        Ok(found)
    }

    fn skip(&self, reader: &mut Reader<'_>) -> Result<(), ReadError> {
        for field in &self.fields[..self.tagged] {
            field.skip(reader, self.is_flexible)?;
        }
        if self.is_flexible {
            reader.tags(|_, reader, length| reader.skip(length))?;
        }
        Ok(())
    }
}

impl Field {
    /// Skips a value.
    pub(crate) fn skip(&self, reader: &mut Reader<'_>, is_flexible: bool) -> Result<(), ReadError> {
        if let Some(width) = self.shape.width() {
            return reader.skip(width);
        }
        if let Shape::Struct(layout) = &self.shape {
            let is_present = !self.is_nullable || reader.int8()? >= 0;
            return if is_present {
                layout.skip(reader)
            } else {
                Ok(())
            };
        }
        let is_text = matches!(self.shape, Shape::Text);
        let length = reader.length(is_flexible, is_text)?.unwrap_or_default();
        // Each element has at least one byte, so a false count fails at the end of the frame.
        match &self.shape {
            Shape::Packed(width) => {
                reader.skip(length.checked_mul(*width).ok_or(ReadError::InvalidLength)?)?;
            }
            Shape::Texts => {
                for _ in 0..length {
                    let length = reader.length(is_flexible, true)?;
                    reader.skip(length.unwrap_or_default())?;
                }
            }
            Shape::Structs(layout) => {
                for _ in 0..length {
                    layout.skip(reader)?;
                }
            }
            // Text, bytes and records.
            _ => reader.skip(length)?,
        }
        Ok(())
    }
}
