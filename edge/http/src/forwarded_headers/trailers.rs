//! Filters the trailers of requests. No policy sees them, and some upstreams merge them into the headers.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use http::HeaderName;
use http_body::{Body as _, Frame, SizeHint};
use tidegate_edge_transport::{
    body::{Body, BodyError},
    upstream::UpstreamVersion,
};
use tidegate_policy::{Headers, TrailerRules, are_lookalike_names, is_proxy_assertion};

/// Removes the trailers that repeat one of `headers`, that `rules` forbid or that only a proxy may send. A body whose
/// trailers cannot reach the upstream is returned as it is.
#[inline]
pub(crate) fn filter_trailers(
    body: Body,
    headers: &Headers,
    rules: Option<&TrailerRules>,
    upstream: UpstreamVersion,
) -> Body {
    // In HTTP/1, only a body of unknown length has trailers.
    let is_http1 = upstream == UpstreamVersion::Http1 || matches!(body, Body::Client(_));
    if body.is_replayable() || is_http1 && body.size_hint().exact().is_some() {
        return body;
    }
    let headers = headers.clone();
    let rules = rules.cloned().unwrap_or_default();
    Body::stream(TrailerFilter {
        body,
        headers,
        rules,
    })
}

struct TrailerFilter {
    body: Body,
    headers: Headers,
    rules: TrailerRules,
}

impl TrailerFilter {
    fn is_forbidden(&self, name: &HeaderName) -> bool {
        let is_repeated = |header| are_lookalike_names(header, name.as_ref());
        is_proxy_assertion(name.as_ref())
            || self.rules.forbid(name)
            || self.headers.names().any(is_repeated)
    }
}

impl http_body::Body for TrailerFilter {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        let mut polled = ready!(Pin::new(&mut self.body).poll_frame(cx));
        if let Some(Ok(frame)) = &mut polled
            && let Some(trailers) = frame.trailers_mut()
        {
            let names = trailers.keys().filter(|name| self.is_forbidden(name));
            for name in names.cloned().collect::<Vec<_>>() {
                trailers.remove(name);
            }
        }
        Poll::Ready(polled)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
