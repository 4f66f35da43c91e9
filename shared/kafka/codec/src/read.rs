//! Decoder. Allocations are bounded by the bytes received, never by the lengths that a message
//! declares.

use bytes::Bytes;

use crate::{
    Text,
    schema::{Field, Layout, Shape},
    value::{Struct, Value},
};

/// Maximum length of a string. Flexible versions can encode longer ones, but no broker accepts
/// them.
pub const TEXT_BYTES_MAX: usize = 32_767;

/// Maximum number of values in a client message. Each takes about fifty bytes of memory but may be
/// only one or two on the wire, and an error response takes several more. Committing the offsets of
/// 100,000 partitions needs just over half of this.
const VALUES_MAX: usize = 1_000_000;

/// Error decoding a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The message is truncated, or declares more elements than its bytes can hold.
    #[error("the message is truncated")]
    Truncated,
    /// A length is negative, or a varint is too long.
    #[error("the message has an invalid length")]
    InvalidLength,
    /// A string is not UTF-8.
    #[error("a string in the message is not UTF-8")]
    InvalidUtf8,
    /// A non-nullable value is null.
    #[error("a value in the message is null")]
    UnexpectedNull,
    /// The message has too many values, which would take far more memory than its bytes.
    #[error("the message has too many values")]
    TooManyValues,
    /// There are bytes after the last field.
    #[error("the message has trailing bytes")]
    TrailingBytes,
    /// This version of this message is not known.
    #[error("the message or its version is unknown")]
    Unknown,
}

/// A cursor over a frame.
#[derive(Clone, Debug)]
pub(crate) struct Reader<'a> {
    bytes: &'a [u8],
    /// The buffer that values share; without it they are copied.
    frame: Option<&'a Bytes>,
    at: usize,
    /// Remaining budget of decoded values.
    values_left: usize,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(frame: &'a Bytes, at: usize) -> Self {
        Self {
            bytes: frame,
            frame: Some(frame),
            at,
            values_left: VALUES_MAX,
        }
    }

    /// Creates a reader over a plain slice; values are copied.
    pub(crate) fn from_slice(bytes: &'a [u8]) -> Self {
        Self {
            bytes,
            frame: None,
            at: 0,
            values_left: VALUES_MAX,
        }
    }

    /// Charges `values` to the budget; must be called before allocating for them.
    fn claim(&mut self, values: usize) -> Result<(), ReadError> {
        let left = self.values_left.checked_sub(values);
        self.values_left = left.ok_or(ReadError::TooManyValues)?;
        Ok(())
    }

    pub(crate) fn at(&self) -> usize {
        self.at
    }

    pub(crate) fn remaining(&self) -> usize {
        self.bytes.len().saturating_sub(self.at)
    }

    pub(crate) fn take(&mut self, length: usize) -> Result<&'a [u8], ReadError> {
        let end = self
            .at
            .checked_add(length)
            .ok_or(ReadError::InvalidLength)?;
        let taken = self.bytes.get(self.at..end).ok_or(ReadError::Truncated)?;
        self.at = end;
        Ok(taken)
    }

    pub(crate) fn share(&mut self, length: usize) -> Result<Bytes, ReadError> {
        let taken = self.take(length)?;
        Ok(match self.frame {
            Some(frame) => frame.slice_ref(taken),
            None => Bytes::copy_from_slice(taken),
        })
    }

    pub(crate) fn skip(&mut self, length: usize) -> Result<(), ReadError> {
        self.take(length).map(drop)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], ReadError> {
        let taken = self.take(N)?;
        taken.try_into().map_err(|_length| ReadError::Truncated)
    }

    pub(crate) fn int8(&mut self) -> Result<i8, ReadError> {
        self.array().map(i8::from_be_bytes)
    }

    pub(crate) fn int16(&mut self) -> Result<i16, ReadError> {
        self.array().map(i16::from_be_bytes)
    }

    pub(crate) fn int32(&mut self) -> Result<i32, ReadError> {
        self.array().map(i32::from_be_bytes)
    }

    pub(crate) fn int64(&mut self) -> Result<i64, ReadError> {
        self.array().map(i64::from_be_bytes)
    }

    /// Reads an unsigned varint of at most five bytes.
    pub(crate) fn varint(&mut self) -> Result<u32, ReadError> {
        let mut value = 0;
        for shift in (0..).step_by(7).take(5) {
            let [byte] = self.array()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return u32::try_from(value).map_err(|_large| ReadError::InvalidLength);
            }
        }
        Err(ReadError::InvalidLength)
    }

    /// The length of a string, array or bytes, `None` for null.
    pub(crate) fn length(
        &mut self,
        is_flexible: bool,
        is_text: bool,
    ) -> Result<Option<usize>, ReadError> {
        let length = if is_flexible {
            i64::from(self.varint()?) - 1
        } else if is_text {
            self.int16()?.into()
        } else {
            self.int32()?.into()
        };
        match usize::try_from(length) {
            Ok(length) if is_text && length > TEXT_BYTES_MAX => Err(ReadError::InvalidLength),
            Ok(length) => Ok(Some(length)),
            Err(_negative) if length == -1 => Ok(None),
            Err(_negative) => Err(ReadError::InvalidLength),
        }
    }

    pub(crate) fn text(&mut self, is_flexible: bool) -> Result<Option<Text>, ReadError> {
        let Some(length) = self.length(is_flexible, true)? else {
            return Ok(None);
        };
        let bytes = self.share(length)?;
        Text::from_utf8(bytes)
            .map(Some)
            .map_err(|_invalid| ReadError::InvalidUtf8)
    }

    /// Iterates over the tagged fields, passing each to `visit`.
    pub(crate) fn tags(
        &mut self,
        mut visit: impl FnMut(u32, &mut Reader<'a>, usize) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        let count = self.varint()?;
        self.claim(usize::try_from(count).map_err(|_large| ReadError::InvalidLength)?)?;
        for _ in 0..count {
            let (tag, length) = (self.varint()?, self.varint()?);
            let length = usize::try_from(length).map_err(|_large| ReadError::InvalidLength)?;
            let end = self
                .at
                .checked_add(length)
                .ok_or(ReadError::InvalidLength)?;
            if end > self.bytes.len() {
                return Err(ReadError::Truncated);
            }
            visit(tag, self, length)?;
            if self.at != end {
                return Err(ReadError::InvalidLength);
            }
        }
        Ok(())
    }
}

impl Layout {
    /// Decodes a structure that fills `bytes` from `at` to the end. The number of values is unlimited.
    ///
    /// # Errors
    /// A [`ReadError`] if the structure is malformed.
    pub fn read(&'static self, bytes: &Bytes, at: usize) -> Result<Struct, ReadError> {
        match self.read_unlimited(bytes, at)? {
            (read, 0) => Ok(read),
            _ => Err(ReadError::TrailingBytes),
        }
    }

    /// Decodes a structure with any number of values, and returns how many bytes follow it.
    pub(crate) fn read_unlimited(
        &'static self,
        bytes: &Bytes,
        at: usize,
    ) -> Result<(Struct, usize), ReadError> {
        let mut reader = Reader::new(bytes, at);
        reader.values_left = usize::MAX;
        let read = self.read_from(&mut reader)?;
        Ok((read, reader.remaining()))
    }

    /// Decodes a structure at `at` and returns its end offset. For client requests, which may have
    /// trailing bytes.
    ///
    /// # Errors
    /// A [`ReadError`] if the structure is malformed.
    pub fn read_prefix(
        &'static self,
        bytes: &Bytes,
        at: usize,
    ) -> Result<(Struct, usize), ReadError> {
        let mut reader = Reader::new(bytes, at);
        let read = self.read_from(&mut reader)?;
        Ok((read, reader.at))
    }

    fn read_from(&'static self, reader: &mut Reader<'_>) -> Result<Struct, ReadError> {
        reader.claim(self.fields.len())?;
        let mut values = Vec::with_capacity(self.fields.len());
        let (plain, tagged) = self.fields.split_at(self.tagged);
        for field in plain {
            values.push(field.read(reader, self.is_flexible)?);
        }
        let mut unknown = Vec::new();
        if self.is_flexible {
            values.extend(tagged.iter().map(Field::blank));
            reader.tags(|tag, reader, length| {
                let known = tagged.iter().position(|field| field.tag == Some(tag));
                match known
                    .and_then(|index| Some((&tagged[index], values.get_mut(self.tagged + index)?)))
                {
                    Some((field, value)) => *value = field.read(reader, true)?,
                    None => unknown.push((tag, reader.share(length)?)),
                }
                Ok(())
            })?;
        }
        Ok(Struct {
            layout: self,
            values,
            unknown: (!unknown.is_empty()).then(|| unknown.into()),
        })
    }
}

impl Field {
    pub(crate) fn read(
        &'static self,
        reader: &mut Reader<'_>,
        is_flexible: bool,
    ) -> Result<Value, ReadError> {
        let value = match &self.shape {
            Shape::Bool => Value::Bool(reader.int8()? != 0),
            Shape::Int8 => Value::Int(reader.int8()?.into()),
            Shape::Int16 => Value::Int(reader.int16()?.into()),
            Shape::Uint16 => Value::Int(u16::from_be_bytes(reader.array()?).into()),
            Shape::Int32 => Value::Int(reader.int32()?.into()),
            Shape::Int64 => Value::Int(reader.int64()?),
            Shape::Float64 => Value::Float(f64::from_be_bytes(reader.array()?)),
            Shape::Uuid => Value::Uuid(reader.array()?),
            Shape::Text => reader.text(is_flexible)?.map_or(Value::Null, Value::Text),
            Shape::Bytes | Shape::Records => match reader.length(is_flexible, false)? {
                None => Value::Null,
                Some(length) => Value::Bytes(reader.share(length)?),
            },
            Shape::Packed(width) => match reader.length(is_flexible, false)? {
                None => Value::Null,
                Some(count) => {
                    let length = count.checked_mul(*width).ok_or(ReadError::InvalidLength)?;
                    Value::Packed(reader.share(length)?)
                }
            },
            Shape::Texts => {
                let element_bytes_min = if is_flexible { 1 } else { 2 };
                list(reader, is_flexible, element_bytes_min, |reader| {
                    let text = reader.text(is_flexible)?;
                    text.map(Value::Text).ok_or(ReadError::UnexpectedNull)
                })?
            }
            Shape::Structs(layout) => list(reader, is_flexible, layout.bytes_min, |reader| {
                layout.read_from(reader).map(Value::Struct)
            })?,
            // One byte marks its presence (KIP-893).
            Shape::Struct(_) if self.is_nullable && reader.int8()? < 0 => Value::Null,
            Shape::Struct(layout) => Value::Struct(layout.read_from(reader)?),
        };
        match value {
            Value::Null if !self.is_nullable => Err(ReadError::UnexpectedNull),
            value => Ok(value),
        }
    }
}

fn list<'a>(
    reader: &mut Reader<'a>,
    is_flexible: bool,
    element_bytes_min: usize,
    mut read: impl FnMut(&mut Reader<'a>) -> Result<Value, ReadError>,
) -> Result<Value, ReadError> {
    let Some(count) = reader.length(is_flexible, false)? else {
        return Ok(Value::Null);
    };
    if count > reader.remaining() / element_bytes_min {
        return Err(ReadError::Truncated);
    }
    reader.claim(count)?;
    let mut elements = Vec::with_capacity(count);
    for _ in 0..count {
        elements.push(read(reader)?);
    }
    Ok(Value::List(elements))
}
