//! The memory that bodies take: whole ones that are read into it, and the buffers of those that stream.

use std::{future::poll_fn, pin::Pin};

use bytes::Bytes;
use http::HeaderMap;
use http_body::Body as _;
use tidegate_policy::budget::{ApiShares, Resource, UNCOUNTED_BYTES_MAX};

use super::{Body, BodyError, buffer::Buffer};

/// What a long body can hold in buffers and flow-control windows while its receiver does not read.
pub const STREAM_BUFFER_BYTES: usize = 256 * 1024;

/// The buffers of a body up to this size are not counted.
pub(crate) const SHORT_BYTES_MAX: u64 = 64 * 1024;

/// A streaming body counts from its first frame of this size, so that streams of small events cost no budget.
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

    /// Makes a streaming body charge `bytes` for its buffers, from its first large frame until it is dropped.
    #[must_use]
    pub fn charged_when_bulk(self, shares: &ApiShares, bytes: usize) -> Body {
        let (shares, mut permit) = (shares.clone(), None);
        self.tapped(move |data| {
            if data.len() >= BULK_FRAME_BYTES_MIN {
                let _ = permit.get_or_insert_with(|| shares.charge(Resource::Memory, bytes));
            }
        })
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
    /// As [`Body::collect`], and [`BodyError::Shed`]. A body whose announced length does not fit now is shed unread.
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
        let (announced, size) = (self.size_hint(), |bytes| {
            usize::try_from(bytes).unwrap_or(usize::MAX)
        });
        if announced.lower() > bytes_max {
            return Err(BodyError::TooLarge { bytes_max });
        }
        if let Some(shares) = shares
            && size(announced.lower()) > UNCOUNTED_BYTES_MAX
        {
            drop(shares.acquire(Resource::Memory, size(announced.lower()))?);
        }
        let mut buffer = Buffer::new(size(announced.exact().unwrap_or(bytes_max)), shares);
        let mut trailers = None;
        while let Some(frame) = poll_fn(|cx| Pin::new(&mut self).poll_frame(cx)).await {
            let data = match frame?.into_data() {
                Ok(data) => data,
                Err(frame) => {
                    trailers = frame.into_trailers().ok();
                    continue;
                }
            };
            if data.len() > buffer.remaining() {
                return Err(BodyError::TooLarge { bytes_max });
            }
            buffer.append(&data)?;
        }
        Ok((buffer.into_bytes(), trailers))
    }
}
