//! Bytes that arrived and were not yet consumed.
//!
//! A connection has no buffer while it waits for a head. It reads into one of its thread, which is in the cache, and keeps
//! the piece that it got.

use std::cell::RefCell;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::BytesMut;

use super::direction::Messages;
use crate::io::Io;

/// Room for one read at first: a usual head and a small body fit.
const READ_BYTES_MIN: usize = 8 * 1024;

/// Room for one read of a peer that fills its reads.
const READ_BYTES_MAX: usize = 64 * 1024;

thread_local! {
    /// The thread's buffer for each kind of [`Messages`]. Requests stay until they are answered: they would keep a buffer of
    /// responses, which are gone at once, from being used again.
    static SHARED: RefCell<[BytesMut; 2]> = RefCell::default();
}

/// A read buffer whose consumed front may live on as `Bytes`; its memory is reused when those are gone.
#[derive(Debug)]
pub(crate) struct Incoming {
    pub(crate) bytes: BytesMut,
    read_bytes: usize,
    messages: Messages,
}

impl Incoming {
    pub(crate) fn of(messages: Messages) -> Incoming {
        Incoming {
            bytes: BytesMut::new(),
            read_bytes: READ_BYTES_MIN,
            messages,
        }
    }

    /// Reads once where a head is expected; 0 means that the peer sends no more.
    pub(crate) fn poll_read_head(
        &mut self,
        io: &mut Io,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        if !self.bytes.is_empty() || self.read_bytes > READ_BYTES_MIN {
            let read = self.poll_read(io, cx);
            self.let_go();
            return read;
        }
        self.let_go();
        let read = ready!(SHARED.with_borrow_mut(|shared| {
            let shared = &mut shared[self.messages as usize];
            let read = poll_append(shared, READ_BYTES_MIN, io, cx);
            if !shared.is_empty() {
                self.bytes = shared.split();
            }
            read
        }))?;
        self.adapt(read);
        Poll::Ready(Ok(read))
    }

    /// Reads once into the connection's own buffer; 0 means that the peer sends no more.
    ///
    /// For bodies: their pieces may wait in the queue of an HTTP/2 stream, which limits their bytes, not the buffers that
    /// they keep.
    pub(crate) fn poll_read(
        &mut self,
        io: &mut Io,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        let read = ready!(poll_append(&mut self.bytes, self.read_bytes, io, cx))?;
        self.adapt(read);
        Poll::Ready(Ok(read))
    }

    /// Gives up the memory unless it has bytes.
    pub(crate) fn let_go(&mut self) {
        if self.bytes.is_empty() {
            self.bytes = BytesMut::new();
        }
    }

    /// Chooses the room for the next read by the bytes of the last one.
    fn adapt(&mut self, read: usize) {
        if read >= self.read_bytes / 2 {
            self.read_bytes = (self.read_bytes * 2).min(READ_BYTES_MAX);
        } else if read < READ_BYTES_MIN / 2 {
            self.read_bytes = (self.read_bytes / 2).max(READ_BYTES_MIN);
        }
    }
}

/// Reads behind what `buffer` has, with room for half of `read_bytes` at least.
fn poll_append(
    buffer: &mut BytesMut,
    read_bytes: usize,
    io: &mut Io,
    cx: &mut Context<'_>,
) -> Poll<io::Result<usize>> {
    if buffer.is_empty() {
        // Back to the front if nobody has it any more: that memory is in the cache, what lies behind it is not.
        let _ = buffer.try_reclaim(read_bytes);
    }
    if buffer.capacity() - buffer.len() < read_bytes / 2 {
        buffer.reserve(read_bytes);
    }
    tokio_util::io::poll_read_buf(Pin::new(io), cx, buffer)
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::io::AsyncWriteExt as _;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    struct Connection {
        incoming: Incoming,
        io: Io,
        peer: TcpStream,
    }

    impl Connection {
        async fn open() -> Connection {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let peer = TcpStream::connect(listener.local_addr().unwrap());
            Connection {
                incoming: Incoming::of(Messages::Responses),
                peer: peer.await.unwrap(),
                io: Io::Clear(listener.accept().await.unwrap().0),
            }
        }

        async fn receive(&mut self, mut bytes: &[u8]) {
            self.peer.write_all(bytes).await.unwrap();
            while !bytes.is_empty() {
                let read = poll_fn(|cx| self.incoming.poll_read_head(&mut self.io, cx));
                bytes = &bytes[read.await.unwrap()..];
            }
        }

        /// Consumes all bytes and waits for more; returns the room that the connection keeps meanwhile.
        fn wait(&mut self) -> usize {
            self.incoming.bytes.clear();
            let mut cx = Context::from_waker(std::task::Waker::noop());
            let read = self.incoming.poll_read_head(&mut self.io, &mut cx);
            assert!(read.is_pending());
            self.incoming.bytes.capacity()
        }
    }

    #[tokio::test]
    async fn connections_that_take_turns_keep_their_own_bytes() {
        let mut connections = [Connection::open().await, Connection::open().await];
        let (mut kept, mut expected) = ([vec![], vec![]], [vec![], vec![]]);
        for turn in 0..=u8::MAX {
            let number = usize::from(turn % 2);
            let connection = &mut connections[number];
            let bytes = vec![turn; usize::from(turn) * 4_099 % 10_000];
            connection.receive(&bytes).await;
            expected[number].extend(bytes);
            // Now and then something is left over, as of a head that is not complete.
            let input = &mut connection.incoming.bytes;
            let length = input.len() / if turn % 3 == 1 { 2 } else { 1 };
            kept[number].push(input.split_to(length).freeze());
        }
        for number in 0..2 {
            kept[number].push(connections[number].incoming.bytes.split().freeze());
            assert!(kept[number].concat() == expected[number]);
        }
    }

    #[tokio::test]
    async fn a_connection_that_waits_leaves_its_memory_to_the_next_one() {
        let (mut first, mut next) = (Connection::open().await, Connection::open().await);
        first.receive(b"first").await;
        let memory = first.incoming.bytes.as_ptr();
        assert_eq!(first.wait(), 0);
        next.receive(b"next").await;
        assert_eq!(next.incoming.bytes.as_ptr(), memory);
    }

    #[tokio::test]
    async fn reads_have_more_room_as_long_as_they_are_large() {
        let mut connection = Connection::open().await;
        connection.receive(&[0; READ_BYTES_MIN - 1]).await;
        assert_eq!(connection.wait(), 0);
        for is_roomy in [true, false] {
            connection.receive(b"small").await;
            let room = connection.incoming.bytes.capacity();
            assert_eq!(room > READ_BYTES_MIN, is_roomy);
            assert_eq!(connection.wait(), 0);
        }
    }

    #[tokio::test]
    async fn small_pieces_of_a_body_lie_together_whatever_others_read() {
        let (mut streaming, mut other) = (Connection::open().await, Connection::open().await);
        let mut pieces = Vec::new();
        for _ in 0..2 {
            streaming.peer.write_all(b"a").await.unwrap();
            let read = poll_fn(|cx| streaming.incoming.poll_read(&mut streaming.io, cx));
            read.await.unwrap();
            pieces.push(streaming.incoming.bytes.split());
            other.receive(b"between").await;
        }
        assert_eq!(pieces[0].as_ptr_range().end, pieces[1].as_ptr());
    }
}
