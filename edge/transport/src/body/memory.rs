//! The memory that bodies take: whole ones that are read into it, and the buffers of those that stream.

use std::{future::poll_fn, pin::Pin};

use bytes::Bytes;
use http::HeaderMap;
use http_body::Body as _;
use tidegate_policy::budget::{ApiShares, Permit, Resource, Shed, UNCOUNTED_BYTES_MAX};

use super::{Body, BodyError};

/// What a long body can hold in buffers and flow-control windows while its receiver does not read.
pub const STREAM_BUFFER_BYTES: usize = 256 * 1024;

/// The buffers of a body up to this size are not counted.
pub(crate) const SHORT_BYTES_MAX: u64 = 64 * 1024;

/// A body of unknown length counts from its first frame of this size, so that streams of small events cost no budget.
pub(crate) const BULK_FRAME_BYTES_MIN: usize = 8 * 1024;

impl Body {
    /// Whether the body is still arriving, and is not known to be short.
    #[inline]
    pub fn is_long_stream(&self) -> bool {
        !self.is_replayable()
            && self
                .size_hint()
                .upper()
                .is_none_or(|bytes| bytes > SHORT_BYTES_MAX)
    }

    /// Reads the whole body into memory that no API's share counts. Trailers are dropped.
    ///
    /// # Errors
    /// [`BodyError::TooLarge`] as soon as more than `bytes_max` bytes are announced or read, and every error of the
    /// body itself.
    pub async fn collect(self, bytes_max: u64) -> Result<Bytes, BodyError> {
        let (content, _trailers) = self.collect_with_trailers(bytes_max, None).await?;
        Ok(content)
    }

    /// As [`Body::collect`], with the trailers. The bytes count against `shares` until their last clone is dropped.
    ///
    /// # Errors
    /// As [`Body::collect`], and [`BodyError::Shed`]. A body that announces its length is shed before any of it is read.
    pub async fn collect_with_trailers(
        mut self,
        bytes_max: u64,
        shares: Option<&ApiShares>,
    ) -> Result<(Bytes, Option<HeaderMap>), BodyError> {
        if let Body::Full(bytes) = &self
            && bytes.len() as u64 <= bytes_max
        {
            return Ok((bytes.clone(), None));
        }
        let length_max = usize::try_from(bytes_max).unwrap_or(usize::MAX);
        let announced = usize::try_from(self.size_hint().lower())
            .ok()
            .filter(|length| *length <= length_max);
        let mut buffer = Buffer {
            content: Vec::new(),
            shares,
            permit: None,
        };
        buffer.grow_to(announced.ok_or(BodyError::TooLarge { bytes_max })?)?;
        let mut trailers = None;
        while let Some(frame) = poll_fn(|cx| Pin::new(&mut self).poll_frame(cx)).await {
            let data = match frame?.into_data() {
                Ok(data) => data,
                Err(frame) => {
                    trailers = frame.into_trailers().ok();
                    continue;
                }
            };
            let (length, capacity) = (buffer.content.len() + data.len(), buffer.content.capacity());
            if length > length_max {
                return Err(BodyError::TooLarge { bytes_max });
            }
            if length > capacity {
                buffer.grow_to((2 * capacity).clamp(length, length_max))?;
            }
            buffer.content.extend_from_slice(&data);
        }
        let content = match buffer.permit {
            Some(permit) => permit.attach(buffer.content),
            None => buffer.content.into(),
        };
        Ok((content, trailers))
    }
}

/// A buffer whose capacity is counted before it is allocated.
struct Buffer<'a> {
    content: Vec<u8>,
    shares: Option<&'a ApiShares>,
    permit: Option<Permit>,
}

impl Buffer<'_> {
    fn grow_to(&mut self, capacity: usize) -> Result<(), Shed> {
        match (&mut self.permit, self.shares) {
            (Some(permit), _) => permit.grow_to(capacity)?,
            (None, Some(shares)) if capacity > UNCOUNTED_BYTES_MAX => {
                self.permit = Some(shares.acquire(Resource::Memory, capacity)?);
            }
            (None, _) => {}
        }
        self.content.reserve_exact(capacity - self.content.len());
        Ok(())
    }
}
