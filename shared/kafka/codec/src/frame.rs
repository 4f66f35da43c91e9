//! Frames: what is sent at once. Four bytes say how long the rest is; a head says what it is, or which request it answers.

use bytes::{BufMut as _, Bytes};

use crate::{
    ApiKey, Text,
    read::{ReadError, Reader},
    schema::{Direction, layout},
    value::Struct,
    write::Writer,
};

/// A frame to send, its length included, in as few pieces as nothing long is copied for.
#[derive(Clone, Debug, PartialEq)]
pub struct Frame {
    pieces: Vec<Bytes>,
}

/// What the beginning of a request says. Frames here are without their length.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestHead {
    /// The kind of request.
    pub key: ApiKey,
    /// The version of its layout.
    pub version: i16,
    /// What its response begins with.
    pub correlation: i32,
    /// What the client calls itself.
    pub client_id: Option<Text>,
    /// Where the body begins.
    pub body: usize,
}

impl RequestHead {
    /// Reads the head of a request. Unknown kinds and versions have one too, but where their body begins is a guess.
    ///
    /// # Errors
    /// The head is not whole, or no head.
    pub fn read(frame: &Bytes) -> Result<Self, ReadError> {
        let mut reader = Reader::new(frame, 0);
        let key = ApiKey(reader.int16()?);
        let version = reader.int16()?;
        let correlation = reader.int32()?;
        // Never compact, not even where the rest is (KIP-482).
        let client_id = reader.text(false)?;
        if layout(Direction::Request, key, version).is_some_and(|layout| layout.is_flexible) {
            reader.tags(|_, reader, length| reader.skip(length))?;
        }
        Ok(Self {
            key,
            version,
            correlation,
            client_id,
            body: reader.at(),
        })
    }

    /// Reads the body of the request this is the head of. Bytes behind it are left out, as brokers do: librdkafka sends three
    /// of them when it asks for all topics.
    ///
    /// # Errors
    /// [`ReadError::Unknown`] for an unknown kind or version, else what is wrong with the body.
    pub fn read_body(&self, frame: &Bytes) -> Result<Struct, ReadError> {
        let layout =
            layout(Direction::Request, self.key, self.version).ok_or(ReadError::Unknown)?;
        let (body, _end) = layout.read_prefix(frame, self.body)?;
        Ok(body)
    }
}

/// Whether responses of a version have fields with tags in their head. Those to `ApiVersions` never have: a client reads
/// them before it knows what the broker speaks (KIP-511).
pub(crate) fn has_tags(key: ApiKey, version: i16) -> bool {
    key != ApiKey::API_VERSIONS
        && layout(Direction::Response, key, version).is_some_and(|layout| layout.is_flexible)
}

/// The number of the request that a response answers.
///
/// # Errors
/// The frame is too short for one.
pub fn correlation(response: &Bytes) -> Result<i32, ReadError> {
    Reader::new(response, 0).int32()
}

/// Reads the body of a response to a request of a kind and version.
///
/// # Errors
/// [`ReadError::Unknown`] for an unknown kind or version, else what is wrong with the body.
pub fn response_body(frame: &Bytes, key: ApiKey, version: i16) -> Result<Struct, ReadError> {
    let layout = layout(Direction::Response, key, version).ok_or(ReadError::Unknown)?;
    layout.read(frame, body_of_response(frame, key, version)?)
}

/// Where the body of a response begins.
pub(crate) fn body_of_response(
    frame: &Bytes,
    key: ApiKey,
    version: i16,
) -> Result<usize, ReadError> {
    let mut reader = Reader::new(frame, 0);
    reader.int32()?;
    if has_tags(key, version) {
        reader.tags(|_, reader, length| reader.skip(length))?;
    }
    Ok(reader.at())
}

/// A request, ready to be sent.
#[must_use]
pub fn request(head: &RequestHead, body: &Struct) -> Frame {
    Frame::build(|writer| {
        let tail = writer.tail();
        tail.put_i16(head.key.0);
        tail.put_i16(head.version);
        tail.put_i32(head.correlation);
        writer.text(head.client_id.as_deref(), false);
        if body.layout().is_flexible {
            writer.tail().put_u8(0);
        }
        body.write(writer);
    })
}

/// A response, ready to be sent.
#[must_use]
pub fn response(key: ApiKey, version: i16, correlation: i32, body: &Struct) -> Frame {
    Frame::build(|writer| {
        writer.tail().put_i32(correlation);
        if has_tags(key, version) {
            writer.tail().put_u8(0);
        }
        body.write(writer);
    })
}

impl Frame {
    fn build(write: impl FnOnce(&mut Writer)) -> Self {
        let mut writer = Writer::default();
        write(&mut writer);
        Self::new(writer.finish())
    }

    /// A frame that goes on as it came.
    #[must_use]
    pub fn unchanged(content: Bytes) -> Self {
        Self::new(vec![content])
    }

    fn new(mut pieces: Vec<Bytes>) -> Self {
        let length: usize = pieces.iter().map(Bytes::len).sum();
        let length = u32::try_from(length).unwrap_or(u32::MAX);
        pieces.insert(0, Bytes::copy_from_slice(&length.to_be_bytes()));
        Self { pieces }
    }

    /// What is to be sent, in order.
    #[must_use]
    pub fn pieces(&self) -> &[Bytes] {
        &self.pieces
    }

    /// The pieces, to send them.
    #[must_use]
    pub fn into_pieces(self) -> Vec<Bytes> {
        self.pieces
    }

    /// All bytes, its length included.
    #[must_use]
    pub fn len(&self) -> usize {
        self.pieces.iter().map(Bytes::len).sum()
    }

    /// Never: a frame has at least its length.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// What is in it, without its length, in one piece.
    #[must_use]
    pub fn content(&self) -> Bytes {
        match &self.pieces[1..] {
            [one] => one.clone(),
            pieces => pieces.concat().into(),
        }
    }
}
