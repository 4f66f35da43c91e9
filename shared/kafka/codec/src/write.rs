//! Encoder. Large values are shared rather than copied.

use bytes::{BufMut as _, Bytes, BytesMut};

use crate::{
    read::TEXT_BYTES_MAX,
    schema::{Field, Layout, Shape},
    value::{Struct, Value},
};

/// Minimum size of a value that is shared; below it, copying is cheaper than writing one more
/// buffer.
const SHARED_BYTES_MIN: usize = 1024;

/// Accumulates encoded bytes as a list of buffers.
#[derive(Debug, Default)]
pub(crate) struct Writer {
    done: Vec<Bytes>,
    tail: BytesMut,
}

impl Writer {
    pub(crate) fn tail(&mut self) -> &mut BytesMut {
        &mut self.tail
    }

    /// Adds bytes that may be shared.
    pub(crate) fn share(&mut self, bytes: &Bytes) {
        if bytes.len() < SHARED_BYTES_MIN {
            self.tail.put_slice(bytes);
            return;
        }
        if !self.tail.is_empty() {
            self.done.push(self.tail.split().freeze());
        }
        self.done.push(bytes.clone());
    }

    pub(crate) fn finish(mut self) -> Vec<Bytes> {
        if !self.tail.is_empty() {
            self.done.push(self.tail.freeze());
        }
        self.done
    }

    /// Writes an unsigned varint.
    fn varint(&mut self, mut value: usize) {
        while value >= 0x80 {
            self.tail.put_u8(value.to_le_bytes()[0] | 0x80);
            value >>= 7;
        }
        self.tail.put_u8(value.to_le_bytes()[0]);
    }

    /// The length of an array or bytes, `None` for null.
    fn length(&mut self, length: Option<usize>, is_flexible: bool) {
        if is_flexible {
            return self.varint(length.map_or(0, |length| length + 1));
        }
        // Everything written came from a frame whose length fits in an `i32`.
        let length = length.map_or(-1, |length| i32::try_from(length).unwrap_or(i32::MAX));
        self.tail.put_i32(length);
    }

    /// Writes a string with its length, or null. An overlong string is truncated: otherwise its
    /// excess bytes would be parsed as the next field.
    pub(crate) fn text(&mut self, text: Option<&str>, is_flexible: bool) {
        let text = text.map(|text| &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]);
        let length = text.map(str::len);
        if is_flexible {
            self.varint(length.map_or(0, |length| length + 1));
        } else {
            let length = length.map_or(-1, |length| i16::try_from(length).unwrap_or(i16::MAX));
            self.tail.put_i16(length);
        }
        self.tail.put_slice(text.unwrap_or_default().as_bytes());
    }
}

impl Struct {
    /// Encodes the structure into one buffer.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut writer = Writer::default();
        self.write(&mut writer);
        let mut pieces = writer.finish();
        match pieces.len() {
            0 => Bytes::new(),
            1 => pieces.swap_remove(0),
            _ => pieces.concat().into(),
        }
    }

    pub(crate) fn write(&self, writer: &mut Writer) {
        let layout: &Layout = self.layout;
        let (plain, tagged) = layout.fields.split_at(layout.tagged);
        for (field, value) in plain.iter().zip(&self.values) {
            field.write(value, layout.is_flexible, writer);
        }
        if !layout.is_flexible {
            return;
        }
        let tagged = tagged.iter().zip(self.values.iter().skip(layout.tagged));
        let known = tagged.filter(|(field, value)| !field.is_default(value));
        let mut unknown = self
            .unknown
            .as_deref()
            .unwrap_or_default()
            .iter()
            .peekable();
        writer.varint(known.clone().count() + unknown.len());
        for (field, value) in known {
            let tag = field.tag.unwrap_or_default();
            while let Some((lower, bytes)) = unknown.next_if(|(other, _)| *other < tag) {
                put_tagged(writer, *lower, bytes);
            }
            let mut inner = Writer::default();
            field.write(value, true, &mut inner);
            put_tagged(writer, tag, &inner.finish().concat());
        }
        for (tag, bytes) in unknown {
            put_tagged(writer, *tag, bytes);
        }
    }
}

fn put_tagged(writer: &mut Writer, tag: u32, bytes: &[u8]) {
    writer.varint(tag as usize);
    writer.varint(bytes.len());
    writer.tail.put_slice(bytes);
}

impl Field {
    /// Returns true if a tagged field has its default value and can be omitted.
    fn is_default(&self, value: &Value) -> bool {
        self.default.as_ref() == Some(value)
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a number was read with the width of its field, or is written by code that knows the field"
    )]
    fn write(&self, value: &Value, is_flexible: bool, writer: &mut Writer) {
        match (&self.shape, value) {
            (Shape::Bool, Value::Bool(value)) => writer.tail.put_u8((*value).into()),
            (Shape::Int8, Value::Int(value)) => writer.tail.put_i8(*value as i8),
            (Shape::Int16, Value::Int(value)) => writer.tail.put_i16(*value as i16),
            (Shape::Uint16, Value::Int(value)) => writer.tail.put_u16(*value as u16),
            (Shape::Int32, Value::Int(value)) => writer.tail.put_i32(*value as i32),
            (Shape::Int64, Value::Int(value)) => writer.tail.put_i64(*value),
            (Shape::Float64, Value::Float(value)) => writer.tail.put_f64(*value),
            (Shape::Uuid, Value::Uuid(value)) => writer.tail.put_slice(value),
            (Shape::Text, text) => writer.text(text.as_text(), is_flexible),
            (Shape::Bytes | Shape::Records, Value::Bytes(bytes)) => {
                writer.length(Some(bytes.len()), is_flexible);
                writer.share(bytes);
            }
            (Shape::Packed(width), Value::Packed(packed)) => {
                writer.length(Some(packed.len() / width), is_flexible);
                writer.share(packed);
            }
            (Shape::Texts, Value::List(texts)) => {
                writer.length(Some(texts.len()), is_flexible);
                for text in texts.iter().filter_map(Value::as_text) {
                    writer.text(Some(text), is_flexible);
                }
            }
            (Shape::Structs(_), Value::List(elements)) => {
                writer.length(Some(elements.len()), is_flexible);
                for element in elements.iter().filter_map(Value::as_struct) {
                    element.write(writer);
                }
            }
            (Shape::Struct(_), Value::Struct(inner)) => {
                if self.is_nullable {
                    writer.tail.put_i8(1);
                }
                inner.write(writer);
            }
            (Shape::Struct(_), _) => writer.tail.put_i8(-1),
            // Null or a value of the wrong type is written as zero or null.
            (shape, _) => match shape.width() {
                Some(width) => writer.tail.put_bytes(0, width),
                None => writer.length(None, is_flexible),
            },
        }
    }
}
