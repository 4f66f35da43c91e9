//! Admits a routed request within the shares of its API, before any plan or flow runs.

use http::Version;
use http_body::Body as _;
use tidegate_edge_transport::{
    body::STREAM_BUFFER_BYTES,
    message::Request,
    server::{ConnectionInfo, Reply},
};
use tidegate_policy::budget::{ApiShares, Permit, Resource, Shed};

/// What an admitted request holds. An ordinary request over HTTP/1 holds nothing, because its connection is counted.
pub(super) struct Permits(Option<Box<Held>>);

struct Held {
    stream: Option<Permit>,
    /// The buffers of a long upload, until the response head.
    _upload: Option<Permit>,
}

#[inline]
pub(super) fn admit(
    shares: &ApiShares,
    request: &Request,
    connection: &ConnectionInfo,
) -> Result<Permits, Shed> {
    connection.slot.assign(shares)?;
    shares.check_excess(Resource::Memory)?;
    let (is_stream, is_upload) = (
        request.parts.version == Version::HTTP_2,
        request.body.is_long_stream(),
    );
    if !is_stream && !is_upload {
        return Ok(Permits(None));
    }
    Ok(Permits(Some(Box::new(Held {
        stream: is_stream
            .then(|| shares.acquire(Resource::Http2Streams, 1))
            .transpose()?,
        _upload: is_upload
            .then(|| shares.acquire(Resource::Memory, STREAM_BUFFER_BYTES))
            .transpose()?,
    }))))
}

impl Permits {
    /// Keeps an HTTP/2 stream counted until `reply` is sent.
    #[inline]
    pub(super) fn hold_for(self, mut reply: Reply) -> Reply {
        if let Some(stream) = self.0.and_then(|held| held.stream) {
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
