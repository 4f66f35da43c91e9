//! The request body of an HTTP/2 exchange, which hyper sends in a task of its own.

use std::{
    cell::RefCell,
    pin::Pin,
    rc::{Rc, Weak},
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use http_body::{Frame, SizeHint};

use crate::{
    body::{Body, BodyError},
    timers::Deadline,
};

/// Upload state, shared with the exchange until the response ends.
pub(super) struct UploadState {
    /// Armed while waiting for the upstream.
    pub(super) read_deadline: Deadline,
    pub(super) read_timeout: Duration,
    /// Why the body failed; the upstream only sees a reset.
    pub(super) failure: RefCell<Option<BodyError>>,
}

/// A streaming request body that pauses the read timeout while it waits for the client.
pub(super) struct Upload {
    body: Body,
    /// Dangling once the response's body is dropped.
    progress: Weak<UploadState>,
}

impl Upload {
    pub(super) fn of(body: Body, progress: &Rc<UploadState>) -> Body {
        if body.is_replayable() {
            return body;
        }
        Body::stream(Upload {
            body,
            progress: Rc::downgrade(progress),
        })
    }
}

impl http_body::Body for Upload {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        let Some(progress) = self.progress.upgrade() else {
            return polled;
        };
        match polled {
            Poll::Pending => progress.read_deadline.disarm(),
            Poll::Ready(Some(Err(error))) => {
                progress.failure.replace(Some(error));
                return Poll::Ready(Some(Err(BodyError::ClientAborted)));
            }
            Poll::Ready(_) => progress.read_deadline.arm(progress.read_timeout),
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
