//! Length-prefixed frame I/O: incremental reads, and writes with as few system calls as possible.

use std::{
    collections::VecDeque,
    future::poll_fn,
    io::{self, IoSlice},
    mem,
    pin::pin,
    task::{Context, Poll},
    time::Duration,
};

use bytes::{Buf, BufMut as _, Bytes, BytesMut};
use tidegate_kafka_codec::{Frame, OtherProtocol, detect_protocol};
use tidegate_policy::budget::{ApiShares, Resource};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    time::{Instant, timeout_at},
};

use crate::streams::Source;

/// Size of the length prefix.
pub(crate) const LENGTH_BYTES: usize = 4;
/// Read size of a new or quiet connection.
const READ_SIZE_MIN: usize = 4 * 1024;
/// Maximum read size between frames.
const READ_SIZE_MAX: usize = 128 * 1024;
/// Maximum initial reservation for the rest of a partial frame; most frames fit in it. It costs
/// only address space until bytes arrive.
const FRAME_RESERVE_BYTES: usize = 1024 * 1024 + READ_SIZE_MIN;
/// Largest frame after which the buffer is reused. Otherwise the start of the next frame would
/// retain a large allocation.
const REUSED_BUFFER_MAX: usize = READ_SIZE_MAX;

/// Minimum transfer rate of a frame after the base timeout.
const BYTES_PER_SECOND_MIN: usize = 16 * 1024;
/// Maximum frame timeout, as a multiple of the base timeout.
const TIMEOUT_FACTOR_MAX: u32 = 4;

/// Reads frames from a connection.
#[derive(Debug)]
pub(crate) struct FrameReader<R> {
    reader: R,
    buffer: BytesMut,
    /// Size of the next read; adapts to the connection's traffic.
    read_size: usize,
    bytes_max: usize,
    /// Tell when memory is scarce.
    shares: Option<ApiShares>,
}

/// Error reading a frame.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FrameError {
    #[error("the connection failed")]
    Io(#[from] io::Error),
    #[error("the connection closed in the middle of a frame")]
    Truncated,
    #[error("found {0} instead of a frame")]
    WrongProtocol(OtherProtocol),
    #[error("invalid frame length {0}")]
    Length(i32),
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    /// Reads frames of at most `bytes_max` bytes.
    pub(crate) fn new(reader: R, bytes_max: usize) -> Self {
        Self {
            reader,
            buffer: BytesMut::new(),
            read_size: READ_SIZE_MIN,
            bytes_max,
            shares: None,
        }
    }

    /// Keeps reads between frames small while memory is scarce, because their bytes arrive before they can be reserved.
    pub(crate) fn limit_read_ahead(&mut self, shares: &ApiShares) {
        self.shares = Some(shares.clone());
    }

    /// Returns the underlying reader.
    pub(crate) fn source(&self) -> &R {
        &self.reader
    }

    /// Returns the buffered bytes, including the length prefix of a partial frame.
    pub(crate) fn buffered(&self) -> &[u8] {
        &self.buffer
    }

    /// Returns the buffered bytes mutably.
    pub(crate) fn buffered_mut(&mut self) -> &mut [u8] {
        &mut self.buffer
    }

    /// Replaces the first `count` bytes of the partial frame, and corrects its length prefix.
    pub(crate) fn replace(&mut self, count: usize, replacement: &[u8]) {
        let length = self.declared_len() - count + replacement.len();
        let rest = &self.buffer[LENGTH_BYTES + count..];
        let mut buffer = BytesMut::with_capacity(LENGTH_BYTES + replacement.len() + rest.len());
        buffer.put_u32(u32::try_from(length).unwrap_or(u32::MAX));
        buffer.put_slice(replacement);
        buffer.put_slice(rest);
        self.buffer = buffer;
    }

    /// Discards the next bytes, which may be a part of a frame.
    pub(crate) fn skip(&mut self, count: usize) {
        self.buffer.advance(count);
    }

    /// Frees the buffer, which has to be empty.
    pub(crate) fn shrink(&mut self) {
        self.buffer = BytesMut::new();
        self.read_size = READ_SIZE_MIN;
    }

    /// Returns the number of buffered bytes.
    pub(crate) fn buffered_len(&self) -> usize {
        self.buffer.len()
    }

    /// Returns the buffered part of the next frame, without its length prefix.
    pub(crate) fn partial_frame(&self) -> &[u8] {
        let content = self.buffer.get(LENGTH_BYTES..).unwrap_or_default();
        &content[..content.len().min(self.declared_len())]
    }

    /// Returns the declared length of the next frame, or 0 if none has started.
    pub(crate) fn declared_len(&self) -> usize {
        self.length().ok().flatten().unwrap_or_default()
    }

    /// Returns true if [`Self::try_next`] has a frame or an error to return.
    pub(crate) fn has_frame(&self) -> bool {
        match self.length() {
            Ok(length) => length.is_some_and(|length| self.buffer.len() >= LENGTH_BYTES + length),
            Err(_) => true,
        }
    }

    /// Takes the next frame, without its length prefix, if it is complete.
    pub(crate) fn try_next(&mut self) -> Result<Option<Bytes>, FrameError> {
        match self.length()? {
            Some(length) if self.buffer.len() >= LENGTH_BYTES + length => {
                self.buffer.advance(LENGTH_BYTES);
                Ok(Some(self.take(length)))
            }
            _ => Ok(None),
        }
    }

    fn take(&mut self, length: usize) -> Bytes {
        if length <= REUSED_BUFFER_MAX {
            return self.buffer.split_to(length).freeze();
        }
        // The frame takes the allocation with it, so the following bytes need a new one.
        let rest = BytesMut::from(&self.buffer[length..]);
        let mut frame = mem::replace(&mut self.buffer, rest);
        frame.truncate(length);
        frame.freeze()
    }

    /// Reads more bytes. Returns false at end of stream. Cancel-safe.
    pub(crate) async fn read(&mut self) -> Result<bool, FrameError> {
        let needed = match self.length()? {
            Some(length) => {
                let missing = (LENGTH_BYTES + length).saturating_sub(self.buffer.len());
                // The buffer for a large frame grows only as its bytes arrive.
                Some(missing.clamp(1, self.buffer.len().max(FRAME_RESERVE_BYTES)))
            }
            None => None,
        };
        match self.fill(needed).await? {
            0 if self.buffer.is_empty() => Ok(false),
            0 => Err(FrameError::Truncated),
            _ => Ok(true),
        }
    }

    /// Waits for more of a frame whose first bytes were discarded.
    pub(crate) async fn read_more(&mut self) -> Result<(), FrameError> {
        match self.fill(Some(self.read_size)).await? {
            0 => Err(FrameError::Truncated),
            _ => Ok(()),
        }
    }

    /// Reads to the end of the connection and discards what comes.
    pub(crate) async fn discard(&mut self) {
        self.buffer.clear();
        while matches!(self.fill(Some(READ_SIZE_MIN)).await, Ok(1..)) {
            self.buffer.clear();
        }
    }

    /// `needed` is `None` between frames.
    async fn fill(&mut self, needed: Option<usize>) -> io::Result<usize> {
        let read = poll_fn(|context| self.poll_fill(context, needed)).await?;
        // With room to spare: a frame that does not fit has to be moved, and takes another call.
        let wanted = (2 * read).next_power_of_two().max(self.read_size / 2);
        self.read_size = wanted.clamp(READ_SIZE_MIN, READ_SIZE_MAX);
        Ok(read)
    }

    /// Reads into the buffer. While it waits between frames, it holds no memory.
    fn poll_fill(
        &mut self,
        context: &mut Context<'_>,
        needed: Option<usize>,
    ) -> Poll<io::Result<usize>> {
        let is_scarce = |shares: &ApiShares| shares.is_scarce(Resource::Memory);
        if needed.is_none() && self.shares.as_ref().is_some_and(is_scarce) {
            self.read_size = READ_SIZE_MIN;
        }
        let needed = needed.unwrap_or(self.read_size);
        // If the rest of the frame already fits, reserving more would needlessly move the buffered
        // bytes.
        if self.buffer.capacity() - self.buffer.len() < needed {
            // Buffered bytes count towards the read size, so that the allocation is reused. Growing it would also copy
            // the frames that have been taken.
            let room = self.read_size.saturating_sub(self.buffer.len());
            self.buffer.reserve(needed.max(room));
        }
        let read = pin!(self.reader.read_buf(&mut self.buffer)).poll(context);
        if read.is_pending() && self.buffer.is_empty() {
            self.buffer = BytesMut::new();
        }
        read
    }

    /// Waits for a whole frame; `None` at the end of the connection.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, FrameError> {
        loop {
            if let Some(frame) = self.try_next()? {
                return Ok(Some(frame));
            }
            if !self.read().await? {
                return Ok(None);
            }
        }
    }

    fn length(&self) -> Result<Option<usize>, FrameError> {
        let Some(bytes) = self.buffer.first_chunk::<LENGTH_BYTES>() else {
            return Ok(None);
        };
        // Checked even without a size limit: a broker that expects TLS responds with a TLS alert.
        if let Some(foreign) = detect_protocol(*bytes) {
            return Err(FrameError::WrongProtocol(foreign));
        }
        let length = i32::from_be_bytes(*bytes);
        match usize::try_from(length) {
            Ok(length) if length <= self.bytes_max => Ok(Some(length)),
            _ => Err(FrameError::Length(length)),
        }
    }
}

impl FrameReader<Source> {
    /// As [`Self::read`], but allocates no buffer only to find that nothing has arrived.
    pub(crate) async fn read_when_ready(&mut self) -> Result<bool, FrameError> {
        poll_fn(|context| {
            if self.buffer.is_empty() && self.reader.would_wait(context) {
                self.buffer = BytesMut::new();
                return Poll::Pending;
            }
            Poll::Ready(())
        })
        .await;
        self.read().await
    }
}

/// Returns the timeout for a frame of which `bytes` have been transferred. It is at least `base`
/// and grows with progress, but is capped because clients give up after two minutes at most.
pub(crate) fn frame_timeout(base: Duration, bytes: usize) -> Duration {
    let extension = Duration::from_secs((bytes / BYTES_PER_SECOND_MIN) as u64);
    (base + extension).min(base * TIMEOUT_FACTOR_MAX)
}

/// Queue of outgoing frames.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    pieces: VecDeque<Bytes>,
    bytes: usize,
}

impl Outbox {
    pub(crate) fn push(&mut self, frame: Frame) {
        let pieces = frame.into_pieces();
        self.bytes += pieces.iter().map(Bytes::len).sum::<usize>();
        match self.pieces.capacity() {
            // Takes over the frame's allocation.
            0 => self.pieces = pieces.into(),
            _ => self.pieces.extend(pieces),
        }
    }

    /// Sends everything; `timeout` is the base timeout, see [`frame_timeout`].
    ///
    /// # Errors
    /// The connection failed, or `TimedOut`.
    pub(crate) async fn send(
        &mut self,
        to: &mut (impl AsyncWrite + Unpin),
        timeout: Duration,
    ) -> io::Result<()> {
        let (mut started, bytes) = (None, self.bytes);
        let mut deadline =
            |sent: usize| *started.get_or_insert_with(Instant::now) + frame_timeout(timeout, sent);
        while self.has_remaining() {
            let sent = bytes - self.bytes;
            if with_deadline(|| deadline(sent), to.write_buf(self)).await? == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
        }
        // TLS buffers a partial record until it is flushed.
        with_deadline(|| deadline(bytes), to.flush()).await
    }
}

/// Awaits a write. Most finish at once, and need neither the clock nor a timer.
async fn with_deadline<T>(
    deadline: impl FnOnce() -> Instant,
    write: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    let mut write = pin!(write);
    if let Poll::Ready(result) = poll_fn(|context| Poll::Ready(write.as_mut().poll(context))).await
    {
        return result;
    }
    timeout_at(deadline(), write).await?
}

impl Buf for Outbox {
    fn remaining(&self) -> usize {
        self.bytes
    }

    fn chunk(&self) -> &[u8] {
        let mut filled = self.pieces.iter().filter(|piece| !piece.is_empty());
        filled.next().map_or(&[], |piece| piece)
    }

    fn advance(&mut self, mut sent: usize) {
        self.bytes = self.bytes.saturating_sub(sent);
        while let Some(piece) = self.pieces.front_mut() {
            if sent < piece.len() {
                piece.advance(sent);
                return;
            }
            sent -= piece.len();
            self.pieces.pop_front();
        }
    }

    fn chunks_vectored<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        let filled = self.pieces.iter().filter(|piece| !piece.is_empty());
        let mut count = 0;
        for (slice, piece) in slices.iter_mut().zip(filled) {
            *slice = IoSlice::new(piece);
            count += 1;
        }
        count
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    fn framed(contents: &[&[u8]]) -> Vec<u8> {
        let frames = contents.iter().flat_map(|content| {
            let length = u32::try_from(content.len()).unwrap().to_be_bytes();
            [&length[..], content].concat()
        });
        frames.collect()
    }

    #[tokio::test]
    async fn frames_are_found_however_they_arrive() {
        let long = vec![7; 300_000];
        let bytes = framed(&[b"one", b"", &long, b"four"]);
        for piece in [1, 5, 4096, bytes.len()] {
            let (mut sender, receiver) = tokio::io::duplex(64 * 1024);
            let sent = bytes.clone();
            let sending = tokio::spawn(async move {
                for piece in sent.chunks(piece) {
                    sender.write_all(piece).await.unwrap();
                }
            });
            let mut frames = FrameReader::new(receiver, 1_000_000);
            for expected in [&b"one"[..], b"", &long, b"four"] {
                assert_eq!(frames.next().await.unwrap().unwrap(), expected);
            }
            assert!(frames.next().await.unwrap().is_none());
            sending.await.unwrap();
        }
    }

    #[tokio::test]
    async fn declared_length_does_not_cause_large_allocation() {
        let claimed = 100 * 1024 * 1024_i32;
        let bytes = [&claimed.to_be_bytes()[..], b"x"].concat();
        let mut frames = FrameReader::new(&bytes[..], 100 * 1024 * 1024);
        assert!(matches!(frames.next().await, Err(FrameError::Truncated)));
        assert!(frames.buffer.capacity() <= 2 * FRAME_RESERVE_BYTES);
    }

    #[tokio::test]
    async fn large_frame_is_allocated_once_and_owns_its_buffer() {
        let long = vec![7; 1_000_000];
        let bytes = framed(&[&long, b"next"]);
        let whole = LENGTH_BYTES + long.len();
        let (mut sender, receiver) = tokio::io::duplex(bytes.len());
        let mut frames = FrameReader::new(receiver, long.len());
        let mut sent = 0;
        // The tail arrives separately, and is shorter than the usual read size.
        for until in [500_000, whole - 100, bytes.len()] {
            sender.write_all(&bytes[sent..until]).await.unwrap();
            sent = until;
            while frames.buffered_len() < until.min(whole) {
                assert!(frames.read().await.unwrap());
            }
        }
        assert_eq!(frames.buffer.capacity(), whole);
        assert!(frames.try_next().unwrap().unwrap() == long);
        assert!(frames.buffer.capacity() <= REUSED_BUFFER_MAX);
        assert_eq!(frames.next().await.unwrap().unwrap(), &b"next"[..]);
    }

    #[tokio::test]
    async fn pipelined_frames_reuse_the_buffer() {
        let batch = vec![7; 65_000];
        let bytes = framed(&[&batch[..]; 10]);
        let mut frames = FrameReader::new(&bytes[..], batch.len());
        frames.read_size = READ_SIZE_MAX;
        let mut addresses = Vec::new();
        while let Some(frame) = frames.next().await.unwrap() {
            assert!(frame == batch);
            addresses.push(frame.as_ptr().addr());
        }
        assert_eq!(addresses, addresses[..2].repeat(5));
    }

    #[tokio::test]
    async fn waiting_reader_keeps_only_a_partial_frame() {
        let bytes = framed(&[b"one", b"two"]);
        let (mut sender, receiver) = tokio::io::duplex(bytes.len());
        let mut frames = FrameReader::new(receiver, 1000);
        let mut context = Context::from_waker(std::task::Waker::noop());
        for (piece, expected, kept) in [(&bytes[..9], b"one", 2), (&bytes[9..], b"two", 0)] {
            sender.write_all(piece).await.unwrap();
            assert_eq!(frames.next().await.unwrap().unwrap(), &expected[..]);
            assert!(pin!(frames.read()).poll(&mut context).is_pending());
            assert_eq!(frames.buffered_len(), kept);
        }
        assert_eq!(frames.buffer.capacity(), 0);
    }

    #[tokio::test]
    async fn reader_that_waits_for_readiness_is_woken_by_data_and_by_the_end() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let mut sender = TcpStream::connect(address).await.unwrap();
        let (source, _sink) = listener.accept().await.unwrap().0.into_split();
        let mut frames = FrameReader::new(Source::Clear(source), 1000);
        // Each read begins to wait before the sender acts.
        for byte in framed(&[b"one"]) {
            let (read, sent) =
                tokio::join!(biased; frames.read_when_ready(), sender.write_u8(byte));
            sent.unwrap();
            assert!(read.unwrap());
        }
        assert_eq!(frames.try_next().unwrap().unwrap(), &b"one"[..]);

        let mut context = Context::from_waker(std::task::Waker::noop());
        let cancelled = pin!(frames.read_when_ready()).poll(&mut context);
        assert!(cancelled.is_pending());
        assert_eq!(frames.buffer.capacity(), 0);
        let (read, closed) = tokio::join!(biased; frames.read_when_ready(), sender.shutdown());
        closed.unwrap();
        assert!(!read.unwrap());
    }

    #[tokio::test]
    async fn replaces_frame_prefix_and_reads_in_parts() {
        let bytes = framed(&[b"long name, rest", b"next"]);
        let (partial_frame, rest) = bytes.split_at(LENGTH_BYTES + 9);
        let (mut sender, receiver) = tokio::io::duplex(bytes.len());
        let mut frames = FrameReader::new(receiver, 1000);
        sender.write_all(partial_frame).await.unwrap();
        assert!(frames.read().await.unwrap());
        frames.replace(9, b"name");
        assert_eq!(frames.buffered(), b"\0\0\0\x0aname");
        frames.skip(LENGTH_BYTES + 4);
        sender.write_all(rest).await.unwrap();
        frames.read_more().await.unwrap();
        assert!(frames.buffered().starts_with(b", rest"));
        frames.skip(6);
        assert_eq!(frames.next().await.unwrap().unwrap(), &b"next"[..]);
    }

    #[tokio::test]
    async fn identifies_other_protocols() {
        let failure = async |bytes: &[u8]| FrameReader::new(bytes, 1000).next().await.unwrap_err();
        let http = failure(b"GET / HTTP/1.1\r\n").await;
        assert!(matches!(
            http,
            FrameError::WrongProtocol(OtherProtocol::Http)
        ));
        let tls = failure(b"\x16\x03\x01\x02\x00").await;
        assert!(matches!(
            tls,
            FrameError::WrongProtocol(OtherProtocol::TlsHello)
        ));
        let mut unlimited = FrameReader::new(&b"\x15\x03\x03\x00\x02\x02\x0a"[..], usize::MAX);
        let alert = unlimited.next().await.unwrap_err();
        assert!(matches!(
            alert,
            FrameError::WrongProtocol(OtherProtocol::TlsAlert)
        ));
        for wrong in [-1, 1001] {
            let found = failure(&i32::to_be_bytes(wrong)).await;
            assert!(matches!(found, FrameError::Length(length) if length == wrong));
        }
        assert!(matches!(failure(b"\0\0").await, FrameError::Truncated));
    }

    #[tokio::test]
    async fn an_outbox_sends_its_frames_in_order() {
        let mut outbox = Outbox::default();
        for content in [&b"one"[..], b"", b"three"] {
            outbox.push(Frame::unchanged(Bytes::copy_from_slice(content)));
        }
        let mut sent = Vec::new();
        outbox
            .send(&mut sent, Duration::from_secs(1))
            .await
            .unwrap();
        assert_eq!(sent, framed(&[b"one", b"", b"three"]));
        assert_eq!(outbox.remaining(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn send_times_out_on_stalled_peer() {
        let (mut sender, mut receiver) = tokio::io::duplex(1024);
        let mut outbox = Outbox::default();
        outbox.push(Frame::unchanged(vec![7; 1_000_000].into()));
        let base = Duration::from_secs(30);
        let started = Instant::now();
        let failure = outbox.send(&mut sender, base).await.unwrap_err();
        assert_eq!(failure.kind(), io::ErrorKind::TimedOut);
        assert_eq!(started.elapsed().as_secs(), 30);

        // A slow reader gets more time, up to a limit.
        let reading = async {
            let mut some = [0; 1024];
            loop {
                tokio::time::sleep(Duration::from_millis(100)).await;
                receiver.read_exact(&mut some).await.unwrap();
            }
        };
        let started = Instant::now();
        let failure = tokio::select! {
            sent = outbox.send(&mut sender, base) => sent.unwrap_err(),
            _ = reading => unreachable!(),
        };
        assert_eq!(failure.kind(), io::ErrorKind::TimedOut);
        assert!((40..=120).contains(&started.elapsed().as_secs()));
        assert_eq!(frame_timeout(base, usize::MAX), Duration::from_secs(120));
    }
}
