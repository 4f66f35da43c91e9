//! The handler behind the test server.

use std::{
    cell::Cell,
    net::SocketAddr,
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use futures::StreamExt as _;
use http_body_util::{BodyStream, StreamBody};
use tidegate_edge_transport::{
    body::{Body, BodyError},
    message::{Request, Response},
    server::{ConnectionInfo, Handler, Rejection, Reply},
    upstream::{TargetOptions, UpstreamPools, UpstreamTarget, UpstreamVersion},
};

/// The behaviour of the test handler.
#[derive(Clone, Copy)]
pub(crate) enum Behaviour {
    /// Sends the request's body back.
    Echo,
    /// Echoes the body without declaring its length.
    EchoUnknownLength,
    /// Sends its head, then `first`, then the request's body.
    EchoAfterHead,
    /// Reads the body before it responds.
    Collect,
    /// Responds after a delay.
    Slow(Duration),
    /// Forwards over HTTP/1.
    Forward(SocketAddr),
    /// Forwards over HTTP/2.
    ForwardHttp2(SocketAddr),
}

pub(crate) struct TestHandler {
    behaviour: Behaviour,
    pools: UpstreamPools,
    rejected: Arc<AtomicUsize>,
}

impl TestHandler {
    pub(crate) fn new(behaviour: Behaviour, rejected: Arc<AtomicUsize>) -> TestHandler {
        TestHandler {
            behaviour,
            pools: UpstreamPools::new(1),
            rejected,
        }
    }

    async fn forward(
        &self,
        address: SocketAddr,
        version: UpstreamVersion,
        request: Request,
    ) -> Reply {
        let mut options = TargetOptions::new(address.ip().to_string(), address.port());
        options.version = version;
        let target = UpstreamTarget::intern(options).unwrap();
        match self.pools.send(&target, request).await {
            Ok(reply) => match reply.upgrade {
                Some(upstream) => Reply::Upgrade {
                    response: reply.response,
                    upstream,
                },
                None => Reply::Response(reply.response),
            },
            Err(error) => {
                let body = Body::full(format!("{error:?}"));
                Reply::Response(Box::new(Response::new(http::StatusCode::BAD_GATEWAY, body)))
            }
        }
    }
}

impl Handler for TestHandler {
    async fn handle(&self, request: Request, _: &Rc<ConnectionInfo>) -> Reply {
        match self.behaviour {
            Behaviour::Echo => ok(request.body),
            Behaviour::EchoUnknownLength => {
                let body = request.body.collect(1 << 20).await.unwrap_or_default();
                ok(Body::stream(Unsized(Cell::new(Some(body)))))
            }
            Behaviour::EchoAfterHead => {
                let first = futures::stream::once(async {
                    tokio::task::yield_now().await;
                    Ok(http_body::Frame::data("first".into()))
                });
                let frames = first.chain(BodyStream::new(request.body));
                ok(Body::stream(StreamBody::new(frames)))
            }
            Behaviour::Collect => match request.body.collect(1 << 20).await {
                Ok(body) => ok(Body::full(body)),
                Err(error) => ok(Body::full(error.to_string())),
            },
            Behaviour::Slow(time) => {
                tokio::time::sleep(time).await;
                ok(Body::full("slow"))
            }
            Behaviour::Forward(address) => {
                self.forward(address, UpstreamVersion::Http1, request).await
            }
            Behaviour::ForwardHttp2(address) => {
                self.forward(address, UpstreamVersion::Http2, request).await
            }
        }
    }

    fn rejected(&self, _: Rejection) {
        self.rejected.fetch_add(1, Ordering::Relaxed);
    }
}

fn ok(body: Body) -> Reply {
    Reply::Response(Box::new(Response::new(http::StatusCode::OK, body)))
}

/// A body of unknown length.
struct Unsized(Cell<Option<bytes::Bytes>>);

impl http_body::Body for Unsized {
    type Data = bytes::Bytes;
    type Error = BodyError;

    fn poll_frame(
        self: std::pin::Pin<&mut Self>,
        _: &mut std::task::Context<'_>,
    ) -> std::task::Poll<Option<Result<http_body::Frame<bytes::Bytes>, BodyError>>> {
        std::task::Poll::Ready(self.0.take().map(|bytes| Ok(http_body::Frame::data(bytes))))
    }
}
