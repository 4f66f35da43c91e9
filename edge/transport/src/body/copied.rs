//! Keeps a copy of a body while it streams.

use bytes::Bytes;
use http_body::Body as _;
use tidegate_policy::{
    BodyReceiver,
    budget::{ApiShares, Permit, Resource},
};

use super::{Body, BodyEnd, BodyObserver};

impl Body {
    /// Gives `receiver` a copy of the body at its end, unless it fails, has trailers, or exceeds `bytes_max` or the share
    /// of memory.
    #[must_use]
    pub fn copied(self, bytes_max: usize, shares: &ApiShares, receiver: BodyReceiver) -> Body {
        if self.is_end_stream() {
            receiver(Bytes::new());
            return self;
        }
        let copy = Some((Vec::new(), shares.charge(Resource::Memory, 0)));
        self.followed(Box::new(Copier {
            copy,
            bytes_max,
            receiver,
        }))
    }
}

struct Copier {
    /// `None` once it has exceeded a limit.
    copy: Option<(Vec<u8>, Permit)>,
    bytes_max: usize,
    receiver: BodyReceiver,
}

impl BodyObserver for Copier {
    fn data(&mut self, data: &Bytes) {
        self.copy = self.copy.take().and_then(|(mut content, mut permit)| {
            let length =
                Some(content.len() + data.len()).filter(|length| *length <= self.bytes_max)?;
            if length > content.capacity() {
                let capacity = self.bytes_max.min(2 * length);
                // Unlike `grow_to`, this counts nothing as shed: the client still gets its response.
                permit = permit.shares().try_acquire(Resource::Memory, capacity)?;
                content.reserve_exact(capacity - content.len());
            }
            content.extend_from_slice(data);
            Some((content, permit))
        });
    }

    fn end(self: Box<Self>, end: BodyEnd<'_>) {
        if let (BodyEnd::Complete, Some((content, permit))) = (end, self.copy) {
            (self.receiver)(permit.attach(content));
        }
    }
}
