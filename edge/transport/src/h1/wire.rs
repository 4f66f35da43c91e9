//! A stream with what waits to be written to it, and the batch in which the small messages of a worker leave.
//!
//! Sending runs through much more code of the kernel than the instruction cache holds. A worker that sends after each
//! message therefore begins the next one cold. One that first handles the messages that are there, and then sends them
//! one after the other, takes less time for both. Nothing waits for more to come: a batch leaves as soon as the tasks that
//! were ready have had their turn, or when it is full.
//!
//! Requests leave before responses: endpoints work meanwhile, and a peer that gets several messages in a row is woken once.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, Waker};

use super::Outgoing;
use super::direction::Messages;
use crate::io::Io;

/// Most messages of a batch: bounds how long the first one waits, and keeps their bytes in the data cache.
const BATCH_MAX: usize = 128;

thread_local! {
    static BATCH: Batch = const { Batch::new() };
}

/// One HTTP/1 stream. Borrows last for one poll step; that of `io` never spans a call into a body.
#[derive(Debug)]
pub(crate) struct Wire {
    pub(crate) io: RefCell<Io>,
    pub(crate) out: RefCell<Outgoing>,
    /// The task that has left `out` to the batch.
    owner: RefCell<Option<Waker>>,
    /// What the batch has met. TLS may have taken the bytes before it failed, so they must not be tried again.
    failure: Cell<Option<io::ErrorKind>>,
}

impl Wire {
    pub(crate) fn new(io: Io) -> Rc<Wire> {
        Rc::new(Wire {
            io: RefCell::new(io),
            out: RefCell::default(),
            owner: RefCell::default(),
            failure: Cell::new(None),
        })
    }

    /// Writes until nothing is queued.
    pub(crate) fn poll_write(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        // The batch must not take this task's place as the one that the stream wakes.
        self.owner.take();
        if let Some(failure) = self.failure.get() {
            return Poll::Ready(Err(failure.into()));
        }
        let mut out = self.out.borrow_mut();
        out.poll_write(&mut self.io.borrow_mut(), cx)
    }

    /// Leaves what is queued to the worker's batch, on a thread that [`has_batches`].
    ///
    /// The task is not woken if the stream takes all of it. Otherwise it is, and has to go on with [`Wire::poll_write`],
    /// which it may also call at any time before. Nothing is written to a wire that has been dropped.
    pub(crate) fn write_with_batch(self: &Rc<Self>, messages: Messages, cx: &Context<'_>) {
        BATCH.with(|batch| batch.add(messages, Rc::downgrade(self)));
        self.owner.replace(Some(cx.waker().clone()));
    }

    /// Takes the stream out, if nobody else has the wire.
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

/// Lets messages of this thread leave in batches, as long as its local runtime lives.
///
/// Only for a thread whose tasks take short turns: a message waits for all that are ready, while its timeout runs.
pub(crate) fn begin_batches() {
    BATCH.with(|batch| batch.has_writer.set(true));
    tokio::task::spawn_local(Writer.run());
}

/// Whether somebody writes batches on this thread.
pub(super) fn has_batches() -> bool {
    BATCH.with(|batch| batch.has_writer.get())
}

/// Writes this thread's batch now. No wire may be borrowed.
pub(crate) fn write_batch() {
    BATCH.with(Batch::write);
}

/// The wires of one thread that wait to be written.
struct Batch {
    requests: RefCell<Vec<Weak<Wire>>>,
    responses: RefCell<Vec<Weak<Wire>>>,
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

    fn add(&self, messages: Messages, wire: Weak<Wire>) {
        // Before the wire joins: its owner counts on being left alone for the rest of its turn.
        if self.requests.borrow().len() + self.responses.borrow().len() >= BATCH_MAX {
            self.write();
        }
        match messages {
            Messages::Requests => self.requests.borrow_mut().push(wire),
            Messages::Responses => self.responses.borrow_mut().push(wire),
        }
        if let Some(writer) = self.writer.take() {
            // That puts it behind the tasks that are ready.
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

/// The task that writes batches; they end when it goes with its runtime.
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
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::task::Wake;

    use socket2::SockRef;
    use tokio::io::AsyncReadExt as _;
    use tokio::net::{TcpListener, TcpStream};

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
    async fn wire() -> (Rc<Wire>, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap());
        let stream = stream.await.unwrap();
        stream.writable().await.unwrap();
        let (peer, _) = listener.accept().await.unwrap();
        (Wire::new(Io::Clear(stream)), peer)
    }

    fn leave(wire: &Rc<Wire>, message: &[u8]) -> Arc<Owner> {
        wire.out.borrow_mut().head().extend_from_slice(message);
        let owner = Arc::new(Owner::default());
        let waker = Waker::from(Arc::clone(&owner));
        wire.write_with_batch(Messages::Responses, &Context::from_waker(&waker));
        owner
    }

    #[test]
    fn a_message_leaves_without_its_owner_as_long_as_the_runtime_lives() {
        runtime().unwrap().block_on(async {
            begin_batches();
            assert!(has_batches());
            let (wire, mut peer) = wire().await;
            for message in [1, 2] {
                let owner = leave(&wire, &[message]);
                assert_eq!(wire.out.borrow().queued(), 1);
                assert_eq!(peer.read_u8().await.unwrap(), message);
                assert!(!owner.0.load(Ordering::Relaxed));
            }
        });
        assert!(!has_batches());
    }

    #[test]
    fn a_full_batch_leaves_at_once_but_not_what_finds_it_full() {
        runtime().unwrap().block_on(async {
            let ((first, _peer), (last, _other_peer)) = (wire().await, wire().await);
            for _ in 0..BATCH_MAX {
                leave(&first, b"a");
            }
            assert_eq!(first.out.borrow().queued(), BATCH_MAX);
            leave(&last, b"b");
            assert_eq!(first.out.borrow().queued(), 0);
            assert_eq!(last.out.borrow().queued(), 1);
        });
    }

    #[test]
    fn requests_leave_before_responses() {
        runtime().unwrap().block_on(async {
            let (response, mut peer) = wire().await;
            // A second wire on the same socket, so that the order shows.
            let socket = match &*response.io.borrow() {
                Io::Clear(stream) => SockRef::from(stream).try_clone().unwrap(),
                Io::Tls(_) => unreachable!(),
            };
            let request = Wire::new(Io::Clear(TcpStream::from_std(socket.into()).unwrap()));
            leave(&response, &[2]);
            request.out.borrow_mut().head().push(1);
            request.write_with_batch(Messages::Requests, &Context::from_waker(Waker::noop()));
            write_batch();
            assert_eq!(peer.read_u16().await.unwrap().to_be_bytes(), [1, 2]);
        });
    }

    #[test]
    fn what_was_given_up_is_not_sent() {
        runtime().unwrap().block_on(async {
            let (wire, mut peer) = wire().await;
            leave(&wire, b"given up");
            drop(wire);
            write_batch();
            assert_eq!(peer.read(&mut [0]).await.unwrap(), 0);
        });
    }

    #[test]
    fn the_owner_hears_of_a_stream_that_has_failed() {
        runtime().unwrap().block_on(async {
            let (wire, peer) = wire().await;
            peer.set_zero_linger().unwrap();
            drop(peer);
            let reset = poll_fn(|cx| match &*wire.io.borrow() {
                Io::Clear(stream) => stream.poll_read_ready(cx),
                Io::Tls(_) => unreachable!(),
            });
            reset.await.unwrap();
            let owner = leave(&wire, b"lost");
            write_batch();
            assert!(owner.0.load(Ordering::Relaxed));
            // A second attempt would find a broken pipe.
            let failure = poll_fn(|cx| wire.poll_write(cx)).await.unwrap_err();
            assert_eq!(failure.kind(), io::ErrorKind::ConnectionReset);
        });
    }
}
