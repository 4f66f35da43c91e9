//! Timeout for a future, on the worker's coarse timers.

use std::{
    future::{Future, poll_fn},
    pin::Pin,
    task::Poll,
};

use tidegate_edge_transport::{time_limit::TimeLimit, timers::Deadline};

/// Runs `future` for at most `limit`, give or take a tick of the timers. The error is that limit.
pub(super) async fn with_timeout<F: Future>(
    limit: Option<TimeLimit>,
    mut future: Pin<&mut F>,
) -> Result<F::Output, TimeLimit> {
    let Some(limit) = limit else {
        return Ok(future.await);
    };
    // Created on the first `Pending`: many responses need no timer at all.
    let mut deadline = None;
    poll_fn(|cx| match future.as_mut().poll(cx) {
        Poll::Ready(output) => Poll::Ready(Ok(output)),
        Poll::Pending => {
            let deadline = deadline.get_or_insert_with(|| {
                let deadline = Deadline::new();
                deadline.arm(limit.time);
                deadline
            });
            deadline.poll_expired(cx).map(|()| Err(limit))
        }
    })
    .await
}
