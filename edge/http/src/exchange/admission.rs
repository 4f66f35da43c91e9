//! Admits a routed request within the shares of its API, before any plan or flow runs.

use http::{Version, header::CONTENT_TYPE};
use http_body::Body as _;
use tidegate_edge_transport::{
    body::{Body, STREAM_BUFFER_BYTES},
    grpc::GrpcProtocol,
    message::Request,
    server::{ConnectionInfo, Reply},
    time_limit::TimeLimit,
};
use tidegate_policy::budget::{ApiShares, Permit, Resource, Shed};

use crate::compile::Backend;

/// What an HTTP/2 upload of unknown length reserves beside its unread window. Most are gRPC calls with one small message.
const UNSIZED_UPLOAD_BYTES: usize = 16 * 1024;

/// What an admitted request holds. A request over HTTP/1 holds nothing, because its connection is counted.
pub(super) struct Permits(Option<Box<Held>>);

struct Held {
    stream: Permit,
    /// The flow-control window of a long upload, which fills while the upload is not read. It counts until the response head.
    _upload: Option<Permit>,
}

#[inline]
pub(super) fn admit(
    shares: &ApiShares,
    backend: &Backend,
    request: &mut Request,
    connection: &ConnectionInfo,
) -> Result<Permits, Shed> {
    connection.slot.assign(shares)?;
    shares.check_excess(Resource::Memory)?;
    allow_grpc_pauses(backend, request);
    let is_upload = request.body.is_long_stream();
    if is_upload {
        if request.body.size_hint().upper().is_none()
            && let Body::Http2(body) = &mut request.body
        {
            body.count_unread_window(shares)?;
        }
        request.body =
            std::mem::take(&mut request.body).charged_when_bulk(shares, STREAM_BUFFER_BYTES);
    }
    if request.parts.version != Version::HTTP_2 {
        return Ok(Permits(None));
    }
    let window = request
        .body
        .size_hint()
        .upper()
        .map_or(UNSIZED_UPLOAD_BYTES, |_| STREAM_BUFFER_BYTES);
    Ok(Permits(Some(Box::new(Held {
        stream: shares.acquire(Resource::Http2Streams, 1)?,
        _upload: is_upload
            .then(|| shares.acquire(Resource::Memory, window))
            .transpose()?,
    }))))
}

impl Permits {
    /// Keeps an HTTP/2 stream counted until `reply` is sent.
    #[inline]
    pub(super) fn hold_for(self, mut reply: Reply) -> Reply {
        if let Some(stream) = self.0.map(|held| held.stream) {
            match &mut reply {
                Reply::Response(response)
                    if response.body.is_replayable() || response.body.is_end_stream() => {}
                Reply::Response(response) => {
                    response.body =
                        std::mem::take(&mut response.body).observed(|_, _| drop(stream));
                }
                Reply::Upgrade { upstream, .. } => upstream.tap(move |_| _ = &stream),
            }
        }
        reply
    }
}

/// Lets a gRPC call pause as long as its response may. A server need not send its head before its first message.
#[inline]
fn allow_grpc_pauses(backend: &Backend, request: &mut Request) {
    if let Body::Http2(body) = &mut request.body
        && request
            .parts
            .headers
            .find(&CONTENT_TYPE)
            .and_then(GrpcProtocol::from_content_type)
            == Some(GrpcProtocol::Native)
    {
        body.allow_pause(TimeLimit::response_pause(backend.idle_timeout));
    }
}
