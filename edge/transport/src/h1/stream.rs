//! A stream with its write buffer, and batching of a worker's small writes.
//!
//! Sending runs through much more kernel code than the instruction cache holds, so a worker that
//! sends after each message starts the next one cold. Handling all ready messages first and then
//! sending them back to back is faster for both. Batching never waits for more: a batch is written
//! as soon as the ready tasks have run, or when it is full.
//!
//! Requests are written before responses: endpoints work meanwhile, and a peer that gets several
//! messages in a row is woken once.

use std::{
    cell::{Cell, RefCell},
    future::poll_fn,
    io,
    rc::{Rc, Weak},
    task::{Context, Poll, Waker},
};

use super::{WriteBuffer, direction::MessageKind};
use crate::io::Io;

/// Maximum messages per batch: bounds how long the first one waits, and keeps their bytes in the
/// data cache.
const BATCH_MAX: usize = 128;

thread_local! {
    static BATCH: Batch = const { Batch::new() };
}

/// One HTTP/1 stream. Borrows last for one poll step; that of `io` never spans a call into a body.
#[derive(Debug)]
pub(crate) struct Http1Stream {
    pub(crate) io: RefCell<Io>,
    pub(crate) out: RefCell<WriteBuffer>,
    /// The task that queued `out` for the batch.
    owner: RefCell<Option<Waker>>,
    /// The error from the batched write. TLS may have consumed the bytes before failing, so the
    /// write must not be retried.
    failure: Cell<Option<io::ErrorKind>>,
}

impl Http1Stream {
    pub(crate) fn new(io: Io) -> Rc<Http1Stream> {
        Rc::new(Http1Stream {
            io: RefCell::new(io),
            out: RefCell::default(),
            owner: RefCell::default(),
            failure: Cell::new(None),
        })
    }

    /// Writes until nothing is queued.
    pub(crate) fn poll_write(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        // The batch must not replace this task's waker on the stream.
        self.owner.take();
        if let Some(failure) = self.failure.get() {
            return Poll::Ready(Err(failure.into()));
        }
        let mut out = self.out.borrow_mut();
        out.poll_write(&mut self.io.borrow_mut(), cx)
    }

    /// Passes the queued bytes to the worker's batch, on a thread that [`has_batches`].
    ///
    /// The task is not woken if the stream accepts all of them. Otherwise it is, and must continue
    /// with [`Http1Stream::poll_write`], which it may also call earlier. Nothing is written to a wire that
    /// has been dropped.
    pub(crate) fn write_with_batch(self: &Rc<Self>, messages: MessageKind, cx: &Context<'_>) {
        BATCH.with(|batch| batch.add(messages, Rc::downgrade(self)));
        self.owner.replace(Some(cx.waker().clone()));
    }

    /// Returns the stream, if this is the only reference to the wire.
    pub(crate) fn into_io(self: Rc<Self>) -> Option<Io> {
        Some(Rc::into_inner(self)?.io.into_inner())
    }

    fn write_for_owner(&self) {
        let Some(owner) = self.owner.take() else {
            return;
        };
        match self.poll_write(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(Ok(())) => return,
            Poll::Ready(Err(error)) => self.failure.set(Some(error.kind())),
            Poll::Pending => {}
        }
        owner.wake();
    }
}

/// Enables write batching on this thread for the lifetime of its local runtime.
///
/// Use it only on a thread whose tasks yield quickly: a message waits for all ready tasks while its
/// timeout runs.
pub(crate) fn start_batching() {
    BATCH.with(|batch| batch.has_writer.set(true));
    tokio::task::spawn_local(Writer.run());
}

/// Whether this thread batches writes.
pub(super) fn has_batches() -> bool {
    BATCH.with(|batch| batch.has_writer.get())
}

/// Writes this thread's batch now. No wire may be borrowed.
pub(crate) fn write_batch() {
    BATCH.with(Batch::write);
}

/// The wires of one thread that wait to be written.
struct Batch {
    requests: RefCell<Vec<Weak<Http1Stream>>>,
    responses: RefCell<Vec<Weak<Http1Stream>>>,
    has_writer: Cell<bool>,
    /// The writing task while it sleeps.
    writer: Cell<Option<Waker>>,
}

impl Batch {
    const fn new() -> Batch {
        Batch {
            requests: RefCell::new(Vec::new()),
            responses: RefCell::new(Vec::new()),
            has_writer: Cell::new(false),
            writer: Cell::new(None),
        }
    }

    fn add(&self, messages: MessageKind, wire: Weak<Http1Stream>) {
        // Flush before adding the wire: its owner relies on it not being written during the rest of
        // its poll.
        if self.requests.borrow().len() + self.responses.borrow().len() >= BATCH_MAX {
            self.write();
        }
        match messages {
            MessageKind::Requests => self.requests.borrow_mut().push(wire),
            MessageKind::Responses => self.responses.borrow_mut().push(wire),
        }
        if let Some(writer) = self.writer.take() {
            // Waking schedules the writer after the tasks that are ready.
            writer.wake();
        }
    }

    fn write(&self) {
        for wires in [&self.requests, &self.responses] {
            let mut wires = wires.borrow_mut();
            for wire in wires.drain(..).filter_map(|wire| wire.upgrade()) {
                wire.write_for_owner();
            }
        }
    }
}

/// The task that writes batches. Batching stops when it is dropped with its runtime.
struct Writer;

impl Writer {
    async fn run(self) {
        poll_fn(|cx| {
            BATCH.with(|batch| {
                batch.write();
                batch.writer.set(Some(cx.waker().clone()));
            });
            Poll::Pending
        })
        .await
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        // At thread exit the thread-local may be gone before the task.
        let _ = BATCH.try_with(|batch| {
            batch.has_writer.set(false);
            batch.writer.take();
        });
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::{
            Arc,
            atomic::{AtomicBool, Ordering},
        },
        task::Wake,
    };

    use socket2::SockRef;
    use tokio::{
        io::AsyncReadExt as _,
        net::{TcpListener, TcpStream},
    };

    use super::*;
    use crate::runtime::runtime;

    #[derive(Default)]
    struct Owner(AtomicBool);

    impl Wake for Owner {
        fn wake(self: Arc<Self>) {
            self.0.store(true, Ordering::Relaxed);
        }
    }

    /// A wire that can be written to, and its other end.
    async fn wire() -> (Rc<Http1Stream>, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap());
        let stream = stream.await.unwrap();
        stream.writable().await.unwrap();
        let (peer, _) = listener.accept().await.unwrap();
        (Http1Stream::new(Io::Plain(stream)), peer)
    }

    fn enqueue(wire: &Rc<Http1Stream>, message: &[u8]) -> Arc<Owner> {
        wire.out.borrow_mut().head().extend_from_slice(message);
        let owner = Arc::new(Owner::default());
        let waker = Waker::from(Arc::clone(&owner));
        wire.write_with_batch(MessageKind::Responses, &Context::from_waker(&waker));
        owner
    }

    #[test]
    fn batch_is_written_without_waking_owner() {
        runtime().unwrap().block_on(async {
            start_batching();
            assert!(has_batches());
            let (wire, mut peer) = wire().await;
            for message in [1, 2] {
                let owner = enqueue(&wire, &[message]);
                assert_eq!(wire.out.borrow().queued(), 1);
                assert_eq!(peer.read_u8().await.unwrap(), message);
                assert!(!owner.0.load(Ordering::Relaxed));
            }
        });
        assert!(!has_batches());
    }

    #[test]
    fn full_batch_is_flushed_before_adding() {
        runtime().unwrap().block_on(async {
            let ((first, _peer), (last, _other_peer)) = (wire().await, wire().await);
            for _ in 0..BATCH_MAX {
                enqueue(&first, b"a");
            }
            assert_eq!(first.out.borrow().queued(), BATCH_MAX);
            enqueue(&last, b"b");
            assert_eq!(first.out.borrow().queued(), 0);
            assert_eq!(last.out.borrow().queued(), 1);
        });
    }

    #[test]
    fn writes_requests_before_responses() {
        runtime().unwrap().block_on(async {
            let (response, mut peer) = wire().await;
            // A second wire on the same socket, so that the order shows.
            let socket = match &*response.io.borrow() {
                Io::Plain(stream) => SockRef::from(stream).try_clone().unwrap(),
                Io::Tls(_) => unreachable!(),
            };
            let request = Http1Stream::new(Io::Plain(TcpStream::from_std(socket.into()).unwrap()));
            enqueue(&response, &[2]);
            request.out.borrow_mut().head().push(1);
            request.write_with_batch(MessageKind::Requests, &Context::from_waker(Waker::noop()));
            write_batch();
            assert_eq!(peer.read_u16().await.unwrap().to_be_bytes(), [1, 2]);
        });
    }

    #[test]
    fn dropped_wire_is_not_written() {
        runtime().unwrap().block_on(async {
            let (wire, mut peer) = wire().await;
            enqueue(&wire, b"given up");
            drop(wire);
            write_batch();
            assert_eq!(peer.read(&mut [0]).await.unwrap(), 0);
        });
    }

    #[test]
    fn owner_is_woken_on_write_error() {
        runtime().unwrap().block_on(async {
            let (wire, peer) = wire().await;
            peer.set_zero_linger().unwrap();
            drop(peer);
            let reset = poll_fn(|cx| match &*wire.io.borrow() {
                Io::Plain(stream) => stream.poll_read_ready(cx),
                Io::Tls(_) => unreachable!(),
            });
            reset.await.unwrap();
            let owner = enqueue(&wire, b"lost");
            write_batch();
            assert!(owner.0.load(Ordering::Relaxed));
            // A second attempt would find a broken pipe.
            let failure = poll_fn(|cx| wire.poll_write(cx)).await.unwrap_err();
            assert_eq!(failure.kind(), io::ErrorKind::ConnectionReset);
        });
    }
}
