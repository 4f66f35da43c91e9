//! What the streams of one HTTP/2 connection may cost: none waits for ever for a client that takes nothing, and a
//! client that mostly gives up its requests is cut off.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body as _, Frame, SizeHint};

use crate::body::{Body, BodyError};
use crate::grpc;
use crate::timers::Deadline;

/// The streams of one connection.
#[derive(Default)]
pub(super) struct Streams {
    active: Cell<usize>,
    answered: Cell<u64>,
    abandoned: Cell<u64>,
    /// What became of the body that the running task polled last.
    polled: Cell<Polled>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Polled {
    #[default]
    Nothing,
    /// It gave content, which the client has yet to take.
    Gave,
    /// It has nothing yet.
    Waits,
}

impl Streams {
    /// Whether no request is being answered.
    pub(super) fn are_idle(&self) -> bool {
        self.active.get() == 0
    }

    /// Whether the client gave up more than `abandoned_max` requests before their answers, and more than it let
    /// finish: each costs a call of an endpoint and the client next to nothing (CVE-2023-44487).
    pub(super) fn are_flooded(&self, abandoned_max: u64) -> bool {
        let abandoned = self.abandoned.get();
        abandoned > abandoned_max && abandoned > self.answered.get()
    }
}

/// An exchange, which keeps its connection from being idle while it lives.
pub(super) struct Exchanging {
    streams: Rc<Streams>,
    is_answered: bool,
}

impl Exchanging {
    pub(super) fn begin(streams: &Rc<Streams>) -> Exchanging {
        streams.active.set(streams.active.get() + 1);
        Exchanging {
            streams: Rc::clone(streams),
            is_answered: false,
        }
    }

    /// Goes on as the body of the answer.
    pub(super) fn answered(mut self, body: Body, is_grpc: bool) -> Answer {
        self.is_answered = true;
        Answer {
            // Trailers cannot end a body before its announced length.
            has_grpc_trailers: is_grpc && body.size_hint().exact().is_none(),
            body,
            exchange: self,
        }
    }
}

impl Drop for Exchanging {
    fn drop(&mut self) {
        let streams = &self.streams;
        streams.active.set(streams.active.get() - 1);
        let count = if self.is_answered {
            &streams.answered
        } else {
            &streams.abandoned
        };
        count.set(count.get() + 1);
    }
}

/// A response body that keeps its exchange counted until it is sent.
pub(super) struct Answer {
    body: Body,
    /// Whether a failure of the body is sent as a `grpc-status`, and not as a reset.
    has_grpc_trailers: bool,
    exchange: Exchanging,
}

impl hyper::body::Body for Answer {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let mut frame = Pin::new(&mut self.body).poll_frame(cx);
        if let Poll::Ready(Some(Err(error))) = &frame
            && self.has_grpc_trailers
            && let Some(trailers) = grpc::failure_trailers(error)
        {
            self.body = Body::Empty;
            frame = Poll::Ready(Some(Ok(Frame::trailers(trailers))));
        }
        let polled = if frame.is_ready() {
            Polled::Gave
        } else {
            Polled::Waits
        };
        self.exchange.streams.polled.set(polled);
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Runs the stream tasks of one connection on the worker's own thread, and ends those whose client takes no content
/// for `write_timeout`, as happens over HTTP/1. Their streams are reset, and their endpoints free again.
#[derive(Clone)]
pub(super) struct StreamExecutor {
    pub(super) streams: Rc<Streams>,
    pub(super) write_timeout: Duration,
}

impl<F: Future<Output: 'static> + 'static> hyper::rt::Executor<F> for StreamExecutor {
    fn execute(&self, stream: F) {
        let StreamExecutor {
            streams,
            write_timeout,
        } = self.clone();
        tokio::task::spawn_local(async move {
            let mut stream = pin!(stream);
            // There only while the client is waited for: most answers are taken at once.
            let mut deadline: Option<Deadline> = None;
            poll_fn(|cx| {
                streams.polled.set(Polled::Nothing);
                if stream.as_mut().poll(cx).is_ready() {
                    return Poll::Ready(());
                }
                match streams.polled.get() {
                    Polled::Gave => deadline
                        .get_or_insert_with(Deadline::new)
                        .arm(write_timeout),
                    Polled::Waits => deadline = None,
                    Polled::Nothing => {}
                }
                match &deadline {
                    Some(deadline) => deadline.poll_expired(cx),
                    None => Poll::Pending,
                }
            })
            .await;
        });
    }
}
