//! Bytes on their way out: small ones are copied together, a large one is written from where it is.

use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use tokio::io::AsyncWrite;

use crate::io::Io;

/// Content up to this size is copied behind the head: a copy costs less than a second write vector.
const COPY_BYTES_MAX: usize = 4 * 1024;

/// Copied bytes beyond which nothing more is gathered before a write.
const GATHER_BYTES: usize = 16 * 1024;

/// Size of a new buffer: a usual head and a small body fit.
const BUFFER_BYTES: usize = 2 * 1024;

/// A buffer that grew beyond this is not used again.
const SPARE_BYTES_MAX: usize = 64 * 1024;

/// Most buffers that a thread keeps.
const SPARE_MAX: usize = 128;

thread_local! {
    /// Buffers that are written. The last one is used first: it is still in the cache.
    static SPARE: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// Bytes to be written: `front`, then `middle`, then `back`. While there are none, it holds no memory.
#[derive(Debug, Default)]
pub(crate) struct Outgoing {
    front: Vec<u8>,
    middle: Bytes,
    /// Empty unless there is a `middle`.
    back: Vec<u8>,
    /// How much of `front` is written.
    written: usize,
    /// Whether the stream may still hold back bytes that it took.
    unflushed: bool,
    /// Bytes ever taken by the stream: grows while the receiver makes progress.
    taken: u64,
}

impl Outgoing {
    /// The buffer to append small things to: heads, chunk sizes, line ends.
    pub(crate) fn head(&mut self) -> &mut Vec<u8> {
        let buffer = if self.middle.is_empty() {
            &mut self.front
        } else {
            &mut self.back
        };
        if buffer.capacity() == 0 {
            let spare = SPARE.with_borrow_mut(Vec::pop);
            *buffer = spare.unwrap_or_else(|| Vec::with_capacity(BUFFER_BYTES));
        }
        buffer
    }

    /// Queues content behind what is queued.
    pub(crate) fn push(&mut self, data: Bytes) {
        if data.len() <= COPY_BYTES_MAX || !self.middle.is_empty() {
            self.head().extend_from_slice(&data);
        } else {
            self.middle = data;
        }
    }

    /// Leaves out the first `length` bytes of the next head, which were written ahead. Nothing may be queued.
    pub(crate) fn skip_next(&mut self, length: usize) {
        self.written = length;
    }

    /// Bytes that the stream has not taken yet.
    pub(crate) fn queued(&self) -> usize {
        self.front.len().saturating_sub(self.written) + self.middle.len() + self.back.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.front.is_empty() && self.middle.is_empty()
    }

    /// Whether nothing is left to do for [`Outgoing::poll_write`].
    pub(crate) fn is_flushed(&self) -> bool {
        self.is_empty() && !self.unflushed
    }

    /// Bytes ever written; unchanged between two looks means that the receiver stands still.
    pub(crate) fn taken(&self) -> u64 {
        self.taken
    }

    /// Whether more should be gathered before writing.
    pub(crate) fn has_room(&self) -> bool {
        self.middle.is_empty() && self.front.len() < GATHER_BYTES
    }

    /// Drops what is queued.
    pub(crate) fn clear(&mut self) {
        give_back(&mut self.front);
        give_back(&mut self.back);
        self.middle = Bytes::new();
        self.written = 0;
        self.unflushed = false;
    }

    /// Writes until nothing is queued.
    pub(crate) fn poll_write(&mut self, io: &mut Io, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.is_empty() {
            self.unflushed = true;
            let written = std::task::ready!(self.poll_write_once(io, cx))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.taken += written as u64;
            self.advance(written);
        }
        if self.unflushed {
            // Only an encrypted stream holds bytes back; for a socket this is a no-op.
            std::task::ready!(Pin::new(io).poll_flush(cx))?;
            self.unflushed = false;
        }
        Poll::Ready(Ok(()))
    }

    fn poll_write_once(&self, io: &mut Io, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let [front, middle, back] = self.unwritten();
        if middle.is_empty() {
            return Pin::new(io).poll_write(cx, front);
        }
        Pin::new(io).poll_write_vectored(cx, &[front, middle, back].map(IoSlice::new))
    }

    fn unwritten(&self) -> [&[u8]; 3] {
        [&self.front[self.written..], &self.middle, &self.back]
    }

    fn advance(&mut self, written: usize) {
        self.written += written;
        let Some(beyond) = self.written.checked_sub(self.front.len()) else {
            return;
        };
        give_back(&mut self.front);
        self.written = 0;
        if self.middle.is_empty() {
            return;
        }
        match beyond.checked_sub(self.middle.len()) {
            None => bytes::Buf::advance(&mut self.middle, beyond),
            Some(of_back) => {
                // What is queued from now on has to stand behind the rest of `back`.
                self.middle = Bytes::new();
                self.front = std::mem::take(&mut self.back);
                self.advance(of_back);
            }
        }
    }
}

/// Leaves the memory of a buffer to the next message of this thread.
fn give_back(buffer: &mut Vec<u8>) {
    let mut buffer = std::mem::take(buffer);
    if !(1..=SPARE_BYTES_MAX).contains(&buffer.capacity()) {
        return;
    }
    buffer.clear();
    SPARE.with_borrow_mut(|spare| {
        if spare.len() < SPARE_MAX {
            spare.push(buffer);
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets a stream take up to `length` bytes.
    fn take(out: &mut Outgoing, length: usize, stream: &mut Vec<u8>) {
        let unwritten = out.unwritten().concat();
        assert_eq!(out.queued(), unwritten.len());
        let length = length.min(unwritten.len());
        stream.extend_from_slice(&unwritten[..length]);
        out.advance(length);
    }

    #[test]
    fn the_memory_of_a_message_that_has_left_serves_the_next_one_unless_it_is_large() {
        for (length, is_reused) in [(2 * BUFFER_BYTES, true), (SPARE_BYTES_MAX + 1, false)] {
            let (mut first, mut next) = (Outgoing::default(), Outgoing::default());
            first.head().resize(length, b'a');
            take(&mut first, length, &mut vec![]);
            assert_eq!(first.front.capacity(), 0);
            assert!(next.head().is_empty());
            assert_eq!(next.head().capacity() >= length, is_reused);
        }
    }

    #[test]
    fn bytes_leave_in_their_order_wherever_the_stream_stops() {
        let chunk = |content: u8| {
            let data = Bytes::from(vec![content; COPY_BYTES_MAX + 1]);
            (b"1001\r\n", data, b"\r\n")
        };
        for stop in 0..COPY_BYTES_MAX + 12 {
            let (mut out, mut stream, mut expected) = (Outgoing::default(), vec![], vec![]);
            for (size, data, end) in [chunk(b'a'), chunk(b'b')] {
                expected.extend([size, &data[..], end].concat());
                out.head().extend_from_slice(size);
                out.push(data);
                out.head().extend_from_slice(end);
                take(&mut out, stop, &mut stream);
            }
            take(&mut out, usize::MAX, &mut stream);
            assert!(out.is_empty() && stream == expected, "{stop}");
        }
    }
}
